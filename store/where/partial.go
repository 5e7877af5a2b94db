package where

// Conditions over rows of which only some columns are known.

import "nyala/store/schema"

// MayFit returns false only if the row cannot match, whatever its unknown columns contain. row is
// as for Fits, but only the columns for which known returns true are read.
func (c *Condition) MayFit(s *schema.Schema, row []schema.Value, known func(column int) bool) bool {
	return c.mayBe(true, s, row, known)
}

// mayBe reports whether the condition may evaluate to result.
func (c *Condition) mayBe(result bool, s *schema.Schema, row []schema.Value, known func(column int) bool) bool {
	switch c.kind {
	case except:
		return c.parts[0].mayBe(!result, s, row, known)
	case allOf, anyOf:
		needsAll := (c.kind == allOf) == result
		for _, p := range c.parts {
			if p.mayBe(result, s, row, known) != needsAll {
				return !needsAll
			}
		}
		return needsAll
	}
	return !known(s.PositionOf(c.test.Column)) || c.Fits(s, row) == result
}
