package batch

// Builds columns row by row.

import (
	"encoding/binary"
	"math"
	"slices"

	"nyala/store/schema"
)

// ColumnBuilder builds one column, with exactly one Append call per row. A decoder that must
// retract a value, for a duplicate key or a bad record, calls Truncate.
type ColumnBuilder struct {
	ID      schema.ColumnID
	Type    schema.Type
	rows    int
	nulls   int
	omitted int    // the last so many nulls have no slot in values or offsets until spread adds it
	valid   []byte // nil until the first null; may lack the bytes of the last nulls
	spare   []byte // memory for valid
	values  []byte
	offsets []int32
	kept    []byte // nil until the first KeepLast; ends at the last mark
}

// Builder builds a batch row by row.
type Builder struct {
	Columns []ColumnBuilder
}

// NewBuilder returns a builder for the given columns, with capacity for rows rows.
func NewBuilder(columns []schema.Column, rows int) *Builder {
	b := &Builder{Columns: make([]ColumnBuilder, len(columns))}
	for i, c := range columns {
		k := &b.Columns[i]
		k.ID, k.Type = c.ID, c.Type
		w := c.Type.Width()
		switch {
		case c.Type.Layout() == schema.Bytes:
			k.offsets = append(make([]int32, 0, rows+2), 0)
			k.values = make([]byte, 0, rows*16+64)
		case c.Type.Layout() == schema.Bits:
			k.values = make([]byte, 0, rows/8+64)
		default:
			k.values = make([]byte, 0, rows*w+64)
		}
	}
	return b
}

// Rows returns the number of rows in the first column.
func (b *Builder) Rows() int {
	if len(b.Columns) == 0 {
		return 0
	}
	return b.Columns[0].rows
}

// Bytes returns the size of the rows in a View.
func (b *Builder) Bytes() int {
	n := 0
	for i := range b.Columns {
		c := &b.Columns[i]
		if c.valid != nil {
			n += (c.rows + 7) / 8
		}
		switch c.Type.Layout() {
		case schema.Bytes:
			n += len(c.values) + 4*(c.rows+1)
		case schema.Bits:
			n += (c.rows + 7) / 8
		default:
			n += c.rows * c.Type.Width()
		}
	}
	return n
}

// Capacity returns the memory that the builder holds, including spare capacity.
func (b *Builder) Capacity() int {
	n := 0
	for i := range b.Columns {
		c := &b.Columns[i]
		n += max(cap(c.valid), cap(c.spare)) + cap(c.values) + 4*cap(c.offsets)
	}
	return n
}

// Truncate truncates every column to n rows.
func (b *Builder) Truncate(n int) {
	for i := range b.Columns {
		b.Columns[i].Truncate(n)
	}
}

// Reset empties the builder and keeps its memory.
func (b *Builder) Reset() { b.Truncate(0) }

// View returns the batch built so far. It aliases the builder until the next change.
func (b *Builder) View() Batch {
	out := Batch{Rows: b.Rows(), Columns: make([]Column, len(b.Columns))}
	for i := range b.Columns {
		out.Columns[i] = b.Columns[i].View()
	}
	return out
}

// View returns the column built so far. It aliases the builder until the next change.
func (c *ColumnBuilder) View() Column {
	c.finish()
	return Column{ID: c.ID, Type: c.Type, Rows: c.rows, Nulls: c.nulls, Valid: c.valid, Values: c.values, Offsets: c.offsets, Kept: c.kept}
}

// finish brings the buffers into the layout of a Column.
func (c *ColumnBuilder) finish() {
	if c.omitted > 0 {
		c.valid = growBits(c.valid, c.rows)
		c.spread()
	}
}

// LastInt64 returns the last value of an 8-byte column.
func (c *ColumnBuilder) LastInt64() int64 {
	c.finish()
	return int64(binary.LittleEndian.Uint64(c.values[len(c.values)-8:]))
}

