package where

// What a condition implies about the primary key.

import (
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
	parts, tuples := c.conjuncts(), 1
	allowed = slices.Clone(allowed)
	for i := range columns {
		for _, p := range parts {
			if p.isPredicate() && p.test.Column == columns[i].ID && (p.test.Op == rowset.Equal || p.test.Op == rowset.In) &&
				(allowed[i] == nil || len(p.test.Values) < len(allowed[i])) {
				allowed[i] = p.test.Values
			}
		}
		tuples = min(tuples*len(allowed[i]), limit+1)
	}
	if tuples > 0 && len(dst)+tuples*len(columns) <= limit {
		dst = slices.Grow(dst, tuples*len(columns))
		for n := range tuples {
			for _, values := range allowed {
				dst, n = append(dst, values[n%len(values)]), n/len(values)
			}
		}
		return dst, true
	}
	for _, p := range parts {
		all, ok := dst, p.kind == anyOf
		for i := 0; ok && i < len(p.parts); i++ {
			all, ok = p.parts[i].appendTuples(all, columns, allowed, limit)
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
