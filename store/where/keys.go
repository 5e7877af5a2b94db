package where

// What a condition implies about the primary key, and the values that it looks for.

import (
	"cmp"
	"slices"

	"nyala/store/rowset"
	"nyala/store/schema"
)

// Tuples lists the values that the columns can have in matching rows, as one tuple after another,
// possibly with repeats. ok is false unless = and in restrict them to at most limit tuples.
func (c *Condition) Tuples(columns []schema.Column, limit int) (values []schema.Value, ok bool) {
	if c == nil || len(columns) == 0 {
		return nil, false
	}
	return c.appendTuples(nil, columns, make([][]schema.Value, len(columns)), limit*len(columns))
}

// appendTuples gets the values that enclosing conjunctions allow in each column, or nil for any.
func (c *Condition) appendTuples(dst []schema.Value, columns []schema.Column, allowed [][]schema.Value, limit int) ([]schema.Value, bool) {
	// Each list is necessary for a match, so the shortest is the best bound. The product is capped,
	// so that it cannot overflow.
	parts := c.conjuncts()
	tuples := 1
	allowed = slices.Clone(allowed)
	for i := range columns {
		for _, part := range parts {
			listsValues := part.isPredicate() && part.test.Column == columns[i].ID &&
				(part.test.Op == rowset.Equal || part.test.Op == rowset.In)
			if listsValues && (allowed[i] == nil || len(part.test.Values) < len(allowed[i])) {
				allowed[i] = part.test.Values
			}
		}
		tuples = min(tuples*len(allowed[i]), limit+1)
	}

	// Each n is read as a number with one digit for each column, which yields every combination.
	if tuples > 0 && len(dst)+tuples*len(columns) <= limit {
		dst = slices.Grow(dst, tuples*len(columns))
		for n := range tuples {
			for _, values := range allowed {
				dst, n = append(dst, values[n%len(values)]), n/len(values)
			}
		}
		return dst, true
	}

	// Some column is not restricted enough. A disjunction can still do that, if all its branches
	// do.
	for _, part := range parts {
		all, ok := dst, part.kind == anyOf
		for i := 0; ok && i < len(part.parts); i++ {
			all, ok = part.parts[i].appendTuples(all, columns, allowed, limit)
		}
		if ok {
			return all, true
		}
	}
	return nil, false
}

// conjuncts returns the conditions that must all hold for c to hold.
func (c *Condition) conjuncts() []*Condition {
	if c.kind == allOf {
		return c.parts
	}
	return []*Condition{c}
}

// After returns the condition that a row's key follows the given one or, if descending, precedes it.
func After(key []schema.Column, values []schema.Value, descending bool) *Condition {
	c := &Condition{kind: anyOf}
	decides := rowset.Greater
	if descending {
		decides = rowset.Less
	}
	var equal []*Condition
	for i := range key {
		is := func(op rowset.Op) *Condition {
			return &Condition{kind: one, test: rowset.Predicate{Column: key[i].ID, Op: op, Values: values[i : i+1]}}
		}
		c.parts = append(c.parts, join(allOf, append(equal[:i:i], is(decides))))
		c.tuple = append(c.tuple, key[i].ID)
		equal = append(equal, is(rowset.Equal))
	}
	if len(key) == 1 {
		return c.parts[0]
	}
	return c
}

// Fixed returns how many leading columns of a key the condition compares with =.
func (c *Condition) Fixed(key []schema.Column) (n int) {
	for n < len(key) && slices.ContainsFunc(c.conjuncts(), func(p *Condition) bool {
		return p.isPredicate() && p.test.Column == key[n].ID && p.test.Op == rowset.Equal
	}) {
		n++
	}
	return n
}

// KeyRange returns the range [from, to) of the encoded keys of matching rows; nil is unbounded. With
// exact, a row in that range matches if it satisfies the predicates of Split.
func (c *Condition) KeyRange(key []schema.Column) (from, to []byte, exact bool) {
	ids := make([]schema.ColumnID, len(key))
	for i := range key {
		ids[i] = key[i].ID
	}
	fixed := c.Fixed(key)
	exact = !slices.ContainsFunc(c.conjuncts(), func(p *Condition) bool {
		at := -1
		if p.tuple != nil {
			at = slices.Index(ids, p.tuple[0])
		}
		return !p.isPredicate() && (at < 0 || at > fixed || !slices.Equal(ids[at:min(at+len(p.tuple), len(ids))], p.tuple))
	})
	from, fromAfter := c.keyEdge(key, 1)
	to, toBefore := c.keyEdge(key, -1)
	if fromAfter {
		from = rowset.AfterPrefix(from)
	}
	if !toBefore {
		to = rowset.AfterPrefix(to)
	}
	if (fromAfter && from == nil) || (toBefore && to == nil) {
		return []byte{0}, []byte{0}, exact
	}
	return from, to, exact
}

