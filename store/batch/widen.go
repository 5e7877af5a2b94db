package batch

// Converts between 4-byte and 8-byte columns.

import "nyala/store/schema"

// As converts the column to its type in another schema version. It returns a copy if the column was
// widened in between, and otherwise c itself. Fits reports whether narrowing preserves the values.
func (c *Column) As(t schema.Type) *Column {
	if c.Type == t || c.Type.Wide() != t.Wide() {
		return c
	}
	out := *c
	switch out.Type = t; t.Kind {
	case schema.Int64:
		out.Values = converted[int64](c.Int32s())
	case schema.Int32:
		out.Values = converted[int32](c.Int64s())
	case schema.Float64:
		out.Values = converted[float64](c.Float32s())
	case schema.Float32:
		out.Values = converted[float32](c.Float64s())
	}
	return &out
}

// Fits reports whether As preserves every value.
func (c *Column) Fits(t schema.Type) bool {
	other := c.As(t)
	if other == c {
		return true
	}
	for i := range c.Rows {
		if !c.IsNull(i) && schema.Compare(t.Wide(), c.Value(i), other.Value(i)) != 0 {
			return false
		}
	}
	return true
}

func converted[To, From int32 | int64 | float32 | float64](values []From) []byte {
	out := make([]To, 0, len(values))
	for _, v := range values {
		out = append(out, To(v))
	}
	return BytesOf(out)
}
