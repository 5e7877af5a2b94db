package dialect

// The operators of expressions, which are read by their precedence.

import (
	"strings"

	"nyala/connector/internal/gateway/sqlstate"
)

// precedence orders the operators as PostgreSQL does. A higher one binds more tightly.
type precedence int

const (
	lowest precedence = iota
	orLevel
	andLevel
	notLevel
	isLevel
	comparisonLevel
	likeLevel // also BETWEEN and IN
	otherLevel
	sumLevel
	productLevel
	powerLevel
	zoneLevel // also COLLATE
	signLevel
)

var errTooComplex = sqlstate.Errorf(sqlstate.ProgramLimitExceeded,
	"with its parameters and adaptations, the statement is too long: an expression can have %d MiB", expressionBytesMax>>20)

// whole adapts items that should be one expression. If they are more, the value has no type.
func (a *adapter) whole(s items) *value {
	r := &reader{s}
	if !startsOperand(s) {
		return &value{sql: a.loose(s, Unknown), cost: unrepeatable}
	}
	v := a.expression(r, lowest)
	if !r.isDone() {
		return &value{sql: v.sql + " " + a.loose(r.rest, Unknown), cost: unrepeatable}
	}
	return v
}

// each adapts the expressions between commas.
func (a *adapter) each(s items) []*value {
	values := []*value{}
	for _, part := range s.list() {
		if a.err != nil {
			break
		}
		values = append(values, a.whole(part))
	}
	return values
}

// loose adapts the expressions among any items, and copies the rest. Those without a type get wanted.
func (a *adapter) loose(s items, wanted Type) string {
	var texts []string
	for r := (&reader{s}); !r.isDone(); {
		switch {
		case startsOperand(r.rest):
			texts = append(texts, a.coerce(a.expression(r, lowest), wanted).sql)
		case r.peek(0).Is("/"):
			a.doubt = errDivision
			texts = append(texts, r.take().Text)
		default:
			texts = append(texts, operatorText(r.take().Text))
		}
	}
	return strings.Join(texts, " ")
}

// expression reads an operand, and the operators after it that bind more tightly than a level.
func (a *adapter) expression(r *reader, above precedence) *value {
	a.depth++
	defer func() { a.depth-- }()
	if a.depth > depthMax {
		a.fail(errTooDeep)
	}

	start, costBefore := r.rest, a.cost
	var v *value
	for a.err == nil {
		next := a.extend(r, v, above)
		if next == nil {
			return v
		}

		finished := *next
		finished.cost = a.cost - costBefore
		if finished.shortcuts != (shortcuts{}) && a.scope.isGroupKey(r.since(start)) {
			finished.shortcuts = shortcuts{}
		}
		v = &finished
		a.count(v.sql)
	}

	r.rest = nil
	return &value{sql: "NULL"}
}

// countOperand checks the limit for one more literal, name or call.
func (a *adapter) countOperand() {
	a.operands++
	if a.operands > operandsMax {
		a.fail(tooMany("operands", operandsMax))
	}
}

// count checks the limits for an expression that has been written.
func (a *adapter) count(sql string) {
	if len(sql) > expressionBytesMax {
		a.fail(errTooComplex)
	}
	a.spend(len(sql))
}

// spend counts bytes that were copied, or names that were compared.
func (a *adapter) spend(steps int) {
	a.steps += steps
	if a.steps > stepsMax {
		a.fail(errTooComplex)
	}
}

// extend reads the first operand if left is nil, and otherwise one operator with its other operands.
// It returns nil at the end of the expression.
func (a *adapter) extend(r *reader, left *value, above precedence) *value {
	if left == nil {
		a.countOperand()
		return a.operand(r)
	}

	next := r.peek(0)
	switch {
	case next.Is("::") && r.peek(1).isName():
		r.take()
		return a.cast(left, a.typeName(r))
	case next.Is("["):
		return a.subscript(left, r.take().inside)
	case next.Is(".") && (r.peek(1).isName() || r.peek(1).Is("*")):
		return a.member(r, left)
	case next.Kind == Symbol:
		return a.symbolOperator(r, left, above)
	case next.Kind == Word:
		return a.wordOperator(r, left, above)
	}
	return nil
}

func levelOf(operator string) precedence {
	switch operator {
	case "=", "==", "<>", "!=", "<", "<=", ">", ">=":
		return comparisonLevel
	case "+", "-":
		return sumLevel
	case "*", "/", "//", "%":
		return productLevel
	case "^", "**":
		return powerLevel
	case "=>":
		return lowest
	}
	if lengthOfOperator(operator) == 0 {
		return lowest
	}
	return otherLevel
}

// operators maps those to which DuckDB's parser gives another meaning to macros of Setup. DuckDB anchors
// ~ at both ends, binds the arrows more loosely than AND, and does not allow # in an operator.
var operators = map[string]string{"~": "~@", "!~": "!~@", "->": "->@", "->>": "->>@", "#>": "|>@", "#>>": "|>>@"}

