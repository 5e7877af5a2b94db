package fastpath

// A WHERE clause in the syntax of package where.

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"nyala/connector/internal/gateway/dialect"
	"nyala/store/schema"
)

var errCondition = errors.New("a condition is not a comparison, IN, BETWEEN, LIKE or IS NULL, or has to convert its column")

var (
	operators = map[string]string{
		"COMPARE_EQUAL": "=", "COMPARE_NOTEQUAL": "!=", "COMPARE_LESSTHAN": "<", "COMPARE_LESSTHANOREQUALTO": "<=",
		"COMPARE_GREATERTHAN": ">", "COMPARE_GREATERTHANOREQUALTO": ">=",
	}
	mirrored = map[string]string{"=": "=", "!=": "!=", "<": ">", "<=": ">=", ">": "<", ">=": "<="}

	isList    = map[string]bool{"in": true, "not in": true}
	isPattern = map[string]bool{"like": true, "not like": true}
)

// conjuncts returns the conditions that AND joins in the WHERE clause.
func (s *selection) conjuncts() []tree {
	where := s.node.child("where_clause")
	switch {
	case where == nil:
		return nil
	case where.is("CONJUNCTION_AND"):
		return where.list("children")
	}
	return []tree{where}
}

func (s *selection) conditions() (conditions []string, _ error) {
	for _, e := range slices.DeleteFunc(s.conjuncts(), s.isAlwaysTrue) {
		condition, err := s.condition(e)
		if err != nil {
			return nil, err
		}
		conditions = append(conditions, condition)
	}
	return conditions, nil
}

// isAlwaysTrue recognizes TRUE and 1 = 1, with which programs start a list of conditions.
func (s *selection) isAlwaysTrue(e tree) bool {
	if c, ok := s.plainConstant(e); ok {
		return c == constant{typ: dialect.Boolean, text: "true"}
	}
	left, isPlain := s.plainConstant(e.child("left"))
	right, isPlainToo := s.plainConstant(e.child("right"))
	return e.is("COMPARE_EQUAL") && isPlain && isPlainToo && left == right && !left.isNull
}

func (s *selection) condition(e tree) (string, error) {
	children := e.list("children")
	name, arguments := e.scalarCall()
	switch {
	case e.is("CONJUNCTION_AND"):
		return s.joined(children, " and ")
	case e.is("CONJUNCTION_OR"):
		return s.joined(children, " or ")
	case e.is("OPERATOR_NOT"):
		inner, err := s.joined(children, "")
		return "not " + inner, err
	case e.is("OPERATOR_IS_NULL"):
		return s.nullTest(children[0], true)
	case e.is("OPERATOR_IS_NOT_NULL"):
		return s.nullTest(children[0], false)
	case e.is("COMPARE_IN"):
		return s.test(children[0], "in", children[1:]...)
	case e.is("COMPARE_NOT_IN"):
		return s.test(children[0], "not in", children[1:]...)
	case e.is("COMPARE_BETWEEN"):
		return s.between(e)
	case e.is("COMPARISON"):
		return s.comparison(e)
	case name == "~~" && len(arguments) == 2:
		return s.test(arguments[0], "like", arguments[1])
	case name == "!~~" && len(arguments) == 2:
		return s.test(arguments[0], "not like", arguments[1])
	}
	return s.boolean(e, "= true")
}

func (s *selection) joined(parts []tree, conjunction string) (_ string, err error) {
	texts := make([]string, len(parts))
	for i, part := range parts {
		if texts[i], err = s.condition(part); err != nil {
			return "", err
		}
	}
	return "(" + strings.Join(texts, conjunction) + ")", nil
}

// nullTest also accepts a constant, with which programs make a filter optional: $1 IS NULL OR country = $1.
func (s *selection) nullTest(e tree, wantsNull bool) (string, error) {
	// A node has no constant conditions, but a column of the key is never null.
	if c, ok := s.plainConstant(e); ok {
		e, wantsNull = newColumnRef(s.table.key[0]), wantsNull != c.isNull
	}
	if wantsNull {
		return s.test(e, "is null")
	}
	return s.test(e, "is not null")
}

func (s *selection) between(e tree) (string, error) {
	lower, err := s.test(e.child("input"), ">=", e.child("lower"))
	if err != nil {
		return "", err
	}
	upper, err := s.test(e.child("input"), "<=", e.child("upper"))
	return "(" + lower + " and " + upper + ")", err
}

func (s *selection) comparison(e tree) (string, error) {
	left, operator, right := e.child("left"), operators[e.text("type")], e.child("right")
	if operator != "" && s.operandOf(left) == nil {
		return s.test(right, mirrored[operator], left)
	} else if operator != "" {
		return s.test(left, operator, right)
	}

	// DuckDB parses x IS TRUE as CAST(x AS BOOLEAN) IS NOT DISTINCT FROM true.
	tested, to := left.cast()
	truth, _ := s.literalOf(right)
	switch {
	case to != string(dialect.Boolean) || truth.typ != dialect.Boolean:
		return "", errCondition
	case e.is("COMPARE_NOT_DISTINCT_FROM"):
		return s.boolean(tested, "is "+truth.text)
	}
	return s.boolean(tested, "is not "+truth.text)
}

func (s *selection) boolean(e tree, test string) (string, error) {
	if o := s.operandOf(e); o == nil || o.typ() != dialect.Boolean {
		return "", errCondition
	}
	return s.test(e, test)
}

// test returns the condition that an operator makes of an operand and any number of constants.
func (s *selection) test(e tree, operator string, values ...tree) (string, error) {
	o := s.operandOf(e)
	if o == nil {
		return "", errCondition
	}

	texts := make([]string, len(values))
	for i, value := range values {
		c, err := s.constantOf(value, o.end.Type)
		if err != nil {
			return "", err
		}
		if !c.isComparable(o) || !isTestable(o, operator, c) {
			return "", fmt.Errorf("only DuckDB can test %s with %s and a constant of that type or form", o.path, strings.ToUpper(operator))
		}
		texts[i] = c.String()

		// A node takes = null for IS NULL, whereas any order of null is unknown, as in SQL.
		if c.isNull && (operator == "=" || operator == "!=") {
			operator = "<"
		}
	}

	tested := o.path
	if o.isColumn() {
		tested = dialect.QuoteName(o.path) // it may be a keyword
	}
	if isList[operator] {
		return tested + " " + operator + " (" + strings.Join(texts, ", ") + ")", nil
	}
	return strings.Join(append([]string{tested, operator}, texts...), " "), nil
}

// isTestable reports whether an operator means the same in a node.
func isTestable(o *operand, operator string, c constant) bool {
	switch {
	case operator == "=", operator == "!=", isList[operator]:
		return true
	case isPattern[operator]:
		return o.end.Type.Kind == schema.String && !strings.Contains(c.text, `\`)
	}
	return !o.isProperty()
}

// keyValues returns how many values the WHERE clause leaves for a column, or 0 if it lists none.
func (s *selection) keyValues(column string) int {
	isColumn := func(e tree) bool {
		o := s.operandOf(e)
		return o != nil && o.path == column
	}

	for _, e := range s.conjuncts() {
		children := e.list("children")
		switch {
		case e.is("COMPARE_EQUAL") && (isColumn(e.child("left")) || isColumn(e.child("right"))):
			return 1
		case e.is("COMPARE_IN") && isColumn(children[0]):
			return len(children) - 1
		}
	}
	return 0
}
