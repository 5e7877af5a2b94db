package where

// Binds a syntax tree to a table's columns, producing a Condition.

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"nyala/store/rowset"
	"nyala/store/schema"
)

// Condition is a condition on the columns of a table. A nil Condition is always true.
//
// It contains no `not`, because Bind pushes each negation down to the tests and inverts them. SQL
// distinguishes false from unknown only because of `not`, so they are equivalent here, and it
// suffices to know which rows make a condition true.
type Condition struct {
	kind  kind
	parts []*Condition      // for allOf and anyOf; except has one
	test  rowset.Predicate  // for one and pattern
	match *regexp.Regexp    // for pattern; applies to the column test.Column
	path  *Path             // for one and pattern, if test.Column is nested or json: the value that is tested
	json  *jsonTest         // for one and pattern, if that value is JSON; it replaces test.Values
	tuple []schema.ColumnID // if not nil, the condition is one of < <= > >= on a row of these columns

	// Only the result of bind has these.
	doubt     error
	nullTests []schema.ColumnID
}

type kind uint8

const (
	allOf   kind = iota // all parts hold; true if there are none
	anyOf               // at least one part holds; false if there are none
	one                 // test holds
	pattern             // the text matches
	except              // its part does not hold
)

var never = &Condition{kind: anyOf}

// isPredicate reports whether tablets can evaluate c.
func (c *Condition) isPredicate() bool { return c.kind == one && c.path == nil }

// binder resolves the names and values of a tree against a table.
type binder struct {
	table   string
	s       *schema.Schema
	now     time.Time
	text    string // the condition, for messages
	exact   bool   // values are in the form that Text writes
	lasting bool   // relative times are not allowed

	semantics Semantics
	doubt     error             // see Condition.Doubt
	nullTests []schema.ColumnID // see Condition.TestsNull
}

// Bind parses a condition and binds it to a table. Times such as `5m ago` are relative to now.
func Bind(text, table string, s *schema.Schema, now time.Time) (*Condition, error) {
	return bind(text, &binder{table: table, s: s, now: now})
}

// BindExact binds a condition that Text wrote on another node. It takes the values literally.
// The text is a predicate of tablets, which compare JSON as text.
func BindExact(text, table string, s *schema.Schema) (*Condition, error) {
	return bind(text, &binder{table: table, s: s, exact: true, semantics: JSONAsText})
}

func bind(text string, b *binder) (*Condition, error) {
	n, err := Parse(text)
	if err != nil {
		return nil, err
	}
	b.text = text
	c, err := b.node(n, false)
	if err != nil {
		return nil, err
	}
	root := *c // c may be shared
	root.doubt = b.doubt
	root.nullTests = b.nullTests
	return &root, nil
}

// Every returns the conjunction of the conditions.
func Every(conditions ...*Condition) *Condition { return join(allOf, conditions) }

// join combines several conditions, and flattens those of the same kind.
func join(k kind, parts []*Condition) *Condition {
	c := &Condition{kind: k}
	for _, p := range parts {
		if p.kind == k {
			c.parts = append(c.parts, p.parts...)
		} else {
			c.parts = append(c.parts, p)
		}
	}
	if k == anyOf {
		c.parts = oneList(c.parts)
	}
	if len(c.parts) == 1 {
		return c.parts[0]
	}
	return c
}

// oneList rewrites `a = 1 or a = 2` as one list of values, which tablets can look up. It applies
// only if all parts test the same column for equality.
func oneList(parts []*Condition) []*Condition {
	if len(parts) < 2 {
		return parts
	}
	in := rowset.Predicate{Column: parts[0].test.Column, Op: rowset.In}
	for _, p := range parts {
		if !p.isPredicate() || p.test.Column != in.Column || (p.test.Op != rowset.Equal && p.test.Op != rowset.In) {
			return parts
		}
		in.Values = append(in.Values, p.test.Values...)
	}
	return []*Condition{{kind: one, test: in}}
}

func (b *binder) node(n *Node, negated bool) (*Condition, error) {
	switch n.Op {
	case Not:
		return b.node(n.Args[0], !negated)
	case And, Or:
		if n.tuple != nil && b.lasting { // older nodes could not parse it
			return nil, b.fail(n.tuple[0], fmt.Errorf("want tests of single columns in a stored condition, not a row comparison"))
		}

		// Negation is pushed down to the tests by De Morgan's laws. Inverting a result instead
		// would make rows match for which the condition is unknown.
		joinedBy := allOf
		if (n.Op == Or) != negated {
			joinedBy = anyOf
		}
		var parts []*Condition
		for _, arg := range n.Args {
			part, err := b.node(arg, negated)
			if err != nil {
				return nil, err
			}
			parts = append(parts, part)
		}
		joined := join(joinedBy, parts)

		// KeyRange needs to know that these alternatives are the expansion of one row comparison.
		for i := 0; n.Op == Or && joined.kind == anyOf && !negated && i < len(n.tuple); i++ {
			id := schema.ColumnID(0) // for a value on the left
			if column, err := b.column(n.tuple[i]); err == nil {
				id = column.IDs[0]
			}
			joined.tuple = append(joined.tuple, id)
		}
		return joined, nil
	}
	return b.leaf(n, negated)
}

