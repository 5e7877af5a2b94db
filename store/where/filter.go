package where

// Splits off the predicates that are pushed down to tablets, and evaluates the rest on batches.

import (
	"slices"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Split returns a conjunction of predicates that tablets evaluate before they read other columns,
// and the remainder of c, which may be nil.
func (c *Condition) Split() (tests []rowset.Predicate, rest *Condition) {
	switch {
	case c == nil:
		return nil, nil
	case c.isPredicate():
		return []rowset.Predicate{c.test}, nil
	case c.kind != allOf:
		return nil, c
	}
	var left []*Condition
	for _, p := range c.parts {
		if p.isPredicate() {
			tests = append(tests, p.test)
		} else {
			left = append(left, p)
		}
	}
	if len(left) > 0 {
		rest = join(allOf, left)
	}
	return tests, rest
}

// Never reports whether no row can match.
func (c *Condition) Never() bool {
	switch {
	case c == nil:
		return false
	case c.kind == anyOf:
		return !slices.ContainsFunc(c.parts, func(p *Condition) bool { return !p.Never() })
	}
	return c.kind == allOf && slices.ContainsFunc(c.parts, (*Condition).Never)
}

// Columns returns the columns that c needs.
func (c *Condition) Columns() (ids []schema.ColumnID) {
	if c == nil {
		return nil
	}
	if c.kind == one || c.kind == pattern {
		return []schema.ColumnID{c.test.Column}
	}
	for _, p := range c.parts {
		ids = append(ids, p.Columns()...)
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// TestedColumn returns the first column of s that c tests and that is of some kind, or nil.
func (c *Condition) TestedColumn(s *schema.Schema, isOfKind func(*schema.Column) bool) *schema.Column {
	for _, id := range c.Columns() {
		if column := s.ByID(id); column != nil && isOfKind(column) {
			return column
		}
	}
	return nil
}

// Paths returns what c tests in nested columns, and the JSON values that it tests by their types.
func (c *Condition) Paths() (paths []*Path) {
	if c == nil {
		return nil
	}
	if c.path != nil {
		return []*Path{c.path}
	}
	for _, p := range c.parts {
		paths = append(paths, p.Paths()...)
	}
	return paths
}

// Bounds returns the minimum and maximum that a non-nullable integral column can have in matching
// rows. If low > high, no row matches.
func (c *Condition) Bounds(id schema.ColumnID) (low, high int64) {
	low, high = -1<<63, 1<<63-1
	if c == nil || c.kind == pattern || c.kind == except {
		return low, high
	}
	if c.kind == one {
		return boundsOf(&c.test, id)
	}
	if c.kind == anyOf {
		low, high = high, low
	}
	for _, p := range c.parts {
		l, h := p.Bounds(id)
		switch {
		case c.kind == allOf:
			low, high = max(low, l), min(high, h)
		case l <= h:
			low, high = min(low, l), max(high, h)
		}
	}
	return low, high
}

func boundsOf(p *rowset.Predicate, id schema.ColumnID) (low, high int64) {
	low, high = -1<<63, 1<<63-1
	if p.Column != id {
		return low, high
	}
	switch p.Op {
	case rowset.Equal:
		return p.Values[0].Int, p.Values[0].Int
	case rowset.Less, rowset.LessEqual:
		return low, p.Values[0].Int
	case rowset.Greater, rowset.GreaterEqual:
		return p.Values[0].Int, high
	case rowset.In:
		low, high = high, low
		for _, v := range p.Values {
			low, high = min(low, v.Int), max(high, v.Int)
		}
	case rowset.IsNull:
		return high, low
	}
	return low, high
}

// Text formats a predicate as a condition that nodes of any version can parse, with or without
// BindExact.
func Text(p *rowset.Predicate, s *schema.Schema) string {
	c := &s.Columns[s.PositionOf(p.Column)]
	n := &Node{Op: Op(p.Op), Left: Operand{Text: c.Name}}
	for _, v := range p.Values {
		t := c.Type
		if t.Kind == schema.Timestamp {
			t.Kind = schema.Int64 // the text form cannot express years after 9999
		}
		n.Values = append(n.Values, Operand{Text: string(schema.AppendText(nil, t, v))})
	}
	return n.String()
}

// Filter evaluates a condition on batches. It is not safe for concurrent use.
type Filter struct {
	*Condition
	parts  []*Filter
	filter *rowset.Filter // for a predicate
	spare  [2][]uint64    // scratch for anyOf and except
}

// NewFilter returns a filter for batches that have the columns that c needs.
func NewFilter(c *Condition, s *schema.Schema) (*Filter, error) {
	f := &Filter{Condition: c}
	if c.isPredicate() {
		var err error
		f.filter, err = rowset.NewFilter([]rowset.Predicate{c.test}, s.Columns)
		return f, err
	}
	for _, p := range c.parts {
		part, err := NewFilter(p, s)
		if err != nil {
			return nil, err
		}
		f.parts = append(f.parts, part)
	}
	return f, nil
}

// Apply clears the bits of rows that do not match. selection has one bit for each row of b.
func (f *Filter) Apply(b *batch.Batch, selection []uint64) {
	if f.path != nil {
		column := b.Column(f.test.Column)
		for i := range b.Rows {
			if bit := uint64(1) << (i & 63); selection[i>>6]&bit != 0 && !f.path.satisfies(column.Value(i), f.holds) {
				selection[i>>6] &^= bit
			}
		}
		return
	}

	switch f.kind {
	case one:
		f.filter.Apply(b, selection)
	case allOf:
		for _, child := range f.parts {
			child.Apply(b, selection)
		}
	case anyOf:
		// A filter can only clear bits, so each alternative works on its own copy of the selection.
		matches := append(f.spare[0][:0], make([]uint64, len(selection))...)
		for _, child := range f.parts {
			part := append(f.spare[1][:0], selection...)
			child.Apply(b, part)
			for i := range matches {
				matches[i] |= part[i]
			}
			f.spare[1] = part
		}
		copy(selection, matches)
		f.spare[0] = matches
	case except:
		part := append(f.spare[0][:0], selection...)
		f.parts[0].Apply(b, part)
		for i := range selection {
			selection[i] &^= part[i]
		}
		f.spare[0] = part
	case pattern:
		column := b.Column(f.test.Column)
		for i := range b.Rows {
			if bit := uint64(1) << (i & 63); selection[i>>6]&bit != 0 && (column.IsNull(i) || !f.match.Match(column.Bytes(i))) {
				selection[i>>6] &^= bit
			}
		}
	}
}
