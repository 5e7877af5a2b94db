package where

// The values that a condition looks for.

import (
	"slices"

	"nyala/store/rowset"
	"nyala/store/schema"
)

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
	case c.kind == one && (c.test.Op == rowset.Equal || c.test.Op == rowset.In):
		for _, v := range c.test.Values {
			tests = append(tests, has(typeOf(c), v))
		}
	case c.kind == allOf || c.kind == anyOf:
		for _, p := range c.parts {
			if c.kind == anyOf || p.kind != one || typeOf(p).Kind != schema.Timestamp && typeOf(p).Kind != schema.Date {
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