// keyEdge returns the key prefix at which matching rows begin, for a sign of 1, or end, for -1. With
// excluded, no row with that prefix matches.
func (c *Condition) keyEdge(key []schema.Column, sign int) (prefix []byte, excluded bool) {
	var fixed []schema.Value
	for i := range key {
		e := c.edge(key[:i+1], fixed, sign)
		if e.rank != atValue {
			return prefix, e.rank == noRows
		}
		prefix = schema.AppendKeyValue(prefix, key[i].Type, e.value)
		fixed = append(fixed, e.value)
		if e.open == 1 {
			return prefix, true
		}
	}
	return prefix, false
}

// edge is a bound on the values of a column. A higher rank is a tighter bound.
type edge struct {
	rank  int
	value schema.Value // for atValue
	open  int          // 1 if the value itself is excluded
}

const unbounded, atValue, noRows = 0, 1, 2

// edge bounds the last of the columns in those matching rows whose other columns have fixed values.
func (c *Condition) edge(columns []schema.Column, fixed []schema.Value, sign int) (e edge) {
	t := columns[len(fixed)].Type

	// A conjunction has the tightest bound of its parts, and a disjunction the loosest.
	if c.kind == allOf || c.kind == anyOf {
		tighter := 1
		if c.kind == anyOf {
			e.rank = noRows
			tighter = -1
		}
		for _, part := range c.parts {
			next := part.edge(columns, fixed, sign)
			if cmp.Or(next.rank-e.rank, sign*schema.Compare(t, next.value, e.value), next.open-e.open)*tighter > 0 {
				e = next
			}
		}
		return e
	}

	// Mirroring the operator lets the cases for a lower bound serve for an upper bound too.
	i := slices.IndexFunc(columns, func(k schema.Column) bool { return k.ID == c.test.Column })
	op := Op(c.test.Op)
	if sign < 0 && op != In {
		op = mirrored[op]
	}
	switch {
	case i < 0 || !c.isPredicate():
	case i < len(fixed): // it tests a fixed column, so it holds for all of these rows or for none
		if !c.holds(columns[i].Type, fixed[i]) {
			e.rank = noRows
		}
	case op == Greater:
		e = edge{rank: atValue, value: c.test.Values[0], open: 1}
	case op == GreaterEqual, op == Equal, op == In:
		first := slices.MinFunc(c.test.Values, func(a, b schema.Value) int { return sign * schema.Compare(t, a, b) })
		e = edge{rank: atValue, value: first}
	}
	return e
}

// OnValues converts c to a test of data that has no columns. has returns the test for one value
// of = or in, or nil if there is none. The result is nil if c has any other comparison, except for
// those on times within a conjunction, which are ignored.
func OnValues[T any](c *Condition, s *schema.Schema, has func(schema.Type, schema.Value) func(T) bool) func(T) bool {
	var tests []func(T) bool
	typeOf := func(c *Condition) schema.Type {
		if c.path != nil {
			return c.path.Type
		}
		return s.Columns[s.PositionOf(c.test.Column)].Type
	}
	switch {
	case c.path != nil && c.path.size > 0: // the data does not spell out a size
	case c.json != nil && slices.ContainsFunc(c.json.readings, isBoolean): // any record may have the word true
	case c.kind == one && (c.test.Op == rowset.Equal || c.test.Op == rowset.In):
		for _, v := range c.test.Values {
			tests = append(tests, has(typeOf(c), v))
		}
	case c.kind == allOf || c.kind == anyOf:
		for _, p := range c.parts {
			if c.kind == anyOf || p.kind != one || (typeOf(p).Kind != schema.Timestamp && typeOf(p).Kind != schema.Date) {
				tests = append(tests, OnValues(p, s, has))
			}
		}
	}
	if len(tests) == 0 || slices.ContainsFunc(tests, func(test func(T) bool) bool { return test == nil }) {
		return nil
	}
	all := c.kind == allOf
	return func(data T) bool {
		return slices.ContainsFunc(tests, func(test func(T) bool) bool { return test(data) != all }) != all
	}
}
