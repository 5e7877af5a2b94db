package dialect

// Comparisons, with IS, BETWEEN, IN, ANY and ALL.

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"
)

// comparable returns the operands of a comparison, converted as PostgreSQL converts them.
func (a *adapter) comparable(operands []*value) []*value {
	operands = slices.Clone(operands)
	common, isTyped := typeInCommon(operands)
	if !isTyped {
		common = Text
	}

	hasOtherNumber := false
	for i, v := range operands {
		operands[i] = a.coerce(v, common)
		hasOtherNumber = hasOtherNumber || (operands[i].typ.isExact() && !fitsReal(operands[i]))
	}

	// DuckDB would round the other number to a real.
	if common == Real && hasOtherNumber {
		for i, v := range operands {
			operands[i] = v.toDouble()
		}
	}
	return operands
}

// comparableWith converts a value that is compared with the column of a subquery, which cannot be converted itself.
func (a *adapter) comparableWith(v *value, column Type) *value {
	v = a.coerce(v, column)
	meetsReal := (v.typ == Real && column.isExact()) || (v.typ.isExact() && column == Real)
	if meetsReal {
		return v.toDouble()
	}
	return v
}

// fitsReal reports whether a value is a constant that a real holds exactly. The column then needs no cast,
// which would keep DuckDB from skipping files.
func fitsReal(v *value) bool {
	n, ok := v.wholeNumber()
	return ok && -1<<24 <= n && n <= 1<<24
}

func (a *adapter) compare(left *value, operator string, right *value) *value {
	if len(left.fields) > 0 && len(left.fields) == len(right.fields) {
		return a.compareRows(left.fields, operator, right.fields)
	}

	pair := a.comparable([]*value{left, right})
	if pair[0].typ == JSON || pair[1].typ == JSON {
		pair = a.comparableJSON(pair, operator)
	}

	if v := compareUnrounded(pair[0], operator, pair[1]); v != nil {
		return v
	}

	// DuckDB turns date_trunc(...) = c into false if it can never return c, even for a null. It keeps the
	// nulls of the other comparisons.
	if pair[1].isTruncation && !isOrdering(operator) {
		slices.Reverse(pair)
	}
	if pair[0].isTruncation && pair[1].cost <= repeatableCostMax && !isOrdering(operator) {
		not := map[bool]string{false: "NOT ", true: ""}[operator[0] == '=']
		return &value{sql: "(" + pair[0].sql + " " + not + "BETWEEN " + pair[1].sql + " AND " + pair[1].sql + ")", typ: Boolean}
	}
	return infix(pair[0], operator, pair[1], Boolean)
}

// compareUnrounded moves the bound of a comparison by half of its fifteenth digit, which saves rounding
// each row's Numeric. It returns nil unless the bound is a constant of fewer digits.
func compareUnrounded(left *value, operator string, right *value) *value {
	bound, err := strconv.ParseFloat(right.text(), 64)
	precision, _ := right.typ.digits()
	if left.typ != Numeric || left.float == "" || !isOrdering(operator) || err != nil || precision >= 15 {
		return nil
	}

	half := math.Pow(10, math.Floor(math.Log10(math.Abs(bound)))-14) / 2 // 0 for a bound of 0
	if operator == ">=" || operator == "<" {
		half = -half
	}
	return &value{sql: fmt.Sprintf("%s %s %.17e", left.toDouble().sql, operator, bound+half), typ: Boolean}
}

func isOrdering(operator string) bool { return operator != "<>" && strings.ContainsAny(operator, "<>") }

// compareRows compares field by field, because DuckDB takes a null in a row for the greatest value.
func (a *adapter) compareRows(left []*value, operator string, right []*value) *value {
	var fields []*value
	for i := range left {
		fields = append(fields, a.comparable([]*value{left[i], right[i]})...)
	}

	return a.repeat(func(x []string) string {
		last := len(x) - 2
		sql := x[last] + " " + operator + " " + x[last+1]
		for i := last - 2; i >= 0; i -= 2 {
			switch operator {
			case "=", "==":
				sql = x[i] + " = " + x[i+1] + " AND " + sql
			case "<>", "!=":
				sql = x[i] + " <> " + x[i+1] + " OR " + sql
			default:
				// A null decides the comparison, even if a later field is unequal.
				strict := operator[:1]
				sql = "CASE WHEN " + x[i] + " = " + x[i+1] + " THEN " + sql + " ELSE " + x[i] + " " + strict + " " + x[i+1] + " END"
			}
		}
		return "(" + sql + ")"
	}, Boolean, fields...)
}

