package batch

// Spilled columns, whose variable-length values are in a file.

import "slices"

// Spilled supplies the values of a column that does not keep them in memory. It is safe for
// concurrent use.
type Spilled interface {
	// Read returns a copy of the bytes of the rows [first, end). If it cannot, it returns nil, and the
	// rows read as empty. Whoever has spilled the column must then discard the result of the work.
	Read(first, end int) []byte
}

// IsSpilled reports whether the values are outside memory. s may be nil.
func (s *Sparse) IsSpilled() bool { return s != nil && s.Spilled != nil }

// WithSpilled returns a copy of a dense, variable-length column that reads its values from another place.
// The copy keeps the nulls and the offsets, so the sizes of its values need no I/O.
func (c *Column) WithSpilled(values Spilled) Column {
	sizes := Column{ID: c.ID, Type: c.Type, Rows: c.Rows, Offsets: slices.Clone(c.Offsets)}
	return Column{ID: c.ID, Type: c.Type, Rows: c.Rows, Nulls: c.Nulls, Valid: clonePadded(c.Valid),
		Sparse: &Sparse{Values: sizes, Spilled: values, length: int64(c.Offsets[c.Rows])}}
}

// Clone returns a copy of the column that does not keep its entry in memory.
func (c *Column) Clone() Column {
	if c.Sparse.Packed() || c.Sparse.IsSpilled() {
		c = c.Dense()
	}
	out := *c
	out.Valid = clonePadded(c.Valid)
	out.Values = clonePadded(c.Values)
	out.Kept = clonePadded(c.Kept)
	out.Offsets = slices.Clone(c.Offsets)
	if c.Sparse != nil {
		out.Sparse = &Sparse{Values: c.Sparse.Values.Clone(), words: c.Sparse.words}
	}
	return out
}

// clonePadded copies a buffer, with the tail that word-wise readers need.
func clonePadded(b []byte) []byte {
	if b == nil {
		return nil
	}
	return append(make([]byte, 0, len(b)+columnsTail), b...)
}

// readSpilled returns the buffers of a spilled column in dense form.
func (s *Sparse) readSpilled() (values []byte, offsets []int32) {
	values = s.Spilled.Read(0, s.Values.Rows)
	if values == nil {
		return clonePadded([]byte{}), make([]int32, s.Values.Rows+1)
	}
	return values, s.Values.Offsets
}
