package batch

// Matches and converts the columns of different schema versions.

import "nyala/store/schema"

// Find returns the column with an id, or nil. It is at the given position, unless a
// column was dropped between the schema versions of the caller and of b, or b omits columns.
func (b *Batch) Find(position int, id schema.ColumnID) *Column {
	if position < len(b.Columns) && b.Columns[position].ID == id {
		return &b.Columns[position]
	}
	return b.Column(id)
}

// As converts the column to its type in another schema version. It returns a copy if the column was
// widened in between, and otherwise c itself. Fits reports whether narrowing preserves the values.
func (c *Column) As(t schema.Type) *Column {
	if c.Type == t || c.Type.Widest() != t.Widest() {
		return c
	}

	// Only the values are replaced. The copy shares the bitmaps, which do not depend on the type.
	c = c.Dense()
	out := *c
	out.Type = t
	switch t.Kind {
	case schema.Int64:
		out.Values = integers[int64](c)
	case schema.Int32:
		out.Values = integers[int32](c)
	case schema.Int16:
		out.Values = integers[int16](c)
	case schema.Int8:
		out.Values = integers[int8](c)
	case schema.Decimal:
		// Widening keeps the scale, so decimals of the same width have the same bytes.
		if t.Width() != c.Type.Width() {
			resized := &NewBuilder([]schema.Column{{Type: t, Nullable: true}}, c.Rows).Columns[0]
			for i := range c.Rows {
				resized.AppendValue(c.Value(i))
			}
			out.Values = resized.View().Values
		}
	case schema.Float64:
		out.Values = converted[float64](c.Float32s())
	case schema.Float32:
		out.Values = converted[float32](c.Float64s())
	case schema.Bool, schema.String, schema.Binary, schema.UUID, schema.Date, schema.Timestamp, schema.JSON, schema.List,
		schema.Map, schema.Struct:
	}
	return &out
}

// Fits reports whether As preserves every value.
func (c *Column) Fits(t schema.Type) bool {
	if t.Holds(c.Type) || !c.Type.Holds(t) {
		return true
	}
	other := c.As(t)
	for i := range c.Rows {
		v := c.Value(i)
		if !v.Null && (schema.Compare(c.Type, v, other.Value(i)) != 0 || (t.Kind == schema.Decimal && !t.FitsDecimal(v))) {
			return false
		}
	}
	return true
}

type integer interface{ int8 | int16 | int32 | int64 }

func integers[To integer](c *Column) []byte {
	//nyala:allow kinds the kind is an integer
	switch c.Type.Kind {
	case schema.Int8:
		return converted[To](c.Int8s())
	case schema.Int16:
		return converted[To](c.Int16s())
	case schema.Int32:
		return converted[To](c.Int32s())
	}
	return converted[To](c.Int64s())
}

func converted[To, From integer | float32 | float64](values []From) []byte {
	out := make([]To, 0, len(values))
	for _, v := range values {
		out = append(out, To(v))
	}
	return BytesOf(out)
}
