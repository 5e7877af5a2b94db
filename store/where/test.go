package where

// One column compared with values.

import (
	"fmt"
	"regexp"
	"strings"

	"nyala/store/rowset"
	"nyala/store/schema"
)

// test is a column and what it is compared with.
type test struct {
	*binder
	column *schema.Column
	values []Operand
}

func (t *test) is(op rowset.Op, values ...schema.Value) *Condition {
	return &Condition{kind: one, test: rowset.Predicate{Column: t.column.ID, Op: op, Values: values}}
}

func (t *test) null(null bool) *Condition {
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
	var err error
	if t.exact {
		c.Value, err = schema.ParseValue(t.column.Type, o.Text)
	} else {
		c, err = constantOf(t.column.Type, o.Text, t.now)
	}
	if kind := t.column.Type.Kind; t.lasting && (kind == schema.Timestamp || kind == schema.Date) {
		if _, moves := relative(strings.ToLower(strings.TrimFunc(o.Text, isSpace)), t.now); moves || err != nil {
			err = fmt.Errorf("want a fixed time, as 2026-11-20 or '2026-11-20 10:00': a record that is read again must fit as before")
		}
	}
	if err != nil {
		return c, t.fail(o, fmt.Errorf("column %s is of type %s: %w", t.column.Name, t.column.Type, err))
	}
	return c, nil
}

// compare returns the condition for a comparison with one value.
func (t *test) compare(op Op, o Operand) (*Condition, error) {
	if o.Null {
		switch op {
		case Equal:
			return t.null(true), nil
		case NotEqual:
			return t.null(false), nil
		}
		return never, nil
	}
	c, err := t.constant(o)
	if err != nil {
		return nil, err
	}
	if !c.above && !c.below {
		return t.is(rowset.Op(op), c.Value), nil
	}
	// No value of the column equals it.
	switch op {
	case Equal:
		return never, nil
	case NotEqual:
		return t.null(false), nil
	case Less, LessEqual:
		if c.below {
			return never, nil
		}
		return t.is(rowset.LessEqual, c.Value), nil
	}
	if c.below {
		return t.null(false), nil
	}
	return t.is(rowset.Greater, c.Value), nil
}

// in is where the column has one of the values or, negated, where it has another than all of them.
// What is null in the list could be anything: it makes the first no truer, and the second never
// true.
func (t *test) in(negated bool) (*Condition, error) {
	var values []schema.Value
	nulls := false
	for _, o := range t.values {
		if o.Null {
			nulls = true
			continue
		}
		c, err := t.constant(o)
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

// outside returns the condition that the column has a value and c does not hold.
func (t *test) outside(c *Condition) *Condition {
	return join(allOf, []*Condition{t.null(false), {kind: except, parts: []*Condition{c}}})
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

// like is where the text fits a pattern. Where that is the beginning of the text alone, it is a
// range of texts, which each tablet finds by itself.
func (t *test) like(anyCase, negated bool) (*Condition, error) {
	o := t.values[0]
	if k := t.column.Type.Kind; k != schema.String && k != schema.JSON {
		return nil, t.fail(o, fmt.Errorf("column %s is of type %s, want one of type string for like", t.column.Name, t.column.Type))
	}
	if o.Null {
		return never, nil
	}
	p := patternOf(o.Text)
	low, next := schema.Value{Bytes: []byte(p.literal)}, successor([]byte(p.literal))
	switch {
	case anyCase || p.other || p.open && next == nil:
		flags := "(?s)"
		if anyCase {
			flags = "(?si)"
		}
		fits := &Condition{kind: pattern, test: rowset.Predicate{Column: t.column.ID}, match: regexp.MustCompile(flags + "^" + p.expression + "$")}
		if negated {
			return t.outside(fits), nil
		}
		return fits, nil
	case p.open && negated:
		return join(anyOf, []*Condition{t.is(rowset.Less, low), t.is(rowset.GreaterEqual, schema.Value{Bytes: next})}), nil
	case p.open:
		return join(allOf, []*Condition{t.is(rowset.GreaterEqual, low), t.is(rowset.Less, schema.Value{Bytes: next})}), nil
	case negated:
		return t.is(rowset.NotEqual, low), nil
	}
	return t.is(rowset.Equal, low), nil
}

// likePattern is a pattern of like: % is any text, _ any one character, and a backslash before them
// takes that away.
type likePattern struct {
	expression string // the same as a regular expression
	literal    string // the text before the first wildcard
	open       bool   // a % follows that, at the end
	other      bool   // there are other wildcards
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
	p.expression, p.literal = expression.String(), literal.String()
	return p
}
