package where

// The identity of a bound condition, for those who remember its results.

import (
	"encoding/binary"
	"fmt"
	"math"
)

// AppendIdentity appends bytes that differ between conditions that may select different rows of one
// schema. They have the values that relative times stood for. They are not a stored format.
func (c *Condition) AppendIdentity(b []byte) []byte {
	if c == nil {
		return b
	}
	b = fmt.Appendf(b, "(%d %d %q %d", c.kind, c.test.Column, c.test.Op, len(c.test.Values))
	for _, v := range c.test.Values {
		for _, word := range [...]uint64{uint64(v.Int), uint64(v.High), math.Float64bits(v.Float), uint64(len(v.Bytes))} {
			b = binary.AppendUvarint(b, word)
		}
		b = append(b, v.Bytes...)
	}

	if c.match != nil {
		b = fmt.Appendf(b, " match %q", c.match)
	}
	if p := c.path; p != nil {
		b = fmt.Appendf(b, " path %d %#v %#v %d %t", p.IDs, p.steps, p.spread, p.size, p.each)
	}
	if c.json != nil {
		b = fmt.Appendf(b, " json %t", c.json.quoted)
		for _, reading := range c.json.readings {
			b = fmt.Appendf(b, " %d %q", reading.Kind, reading.Text)
		}
	}

	for _, part := range c.parts {
		b = part.AppendIdentity(b)
	}
	return append(b, ')')
}