// LastIsNull reports whether the cell that was appended last is null.
func (c *ColumnBuilder) LastIsNull() bool {
	row := c.rows - 1
	return c.valid != nil && (row>>3 >= len(c.valid) || c.valid[row>>3]&(1<<(row&7)) == 0)
}

// LastInt32 returns the last value of a 4-byte column.
func (c *ColumnBuilder) LastInt32() int32 {
	c.finish()
	return int32(binary.LittleEndian.Uint32(c.values[len(c.values)-4:]))
}

// Rows returns the number of rows appended.
func (c *ColumnBuilder) Rows() int { return c.rows }

// Truncate truncates the column to n rows. It does nothing if there are no more than n.
func (c *ColumnBuilder) Truncate(n int) {
	if n >= c.rows {
		return
	}
	c.truncateKept(n)
	if c.valid != nil {
		removed := c.nulls
		c.valid = growBits(c.valid, c.rows)
		if n > 0 {
			removed = 0
			for i := n; i < c.rows; i++ {
				removed += int(^c.valid[i>>3] >> (i & 7) & 1)
			}
		}
		c.nulls -= removed
		c.omitted = max(c.omitted-removed, 0)
		c.valid = truncateBits(c.valid, n)
		if c.nulls == 0 {
			c.valid, c.spare = nil, c.valid
		}
	}
	slots := n - c.omitted
	switch c.Type.Layout() {
	case schema.Bytes:
		c.values, c.offsets = c.values[:c.offsets[slots]], c.offsets[:slots+1]
	case schema.Bits:
		c.values = truncateBits(growBits(c.values, n), n)
	default:
		c.values = c.values[:slots*c.Type.Width()]
	}
	c.rows = n
}

// truncateBits keeps n bits and zeroes the rest of the last byte, as appends expect.
func truncateBits(b []byte, n int) []byte {
	b = b[:(n+7)/8]
	if n&7 != 0 {
		b[n>>3] &= 1<<(n&7) - 1
	}
	return b
}

// growBits appends zeros until b has at least n bits.
func growBits(b []byte, n int) []byte {
	for 8*len(b) < n {
		b = append(b, 0)
	}
	return b
}

// next counts a non-null row.
func (c *ColumnBuilder) next() {
	if c.valid != nil {
		c.valid = growBits(c.valid, c.rows+1)
		c.valid[c.rows>>3] |= 1 << (c.rows & 7)
	}
	c.rows++
}

// AppendNull appends a null. It only counts, so that a wide table costs little for absent values.
func (c *ColumnBuilder) AppendNull() {
	if c.valid == nil {
		c.beginNulls()
	}
	c.nulls++
	c.omitted++
	c.rows++
}

// Pad appends nulls until the column has n rows.
func (c *ColumnBuilder) Pad(n int) {
	if more := n - c.rows; more > 0 {
		if c.valid == nil {
			c.beginNulls()
		}
		c.nulls += more
		c.omitted += more
		c.rows = n
	}
}

// beginNulls creates the bitmap of the rows so far.
func (c *ColumnBuilder) beginNulls() {
	c.valid = slices.Grow(c.spare[:0], c.rows/8+columnsTail)[:(c.rows+7)/8]
	for i := range c.valid {
		c.valid[i] = 0xff
	}
	c.valid = truncateBits(c.valid, c.rows)
}

// AppendBool appends to a bool column.
func (c *ColumnBuilder) AppendBool(v bool) {
	c.values = growBits(c.values, c.rows+1)
	if v {
		c.values[c.rows>>3] |= 1 << (c.rows & 7)
	}
	c.next()
}

// AppendInt appends to any integral column but bool; v must fit its width.
func (c *ColumnBuilder) AppendInt(v int64) {
	switch c.Type.Layout() {
	case schema.Fixed8:
		c.values = binary.LittleEndian.AppendUint64(c.values, uint64(v))
	case schema.Fixed4:
		c.values = binary.LittleEndian.AppendUint32(c.values, uint32(v))
	case schema.Fixed2:
		c.values = binary.LittleEndian.AppendUint16(c.values, uint16(v))
	case schema.Fixed1:
		c.values = append(c.values, byte(v))
	default:
		panic("batch: AppendInt on a column of type " + c.Type.String())
	}
	c.next()
}

