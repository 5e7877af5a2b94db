package batch

// Column and Batch: typed views of buffers.

import (
	"slices"
	"unsafe"

	"nyala/store/schema"
)

// Column is one column of a batch. It never owns its buffers, but aliases an entry, a Builder or a
// page.
type Column struct {
	ID      schema.ColumnID
	Type    schema.Type
	Rows    int
	Nulls   int     // number of nulls
	Valid   []byte  // validity bitmap; nil if there are no nulls
	Values  []byte  // fixed-width values, bits, or the bytes that Offsets indexes
	Offsets []int32 // Rows+1 offsets for variable-length types, otherwise nil
	Kept    []byte  // bitmap of cells that keep the stored value (IsKept); may be short; only in writes
	Sparse  *Sparse // if not nil, it replaces Values and Offsets
	Coded   *Coded  // likewise
}

// Batch is a set of rows, all columns of the same length.
type Batch struct {
	Rows    int
	Columns []Column
}

// Column returns the column with this id, or nil.
func (b *Batch) Column(id schema.ColumnID) *Column {
	for i := range b.Columns {
		if b.Columns[i].ID == id {
			return &b.Columns[i]
		}
	}
	return nil
}

// number is what a fixed-width buffer can be viewed as.
type number interface {
	~int8 | ~int16 | ~int32 | ~int64 | ~uint8 | ~uint16 | ~uint32 | ~uint64 | ~float32 | ~float64 | [16]byte | [2]uint64
}

// View reinterprets b as a slice of n values. b must be aligned for T, as all buffers of a batch
// are.
func View[T number](b []byte, n int) []T {
	if n == 0 {
		return nil
	}
	_ = b[n*int(unsafe.Sizeof(*new(T)))-1]
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(b))), n)
}

// BytesOf reinterprets a slice of values as bytes.
func BytesOf[T number](s []T) []byte {
	return unsafe.Slice((*byte)(unsafe.Pointer(unsafe.SliceData(s))), len(s)*int(unsafe.Sizeof(*new(T))))
}

// Int8s and the like view a fixed-width column.
func (c *Column) Int8s() []int8       { return View[int8](c.Values, c.Rows) }
func (c *Column) Int16s() []int16     { return View[int16](c.Values, c.Rows) }
func (c *Column) Int32s() []int32     { return View[int32](c.Values, c.Rows) }
func (c *Column) Int64s() []int64     { return View[int64](c.Values, c.Rows) }
func (c *Column) Float32s() []float32 { return View[float32](c.Values, c.Rows) }
func (c *Column) Float64s() []float64 { return View[float64](c.Values, c.Rows) }

// IsNull reports whether row i is null.
func (c *Column) IsNull(i int) bool {
	return c.Valid != nil && c.Valid[i>>3]&(1<<(i&7)) == 0
}

// Bit returns row i of a bool column.
func (c *Column) Bit(i int) bool { return c.Values[i>>3]&(1<<(i&7)) != 0 }

// Bytes returns row i of a variable-length column. The result aliases the batch.
func (c *Column) Bytes(i int) []byte { return c.Values[c.Offsets[i]:c.Offsets[i+1]:c.Offsets[i+1]] }

// Int returns row i of an integral column as an int64.
func (c *Column) Int(i int) int64 {
	switch c.Type.Layout() {
	case schema.Bits:
		if c.Bit(i) {
			return 1
		}
		return 0
	case schema.Fixed1:
		return int64(c.Int8s()[i])
	case schema.Fixed2:
		return int64(c.Int16s()[i])
	case schema.Fixed4:
		return int64(c.Int32s()[i])
	}
	return c.Int64s()[i]
}

// Value returns row i of any type of column, and is slow. Bytes may alias the batch.
func (c *Column) Value(i int) schema.Value {
	if c.IsNull(i) {
		return schema.Null
	}
	if s := c.Sparse; s != nil && s.Prefix != nil {
		return schema.Value{Bytes: slices.Concat(s.Prefix, s.Values.Bytes(i))}
	} else if s.IsSpilled() {
		return schema.Value{Bytes: s.Spilled.Read(i, i+1)}
	} else if s != nil {
		return s.Values.Value(int(s.Index(uint32(i))))
	}
	switch c.Type.Kind {
	case schema.Float32:
		return schema.Value{Float: float64(c.Float32s()[i])}
	case schema.Float64:
		return schema.Value{Float: c.Float64s()[i]}
	case schema.Decimal:
		if c.Type.IsDecimal128() {
			return schema.DecimalOfBytes(c.Values[i*16 : i*16+16])
		}
	case schema.UUID:
		return schema.Value{Bytes: c.Values[i*16 : i*16+16 : i*16+16]}
	case schema.String, schema.Binary, schema.JSON, schema.List, schema.Map, schema.Struct:
		return schema.Value{Bytes: c.Bytes(i)}
	case schema.Bool, schema.Int8, schema.Int16, schema.Int32, schema.Int64, schema.Date, schema.Timestamp:
	}
	return schema.Value{Int: c.Int(i)}
}

// Size returns the bytes of the column's bitmap, values and offsets.
func (c *Column) Size() int { return len(c.Valid) + len(c.Stored().Values) + 4*len(c.Stored().Offsets) }

// columnBytes estimates the overhead of a column.
const columnBytes = 192

// MemoryBytes estimates the memory of the batch in dense form, including its buffers.
func (b *Batch) MemoryBytes() (n int64) {
	for i := range b.Columns {
		c := &b.Columns[i]
		n += int64(columnBytes + c.Size())
		if c.Sparse.Packed() || c.Sparse.IsSpilled() {
			n += c.Sparse.length + int64(4*c.Rows)
		} else if c.Sparse != nil {
			n += int64(c.Nulls * max(c.Type.Width(), 4))
		}
	}
	return n
}

// RowBytes returns the in-memory size of a row, excluding bitmaps.
func (b *Batch) RowBytes(row int) (n int64) {
	for i := range b.Columns {
		c := &b.Columns[i]
		if c.Offsets != nil {
			n += int64(c.Offsets[row+1]-c.Offsets[row]) + 4
		} else {
			n += int64(c.Type.Width())
		}
	}
	return n
}

// StoredRowBytes returns RowBytes for each row of a batch that may have sparse columns, but no packed ones.
// Their nulls take neither space nor time.
func (b *Batch) StoredRowBytes() []int32 {
	sizes := make([]int32, b.Rows)
	for i := range b.Columns {
		c := &b.Columns[i]
		offsets := c.Stored().Offsets
		width := int32(c.Type.Width())
		size := func(at int) int32 {
			if offsets == nil {
				return width
			}
			return offsets[at+1] - offsets[at] + 4
		}
		if c.Sparse == nil {
			for row := range sizes {
				sizes[row] += size(row)
			}
			continue
		}
		for row := range c.NotNull() {
			sizes[row] += size(int(c.Sparse.Index(uint32(row))))
		}
	}
	return sizes
}

// Head returns the first n rows. The result aliases the batch.
func (b *Batch) Head(n int) *Batch {
	out := &Batch{Rows: n, Columns: make([]Column, len(b.Columns))}
	for i, c := range b.Columns {
		if c.Valid != nil {
			c.Nulls = 0
			for r := range n {
				if c.IsNull(r) {
					c.Nulls++
				}
			}
			if c.Nulls == 0 {
				c.Valid = nil
			}
		}
		switch w := c.Type.Width(); {
		case c.Offsets != nil:
			c.Offsets = c.Offsets[:n+1]
		case w > 0:
			c.Values = c.Values[:n*w]
		}
		c.Rows = n
		out.Columns[i] = c
	}
	return out
}