// opposite maps a comparison to its negation.
var opposite = map[Op]Op{Equal: NotEqual, NotEqual: Equal, Less: GreaterEqual, GreaterEqual: Less, Greater: LessEqual, LessEqual: Greater}

// mirrored maps a comparison to the one with its operands swapped.
var mirrored = map[Op]Op{Equal: Equal, NotEqual: NotEqual, Less: Greater, GreaterEqual: LessEqual, Greater: Less, LessEqual: GreaterEqual}

func (b *binder) leaf(n *Node, negated bool) (*Condition, error) {
	op := n.Op
	left := n.Left
	values := n.Values
	if i := slices.IndexFunc(values, func(o Operand) bool { return o.Literal }); i >= 0 && b.lasting { // older nodes could not parse it
		return nil, b.fail(values[i], fmt.Errorf("want a value without %s in a stored condition", values[i].suffix))
	}

	// If the left operand is not a column, the comparison may be written backwards. If the right
	// one is not either, the error is about the left.
	column, err := b.column(left)
	if err != nil && mirrored[op] != "" && !b.isPath(left.Text) { // 1 = tenant
		if right, rightErr := b.column(values[0]); rightErr == nil {
			column, err = right, nil
			op = mirrored[op]
			values = []Operand{left}
		}
	} else if err == nil && !b.exact {
		b.doubtNames(left, values, !negated && (op == Equal || op == In || op == Contains))
	}
	if err != nil {
		return nil, err
	}

	t := &test{b, column, values}
	t.doubtOrder(op)
	testsNull := op == IsNull || ((op == Equal || op == NotEqual) && values[0].Null)
	if err := column.CheckScalar(); err != nil && op != Contains && !testsNull {
		return nil, b.fail(n.Left, err)
	}
	if testsNull && !column.Derived() {
		b.nullTests = append(b.nullTests, column.IDs[0])
	}

	if t.testsJSON() && (op == Holds || op == IsTrue || op == IsFalse) {
		return t.boolJSON(op, negated)
	}
	switch op {
	case Contains:
		return t.contains(left, negated)
	case Holds:
		if column.Type.Kind != schema.Bool {
			return nil, b.fail(left, fmt.Errorf("column %s is of type %s: want an operator and a value after it, as in: %s = %s",
				column.Name, column.Type, column.Name, exampleOf(column.Type)))
		}
		return t.bool(!negated), nil
	case IsTrue, IsFalse:
		if column.Type.Kind != schema.Bool {
			return nil, b.fail(left, fmt.Errorf("column %s is of type %s, want one of type bool before %s", column.Name, column.Type, op))
		}

		// Unlike a comparison, `is true` is never unknown, so its negation includes the nulls.
		if negated {
			return join(anyOf, []*Condition{t.bool(op == IsFalse), t.null(true)}), nil
		}
		return t.bool(op == IsTrue), nil
	case IsNull:
		return t.null(!negated), nil
	case In:
		return t.in(negated)
	case Between:
		return t.between(negated)
	case Like, ILike:
		return t.like(op == ILike, negated)
	}

	if negated {
		op = opposite[op]
	}
	return t.compare(op, values[0])
}

func (b *binder) fail(o Operand, err error) error {
	near := strings.TrimSpace(b.text[min(o.At, len(b.text)):])
	if o.Text != "" && strings.HasPrefix(near, o.Text) {
		near = o.Text
	} else if i := strings.IndexFunc(near, isSpace); i > 0 {
		near = near[:i]
	}
	return &Error{Text: b.text, At: o.At, Near: near, What: err.Error()}
}

func (b *binder) column(o Operand) (*Path, error) {
	if o.Literal {
		return nil, b.fail(o, fmt.Errorf("got a value, want a column"))
	}
	p, err := Resolve(b.table, b.s, o.Text)
	if err == nil && b.semantics == JSONAsText && p.entersJSON() {
		p, err = nil, fmt.Errorf("path %s enters a json value, which needs the upgrade of all nodes", o.Text)
	}
	if err != nil && b.lasting {
		return nil, b.fail(o, err) // an error in a file points at the name
	}
	return p, err
}

// isPath is IsPath under the binder's semantics.
func (b *binder) isPath(text string) bool {
	root, _, _ := rootOf(b.table, b.s, text)
	return root != nil && (root.Type.Nested() || (root.Type.Kind == schema.JSON && b.semantics == TypedJSON))
}

// Column finds a column by name, with or without the table's name as a prefix. It ignores case if
// that is unambiguous.
func Column(table string, s *schema.Schema, name string) (int, error) {
	for _, name := range []string{name, strings.TrimPrefix(name, table+".")} {
		if i := s.Position(name); i >= 0 {
			return i, nil
		}
		found := -1
		var names []string
		for i, c := range s.Columns {
			if strings.EqualFold(c.Name, name) {
				found = i
				names = append(names, c.Name)
			}
		}
		switch len(names) {
		case 0:
		case 1:
			return found, nil
		default:
			return -1, fmt.Errorf("table %s has no column %q, but %s: which one?", table, name, strings.Join(names, " and "))
		}
	}
	return -1, fmt.Errorf("table %s has no column %q, want one of %s", table, name, strings.Join(schema.Names(s.Columns), ", "))
}