// is reads IS NULL and its relatives.
func (a *adapter) is(r *reader, left *value) *value {
	start := r.rest
	switch {
	case r.accept("is", "null"), r.accept("isnull"):
		return isNull(left, "IS NULL")
	case r.accept("is", "not", "null"), r.accept("notnull"):
		return isNull(left, "IS NOT NULL")
	}

	r.take()
	r.accept("not")
	switch {
	case r.peek(0).isAny("true", "false", "unknown"):
		r.take()
		return &value{sql: a.coerce(left, Boolean).sql + " " + r.since(start).String(), typ: Boolean}
	case r.accept("distinct", "from"):
		operator := r.since(start).String()
		pair := a.comparable([]*value{left, a.expression(r, isLevel)})
		return infix(pair[0], operator, pair[1], Boolean)
	}
	r.rest = start
	return nil
}

// isNull tests each field of a row. For DuckDB, a row is never null.
func isNull(v *value, test string) *value {
	if len(v.fields) == 0 {
		return &value{sql: v.sql + " " + test, typ: Boolean}
	}
	terms := make([]string, len(v.fields))
	for i, field := range v.fields {
		terms[i] = "(" + field.sql + ") " + test
	}
	return &value{sql: "(" + strings.Join(terms, " AND ") + ")", typ: Boolean}
}

// between reads the bounds of BETWEEN. not is "NOT " or "".
func (a *adapter) between(r *reader, left *value, not string, isSymmetric bool) *value {
	low := a.expression(r, likeLevel)
	if !r.accept("and") {
		return &value{sql: left.sql + " " + not + "BETWEEN " + low.sql}
	}
	high := a.expression(r, likeLevel)
	if !left.isUntyped { // PostgreSQL compares with each bound separately
		low, high = a.coerce(low, left.typ), a.coerce(high, left.typ)
	}
	x := a.comparable([]*value{left, low, high})
	a.checkOrdered(x[0].typ)

	if !isSymmetric {
		return &value{sql: x[0].sql + " " + not + "BETWEEN " + x[1].sql + " AND " + x[2].sql, typ: Boolean}
	}
	return a.repeat(func(x []string) string {
		return "(" + not + "(" + x[0] + " BETWEEN " + x[1] + " AND " + x[2] + " OR " + x[0] + " BETWEEN " + x[2] + " AND " + x[1] + "))"
	}, Boolean, x...)
}

// in reads what follows IN or NOT IN.
func (a *adapter) in(r *reader, left *value, operator string) *value {
	if !r.peek(0).Is("(") { // DuckDB also searches a list or a text
		return infix(left, operator, a.expression(r, likeLevel), Boolean)
	}

	inside := r.take().inside
	if needsNoConversion(left, inside) {
		return &value{sql: left.sql + " " + operator + " (" + inside.String() + ")", typ: Boolean}
	}
	if !isQuery(inside) {
		return a.inList(left, operator, a.each(inside))
	}
	if isOperand(r) {
		defer a.scope.enclose()()
	}
	return a.inSubquery(left, operator, inside)
}

// isOperand reports whether an operator other than AND and OR follows a condition.
func isOperand(r *reader) bool {
	return r.peek(0).isAny("is", "isnull", "notnull", "=", "<>", "!=", "::", "in", "not")
}

// needsNoConversion reports whether a list has only integers for an integer, or only strings for a text.
// Programs write lists of a megabyte, whose values would take hundreds of times as much memory.
func needsNoConversion(left *value, list items) bool {
	return !left.isUntyped && !slices.ContainsFunc(list, func(it item) bool {
		isInteger := it.Kind == Number && !strings.ContainsAny(it.Text, ".eE")
		isText := it.Kind == String && it.Text[0] == '\''
		fits := (isInteger && left.typ.isInteger()) || (isText && left.typ == Text)
		return !fits && !it.Is(",")
	})
}

func (a *adapter) inSubquery(left *value, operator string, query items) *value {
	sql, result := a.subquery(query)
	left = a.comparableWith(left, result.typeAt(0))

	// A filter treats null and false alike, unless the condition is an operand of something else.
	isFalseLikeNull := a.scope.isFilter && a.scope.enclosing == 0 && operator == "IN"
	if len(left.fields) < 2 || isFalseLikeNull {
		return infix(left, operator, &value{sql: sql}, Boolean)
	}

	// For rows, DuckDB returns null for any null, even if another field rules a match out. The two
	// searches for a possible match each have a condition that leaves few rows on one side.
	var names, equal, hasNull, subqueryHasNull []string
	for i, field := range left.fields {
		name := fmt.Sprintf("field%d_", i)
		names = append(names, name)
		equal = append(equal, "("+field.sql+") = "+name)
		hasNull = append(hasNull, "("+field.sql+") IS NULL")
		subqueryHasNull = append(subqueryHasNull, name+" IS NULL")
	}
	mayMatch := func(nulls []string) string {
		return fmt.Sprintf("EXISTS (SELECT 1 FROM %s AS rows_(%s) WHERE (%s) AND (%s) IS NULL)",
			sql, commas(names), strings.Join(nulls, " OR "), strings.Join(equal, " AND "))
	}

	isIn := operator == "IN"
	return &value{typ: Boolean, sql: fmt.Sprintf("CASE WHEN %s IN %s THEN %t WHEN NOT %s AND NOT %s THEN %t END",
		left.sql, sql, isIn, mayMatch(hasNull), mayMatch(subqueryHasNull), !isIn)}
}

