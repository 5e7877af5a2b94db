package where

// Binds the comparison of one column with values.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"nyala/store/rowset"
	"nyala/store/schema"
)

// test is a column and what it is compared with.
type test struct {
	*binder
	column *Path
	values []Operand
}

func (t *test) is(op rowset.Op, values ...schema.Value) *Condition {
	c := &Condition{kind: one, test: rowset.Predicate{Column: t.column.IDs[0], Op: op, Values: values}}
	if t.column.Derived() || t.column.Type.Nested() {
		c.path = t.column
		slices.SortFunc(values, func(a, b schema.Value) int { return schema.Compare(c.path.Type, a, b) }) // for holds
	}
	return c
}

func (t *test) null(null bool) *Condition {
	if t.testsJSON() {
		return t.nullJSON(null)
	}
	if null {
		return t.is(rowset.IsNull)
	}
	return t.is(rowset.IsNotNull)
}

func (t *test) bool(v bool) *Condition {
	if v {
		return t.is(rowset.Equal, schema.Value{Int: 1})
	}
	return t.is(rowset.Equal, schema.Value{})
}

func (t *test) constant(o Operand) (constant, error) {
	var c constant
	text, err := o.textFor(t.column.Type.Kind)
	switch {
	case err != nil:
	case t.exact:
		c.Value, err = schema.ParseValue(t.column.Type, text)
	default:
		c, err = constantOf(t.column.Type, text, t.now)
	}
	if kind := t.column.Type.Kind; t.lasting && (kind == schema.Timestamp || kind == schema.Date) {
		if _, moves := relative(strings.ToLower(strings.TrimFunc(o.Text, isSpace)), t.now); moves || err != nil {
			err = fmt.Errorf(
				"want a fixed time, as 2026-11-20 or '2026-11-20 10:00': a record that is read again must give the same result")
		}
	}
	if err != nil {
		return c, t.fail(o, fmt.Errorf("column %s is of type %s: %w", t.column.Name, t.column.Type, err))
	}
	return c, nil
}

// compare returns the condition for a comparison with one value.
func (t *test) compare(op Op, operand Operand) (*Condition, error) {
	if operand.Null {
		switch op {
		case Equal:
			return t.null(true), nil
		case NotEqual:
			return t.null(false), nil
		}
		return never, nil
	}

	if t.comparesJSON(op, operand) {
		return t.compareJSON(op, operand)
	}
	constant, err := t.constant(operand)
	if err != nil {
		return nil, err
	}
	if !constant.above && !constant.below {
		return t.is(rowset.Op(op), constant.Value), nil
	}

	// No value of the column equals it.
	switch op {
	case Equal:
		return never, nil
	case NotEqual:
		return t.null(false), nil
	case Less, LessEqual:
		if constant.below {
			return never, nil
		}
		return t.is(rowset.LessEqual, constant.Value), nil
	}
	if constant.below {
		return t.null(false), nil
	}
	return t.is(rowset.Greater, constant.Value), nil
}

// in returns the condition that the column has one of the values or, if negated, none of them. A
// null in the list is unknown: it adds no matches to `in`, and makes `not in` never true.
func (t *test) in(negated bool) (*Condition, error) {
	constants := slices.DeleteFunc(slices.Clone(t.values), func(operand Operand) bool { return operand.Null })
	nulls := len(constants) < len(t.values)
	if len(constants) > 0 && t.comparesJSON(Equal, constants...) {
		return t.inJSON(constants, nulls, negated)
	}

	// A constant that the column's type cannot represent equals no row, so it is left out.
	var values []schema.Value
	for _, operand := range constants {
		c, err := t.constant(operand)
		if err != nil {
			return nil, err
		}
		if !c.above && !c.below {
			values = append(values, c.Value)
		}
	}
	if negated && nulls {
		return never, nil
	}

	// Tablets can evaluate !=, but they have no operator for `not in`.
	found := never
	if len(values) > 0 {
		found = t.is(rowset.In, values...)
	}
	switch {
	case !negated:
		return found, nil
	case len(values) == 1:
		return t.is(rowset.NotEqual, values[0]), nil
	}
	return t.outside(found), nil
}