func operatorText(text string) string {
	if replacement := operators[text]; replacement != "" {
		return replacement
	}
	return text
}

// infix returns an operator that needs no adaptation.
func infix(left *value, operator string, right *value, t Type) *value {
	return &value{sql: left.sql + " " + operatorText(operator) + " " + right.sql, typ: t, cost: left.cost + right.cost}
}

// engineInfix is infix for an operator that DuckDB applies by its own rules, so that it decides the type.
func (a *adapter) engineInfix(left *value, operator string, right *value) *value {
	write := func(x []string) string { return x[0] + " " + operatorText(operator) + " " + x[1] }
	return infix(left, operator, right, a.typeOf(write, left, right))
}

func (a *adapter) symbolOperator(r *reader, left *value, above precedence) *value {
	operator := r.peek(0).Text
	level := levelOf(operator)
	if level <= above {
		return nil
	}
	if isQuantifier(r.rest[1:]) {
		r.take()
		return a.quantified(left, operator, r)
	}
	if !startsOperand(r.rest[1:]) {
		return nil
	}

	r.take()
	right := a.expression(r, level)
	switch {
	case level == comparisonLevel:
		return a.compare(left, operator, right)
	case level != otherLevel:
		return a.arithmetic(left.plain(), operator, right.plain())
	case operator == "||":
		return a.concatenate(left, right)
	case strings.Trim(operator, "!*") == "~":
		return infix(a.coerce(left, Text), operator, a.pattern(right, strings.HasSuffix(operator, "*")), Boolean)
	}
	if v := a.jsonOperator(left, operator, right); v != nil {
		return v
	}

	needsSameType := left.typ.isNested() || right.typ.isNested() || left.typ.isNumber() || right.typ.isNumber()
	if left.isUntyped != right.isUntyped && needsSameType {
		left, right = a.coerce(left, right.typ), a.coerce(right, left.typ)
	}
	if (operator == "@>" || operator == "<@") && left.typ.Element() != Unknown {
		if operator == "<@" {
			left, right = right, left
		}
		return a.macro("contains_all", Boolean, left, right)
	}
	return a.engineInfix(left, operator, right)
}

func (a *adapter) wordOperator(r *reader, left *value, above precedence) *value {
	word := r.peek(0)
	switch {
	case word.Is("or") && above < orLevel:
		return a.logic(r, left, "or", orLevel)
	case word.Is("and") && above < andLevel:
		return a.logic(r, left, "and", andLevel)
	case word.isAny("is", "isnull", "notnull") && above < isLevel:
		return a.is(r, left)
	case above < zoneLevel && startsOperand(r.rest[min(3, len(r.rest)):]) && r.accept("at", "time", "zone"):
		return a.atTimeZone(left, a.expression(r, zoneLevel))
	case word.Is("collate") && r.peek(1).isName() && above < zoneLevel:
		return left.with(left.sql+" "+r.take().Text+" "+r.take().Text, left.typ)
	case above < likeLevel:
		return a.predicate(r, left)
	}
	return nil
}

// logic reads a whole chain of AND or OR at once, because tools write chains of thousands.
func (a *adapter) logic(r *reader, left *value, keyword string, level precedence) *value {
	terms := []string{a.coerce(left, Boolean).sql}
	for r.peek(0).Is(keyword) && startsOperand(r.rest[1:]) {
		r.take()
		terms = append(terms, a.coerce(a.expression(r, level), Boolean).sql)
	}
	if len(terms) == 1 {
		return nil
	}
	return &value{sql: strings.Join(terms, " "+strings.ToUpper(keyword)+" "), typ: Boolean}
}

// predicate reads BETWEEN, IN, LIKE and their relatives.
func (a *adapter) predicate(r *reader, left *value) *value {
	rest, not := r.rest, ""
	if rest.at(0).Is("not") {
		rest, not = rest[1:], "NOT "
	}
	keyword := rest.at(0)
	if keyword.Is("similar") && rest.at(1).Is("to") {
		r.rest = rest[2:]
		return a.similarTo(r, left, not != "")
	}
	if !keyword.isAny("between", "in", "like", "ilike", "glob") {
		return nil
	}

	after := &reader{rest[1:]}
	isSymmetric := keyword.Is("between") && after.accept("symmetric")
	operator := not + strings.ToUpper(keyword.Text)
	if isQuantifier(after.rest) {
		r.rest = after.rest
		return a.quantified(left, operator, r)
	}
	if !startsOperand(after.rest) {
		return nil
	}

	r.rest = after.rest
	switch {
	case keyword.Is("between"):
		return a.between(r, left, not, isSymmetric)
	case keyword.Is("in"):
		return a.in(r, left, operator)
	}

	pattern := a.coerce(a.expression(r, likeLevel), Text)
	v := infix(a.coerce(left, Text), operator, pattern, Boolean)
	if r.peek(0).Is("escape") && startsOperand(r.rest[1:]) {
		r.take()
		v.sql += " ESCAPE " + a.coerce(a.expression(r, likeLevel), Text).sql
	}
	return v
}