func (a *adapter) inList(left *value, operator string, list []*value) *value {
	if len(left.fields) > 0 {
		return a.rowInList(left, operator, list)
	}

	if left.isTruncation && len(list) == 1 {
		return a.compare(left, map[bool]string{false: "<>", true: "="}[operator == "IN"], list[0].grouped()).grouped()
	}

	all := append([]*value{left}, list...)
	// PostgreSQL finds a common type only with the constants, and compares with each column separately.
	isVariable := func(v *value) bool { return v.constant == nil && !v.isNull() }
	if slices.ContainsFunc(list, isVariable) && !left.isUntyped {
		common, _ := typeInCommon(append(slices.DeleteFunc(slices.Clone(list), isVariable), left))
		for i, v := range all {
			all[i] = a.coerce(v, common)
		}
	}

	// Unlike a comparison with one number, a list of them takes the type of a real.
	if left.typ == Real && len(list) > 1 {
		a.unify(all)
	} else {
		all = a.comparable(all)
	}
	return &value{sql: all[0].sql + " " + operator + " (" + commas(sqlOf(all[1:])) + ")", typ: Boolean}
}

func (a *adapter) rowInList(left *value, operator string, rows []*value) *value {
	terms := make([]string, len(rows))
	for i, row := range rows {
		terms[i] = a.compare(left, "=", row).sql
		a.count(terms[i])
		if a.err != nil {
			break
		}
	}

	sql := "(" + strings.Join(terms, " OR ") + ")"
	if operator != "IN" {
		sql = "(NOT " + sql + ")"
	}
	return &value{sql: sql, typ: Boolean}
}

func isQuantifier(s items) bool { return s.at(0).isAny("any", "some", "all") && s.at(1).Is("(") }

// quantified reads ANY or ALL with its array or subquery.
func (a *adapter) quantified(left *value, operator string, r *reader) *value {
	isAll := r.take().Is("all")
	inside := r.take().inside
	quantifier := map[bool]string{false: " ANY ", true: " ALL "}[isAll]
	isIn := operator == "=" && !isAll
	isNotIn := (operator == "<>" || operator == "!=") && isAll

	if isQuery(inside) && len(left.fields) > 1 && (isIn || isNotIn) {
		return a.inSubquery(left, map[bool]string{false: "NOT IN", true: "IN"}[isIn], inside).grouped()
	}
	if isQuery(inside) {
		sql, result := a.subquery(inside)
		return &value{sql: a.comparableWith(left, result.typeAt(0)).sql + " " + operatorText(operator) + quantifier + sql, typ: Boolean}
	}

	array := a.coerce(a.whole(inside), left.typ.array()).asArray()
	left = a.coerce(left, array.typ.Element())

	// DuckDB skips files by a list after IN. It runs ANY as a join, which it rejects in some places.
	switch {
	case array.elements != nil && len(array.elements) == 0:
		return &value{sql: map[bool]string{false: "false", true: "true"}[isAll], typ: Boolean}
	case array.elements != nil && (isIn || isNotIn):
		all := a.comparable(append([]*value{left}, array.elements...))
		not := map[bool]string{false: "", true: " NOT"}[isAll]
		return &value{sql: "((" + all[0].sql + ")" + not + " IN (" + commas(sqlOf(all[1:])) + "))", typ: Boolean}
	case array.elements != nil:
		return a.compareEach(left, operator, array.elements, isAll)
	case isIn:
		return a.macro("equals_any", Boolean, left, array)
	case isNotIn:
		return &value{sql: "(NOT " + a.macro("equals_any", Boolean, left, array).sql + ")", typ: Boolean}
	}

	// DuckDB takes a null array for an empty one.
	compared := "(" + left.sql + ") " + operatorText(operator) + quantifier + "(" + array.sql + ")"
	return &value{sql: "CASE WHEN (" + array.sql + ") IS NOT NULL THEN " + compared + " END", typ: Boolean}
}

// compareEach applies an operator, such as LIKE, to a value and each element of an array.
func (a *adapter) compareEach(left *value, operator string, elements []*value, isAll bool) *value {
	operands := a.comparable(append([]*value{left}, elements...))
	for i := 1; i < len(operands) && strings.Trim(operator, "!*") == "~"; i++ {
		operands[i] = a.pattern(operands[i], strings.HasSuffix(operator, "*"))
	}
	if len(left.sql)*len(elements) > expressionBytesMax {
		return a.fail(errTooComplex)
	}

	return a.repeat(func(x []string) string {
		terms := make([]string, len(elements))
		for i := range elements {
			terms[i] = x[0] + " " + operatorText(operator) + " " + x[i+1]
		}
		return "(" + strings.Join(terms, map[bool]string{false: " OR ", true: " AND "}[isAll]) + ")"
	}, Boolean, operands...)
}