// outside returns the condition that the column is not null and c does not hold.
func (t *test) outside(c *Condition) *Condition {
	return join(allOf, []*Condition{t.null(false), {kind: except, parts: []*Condition{c}}})
}

// contains returns the condition that an element or a key equals the value. Null elements are not
// unknown here: only a null list or map makes both the test and its negation fail.
func (t *test) contains(left Operand, negated bool) (*Condition, error) {
	elements, err := t.column.Elements()
	if k := t.column.Type.Kind; k == schema.String || k == schema.JSON {
		err = fmt.Errorf("%w; for a part of a text, write: %s like %s", err, t.column.Name, Quote("%"+t.values[0].Text+"%"))
	}
	if err != nil {
		return nil, t.fail(left, err)
	}
	found, err := (&test{t.binder, elements, t.values}).compare(Equal, t.values[0])
	if err == nil && negated {
		found = t.outside(found)
	}
	return found, err
}

func (t *test) between(negated bool) (*Condition, error) {
	k, ops := allOf, []Op{GreaterEqual, LessEqual}
	if negated {
		k, ops = anyOf, []Op{Less, Greater}
	}
	var parts []*Condition
	for i, op := range ops {
		c, err := t.compare(op, t.values[i])
		if err != nil {
			return nil, err
		}
		parts = append(parts, c)
	}
	return join(k, parts), nil
}

// like returns the condition that the text matches a pattern. A prefix pattern becomes a range,
// which is pushed down to the tablets.
func (t *test) like(anyCase, negated bool) (*Condition, error) {
	operand := t.values[0]
	if k := t.column.Type.Kind; k != schema.String && k != schema.JSON {
		return nil, t.fail(operand, fmt.Errorf("column %s is of type %s, want one of type string for like", t.column.Name, t.column.Type))
	}
	if operand.Null {
		return never, nil
	}

	text, err := operand.textFor(schema.String)
	if err != nil {
		return nil, t.fail(operand, err)
	}
	parsed := patternOf(text)
	if t.testsJSON() {
		return t.likeJSON(text, parsed.compile(anyCase), negated), nil
	}

	// A prefix with no successor has no range, so it is matched like any other pattern.
	low, next := schema.Value{Bytes: []byte(parsed.literal)}, rowset.AfterPrefix([]byte(parsed.literal))
	switch {
	case anyCase || parsed.other || (parsed.open && next == nil):
		fits := t.is("")
		fits.kind, fits.match = pattern, parsed.compile(anyCase)
		if negated {
			return t.outside(fits), nil
		}
		return fits, nil
	case parsed.open && negated:
		return join(anyOf, []*Condition{t.is(rowset.Less, low), t.is(rowset.GreaterEqual, schema.Value{Bytes: next})}), nil
	case parsed.open:
		return join(allOf, []*Condition{t.is(rowset.GreaterEqual, low), t.is(rowset.Less, schema.Value{Bytes: next})}), nil
	case negated:
		return t.is(rowset.NotEqual, low), nil
	}
	return t.is(rowset.Equal, low), nil
}

// likePattern is a parsed `like` pattern: % matches any text, _ matches one character, and a
// backslash escapes them.
type likePattern struct {
	expression string // the equivalent regular expression
	literal    string // the text before the first wildcard
	open       bool   // a trailing % follows the literal
	other      bool   // there are other wildcards
}

func (p likePattern) compile(anyCase bool) *regexp.Regexp {
	flags := "(?s)"
	if anyCase {
		flags = "(?si)"
	}
	return regexp.MustCompile(flags + "^" + p.expression + "$")
}

func patternOf(text string) (p likePattern) {
	var expression, literal strings.Builder
	escaped := false
	for _, r := range text {
		wild := !escaped && (r == '%' || r == '_')
		switch {
		case !escaped && r == '\\':
			escaped = true
			continue
		case wild:
			p.other = p.other || p.open || r == '_'
			p.open = true
			expression.WriteString(map[rune]string{'%': ".*", '_': "."}[r])
		default:
			p.other = p.other || p.open
			literal.WriteRune(r)
			expression.WriteString(regexp.QuoteMeta(string(r)))
		}
		escaped = false
	}
	p.expression = expression.String()
	p.literal = literal.String()
	return p
}