// AppendInt64 is AppendInt for a column that is known to have 8-byte values.
func (c *ColumnBuilder) AppendInt64(v int64) {
	c.values = binary.LittleEndian.AppendUint64(c.values, uint64(v))
	c.next()
}

// AppendInt32 is AppendInt for a column that is known to have 4-byte values.
func (c *ColumnBuilder) AppendInt32(v int32) {
	c.values = binary.LittleEndian.AppendUint32(c.values, uint32(v))
	c.next()
}

// AppendFloat appends to a float32 or float64 column.
func (c *ColumnBuilder) AppendFloat(v float64) {
	if c.Type.Kind == schema.Float32 {
		c.values = binary.LittleEndian.AppendUint32(c.values, math.Float32bits(float32(v)))
	} else {
		c.values = binary.LittleEndian.AppendUint64(c.values, math.Float64bits(v))
	}
	c.next()
}

// AppendFixed16 appends to a column with the layout Fixed16.
func (c *ColumnBuilder) AppendFixed16(v [16]byte) {
	c.values = append(c.values, v[:]...)
	c.next()
}

// AppendFixed appends any number of values of a fixed width, in the layout of Column.Values. None is null.
func (c *ColumnBuilder) AppendFixed(values []byte) {
	c.values = append(c.values, values...)
	n := len(values) / c.Type.Width()
	if c.valid == nil {
		c.rows += n
		return
	}
	for range n {
		c.next()
	}
}

// AppendBytes appends a copy of v to a string, binary or JSON column.
func (c *ColumnBuilder) AppendBytes(v []byte) {
	c.values = append(c.values, v...)
	c.offsets = append(c.offsets, int32(len(c.values)))
	c.next()
}

// Grow reserves memory for n more bytes of values.
func (c *ColumnBuilder) Grow(n int) { c.values = slices.Grow(c.values, n) }

// Scratch lends the value buffer to a decoder that unescapes in place. Append to it and pass the
// result to AppendScratch, or discard it to leave the column unchanged.
func (c *ColumnBuilder) Scratch() []byte { return c.values }

// AppendScratch adds a row whose value is what was appended to Scratch.
func (c *ColumnBuilder) AppendScratch(grown []byte) {
	c.values = grown
	c.offsets = append(c.offsets, int32(len(c.values)))
	c.next()
}

// AppendValue appends a value of any type.
func (c *ColumnBuilder) AppendValue(v schema.Value) {
	switch {
	case v.Null:
		c.AppendNull()
	case c.Type.Kind == schema.Bool:
		c.AppendBool(v.Int != 0)
	case c.Type.Integral():
		c.AppendInt(v.Int)
	case c.Type.Layout() == schema.Bytes:
		c.AppendBytes(v.Bytes)
	case c.Type.IsDecimal128():
		c.AppendFixed16(v.Decimal128())
	case c.Type.Kind == schema.UUID:
		c.AppendFixed16([16]byte(v.Bytes))
	default:
		c.AppendFloat(v.Float)
	}
}

// AppendCell is AppendValue for a row of a column. It is faster if the types are equal.
func (c *ColumnBuilder) AppendCell(from *Column, row int) {
	switch w := c.Type.Width(); {
	case from.Type != c.Type, from.IsNull(row), c.Type.Kind == schema.Bool, from.Sparse.IsSpilled():
		c.AppendValue(from.Value(row))
	case from.Sparse != nil && w == 0:
		c.values = append(c.values, from.Sparse.Prefix...)
		c.AppendBytes(from.Sparse.Values.Bytes(int(from.Sparse.Index(uint32(row)))))
	case from.Sparse != nil:
		c.AppendCell(&from.Sparse.Values, int(from.Sparse.Index(uint32(row))))
	case w == 0:
		c.AppendBytes(from.Bytes(row))
	default:
		c.values = append(c.values, from.Values[row*w:][:w]...)
		c.next()
	}
}
