package rowset

// Gathers the rows of one column from many batches.

import (
	"fmt"
	"math/bits"
	"unsafe"

	"nyala/store/batch"
	"nyala/store/schema"
)

// Ref identifies a row in a list of batches.
type Ref = batch.Ref

// physical is a column's physical type in Parquet.
type physical uint8

const (
	physBool physical = iota
	physInt32
	physInt64
	physFloat
	physDouble
	physBytes
	physFixed16
	physDecimal128 // like physFixed16, but ordered as signed numbers
)

func physicalOf(t schema.Type) physical {
	switch t.Kind {
	case schema.Bool:
		return physBool
	case schema.Int8, schema.Int16, schema.Int32, schema.Date:
		return physInt32
	case schema.Int64, schema.Decimal, schema.Timestamp:
		if t.IsDecimal128() {
			return physDecimal128
		}
		return physInt64
	case schema.Float32:
		return physFloat
	case schema.Float64:
		return physDouble
	case schema.UUID:
		return physFixed16
	case schema.String, schema.Binary, schema.JSON, schema.List, schema.Map, schema.Struct:
	}
	return physBytes
}

var physWidths = [...]int{physBool: 0, physInt32: 4, physInt64: 8, physFloat: 4, physDouble: 8, physBytes: 0, physFixed16: 16,
	physDecimal128: 16}

// width returns the size of one value in bytes, or 0 for bool and bytes.
func (p physical) width() int { return physWidths[p] }

// slack is the number of readable bytes after a span's data. Word-sized loads and copies may run
// past the end.
const slack = 64

// span is an encoder's input: consecutive rows of one column, with the nulls removed from the
// values. It is valid until the next take.
type span struct {
	rows, nulls int
	valid       []byte   // one bit per row, padded with zeros; nil if there are no nulls
	data        []byte   // the values, followed by slack readable bytes
	off         []uint32 // for physBytes: values()+1 offsets, starting at 0

	// A leaf of a nested column has levels instead of valid, and nulls counts those without a value.
	rep, def []int32
	repeats  int // the number of levels that do not start a row
}

func (s *span) levels() int { return s.rows + s.repeats }
func (s *span) values() int { return s.levels() - s.nulls }

// longest returns the length of the longest bytes value.
func (s *span) longest() (n uint32) {
	for i := 1; i < len(s.off); i++ {
		n = max(n, s.off[i]-s.off[i-1])
	}
	return n
}

// piece is one batch's part of the column.
type piece struct {
	values unsafe.Pointer
	limit  int // size of values in bytes
	off    unsafe.Pointer
	valid  unsafe.Pointer // nil if there are no nulls
	sparse *batch.Sparse  // if not nil, values and off lack the nulls
	codes  unsafe.Pointer // if not nil, values and off are a dictionary
	prefix int            // so many bytes at the start of values precede each value

	spilled batch.Spilled // if not nil, it replaces values
}

// source gathers the rows of one column into its own memory, in the order of refs. It reads through
// unsafe pointers. All buffers and refs are validated up front, so that the loops need no bounds
// checks.
type source struct {
	batches []*batch.Batch
	refs    []Ref
	kind    physical
	layout  schema.Layout
	pieces  []piece
	nulls   bool // some piece has nulls
	sparse  bool // some piece is sparse

	columns   []*batch.Column // by batch; nil where all rows are null because the batch lacks it
	scattered scattered

	data    []byte
	off     []uint32
	valid   []byte
	present []Ref  // the values of a sparse or scattered span
	touched byte   // keeps the compiler from eliminating the loads of touch
	zeros   []byte // the bitmap of a piece without values
}

// checkRefs verifies that every ref identifies a row.
func checkRefs(batches []*batch.Batch, refs []Ref) error {
	for i, r := range refs {
		if int(r.Batch) >= len(batches) || int(r.Row) >= batches[r.Batch].Rows {
			return fmt.Errorf("rowset: ref %d: got batch %d row %d, want one of %d batches and a row of it",
				i, r.Batch, r.Row, len(batches))
		}
	}
	return nil
}

// reset implements columns. The refs must have been checked. A batch that predates the column reads
// as its default or null.
func (s *source) reset(c *schema.Column) error {
	s.kind, s.layout = physicalOf(c.Type), c.Type.Layout()
	s.nulls, s.sparse = false, false
	s.pieces, s.columns = s.pieces[:0], s.columns[:0]
	s.scattered.active = false
	for i, b := range s.batches {
		col := b.Find(max(int(c.ID)-1, 0), c.ID) // ids count from 1, until a column is dropped
		if col == nil && batch.MayOmit(c) {
			s.addNulls(b.Rows)
			continue
		}
		if col == nil {
			col = new(constantColumn(c, b.Rows))
		}
		col = widened(col, c)
		if err := checkColumn(c, col, b.Rows); err != nil {
			return fmt.Errorf("rowset: batch %d column %s: %w", i, c.Name, err)
		}
		p := pieceOf(col)
		s.nulls, s.sparse = s.nulls || p.valid != nil, s.sparse || p.sparse != nil
		s.pieces, s.columns = append(s.pieces, p), append(s.columns, col)
		s.touch(col.Stored())
	}
	s.scatter(c)
	return nil
}

// addNulls adds a piece without values. gatherValues must not get its rows.
func (s *source) addNulls(rows int) {
	s.zeros = grow(s.zeros, rows/8+1)
	s.columns = append(s.columns, nil)
	s.pieces = append(s.pieces, piece{valid: unsafe.Pointer(unsafe.SliceData(s.zeros))})
	s.nulls, s.sparse = true, true
}

// finish implements columns.
func (s *source) finish() error { return nil }

// cells implements columns.
func (s *source) cells(*node) (cell func(row int) []byte, same bool) {
	return func(row int) []byte {
		r := s.refs[row]
		p := &s.pieces[r.Batch]
		if p.valid != nil && *(*byte)(unsafe.Add(p.valid, r.Row>>3))>>(r.Row&7)&1 == 0 {
			return nil
		}
		if p.spilled != nil {
			return p.spilled.Read(int(r.Row), int(r.Row)+1)
		}
		if p.sparse != nil {
			r.Row = p.sparse.Index(r.Row)
		}
		if o := (*[2]int32)(unsafe.Add(p.off, uintptr(r.Row)*4)); o[0] != o[1] {
			return unsafe.Slice((*byte)(p.values), p.limit)[o[0]:o[1]]
		}
		return []byte{}
	}, true
}

// pieceOf returns a view of a validated column.
func pieceOf(c *batch.Column) piece {
	values, off := c.Stored().Values, c.Stored().Offsets
	p := piece{values: unsafe.Pointer(unsafe.SliceData(values)), limit: len(values), off: unsafe.Pointer(unsafe.SliceData(off)),
		sparse: c.Sparse}
	if s := c.Sparse; s.Packed() {
		p.sparse = nil
		p.codes = unsafe.Pointer(unsafe.SliceData(s.Codes))
		p.prefix = len(s.Prefix)
	} else if s.IsSpilled() {
		p.sparse = nil
		p.spilled = s.Spilled
	}
	if c.Valid != nil && c.Nulls > 0 {
		p.valid = unsafe.Pointer(unsafe.SliceData(c.Valid))
	}
	return p
}

const (
	cacheLine = 64
	// touchMax is the size of the largest column to prefetch. Larger batches have enough adjacent
	// rows for the hardware prefetcher.
	touchMax = 64 << 10
)

// touch prefetches a column of a small batch by reading one byte per cache line. A CPU overlaps a
// dozen such independent loads, whereas gathering scattered rows would stall on nearly every one.
func (s *source) touch(c *batch.Column) {
	if len(c.Values) > touchMax {
		return
	}
	for at := 0; at < len(c.Values); at += cacheLine {
		s.touched ^= c.Values[at]
	}
	for at := 0; at < len(c.Offsets); at += cacheLine / 4 {
		s.touched ^= byte(c.Offsets[at])
	}
}

// forget drops the references to the batches. An idle writer would otherwise pin megabytes of its
// last file's rows.
func (s *source) forget() {
	clear(s.pieces)
	clear(s.columns)
	s.batches = nil
	s.refs = nil
	s.scattered = scattered{}
}

func checkColumn(want *schema.Column, c *batch.Column, rows int) error {
	bitmap := (rows + 7) / 8
	switch l := c.Type.Layout(); {
	case c.Type != want.Type:
		return fmt.Errorf("got type %s, want %s", c.Type, want.Type)
	case c.Rows != rows:
		return fmt.Errorf("got %d rows, want %d", c.Rows, rows)
	case (c.Valid == nil && c.Nulls != 0) || (c.Valid != nil && len(c.Valid) < bitmap):
		return fmt.Errorf("got %d nulls and a bitmap of %d bytes, want %d", c.Nulls, len(c.Valid), bitmap)
	case c.Nulls > 0 && !want.Nullable:
		return fmt.Errorf("got %d nulls, want none", c.Nulls)
	case c.Sparse.Packed(): // only the parser creates one, and it has checked the buffers
	case c.Sparse.IsSpilled():
		return checkColumn(&schema.Column{Type: c.Sparse.Values.Type}, &c.Sparse.Values, rows)
	case c.Sparse != nil:
		return checkColumn(&schema.Column{Type: c.Sparse.Values.Type}, &c.Sparse.Values, rows-c.Nulls)
	case l == schema.Bytes && len(c.Offsets) < rows+1:
		return fmt.Errorf("got %d offsets, want %d", len(c.Offsets), rows+1)
	case l == schema.Bits && len(c.Values) < bitmap:
		return fmt.Errorf("got %d bytes of values, want %d", len(c.Values), bitmap)
	case len(c.Values) < rows*c.Type.Width():
		return fmt.Errorf("got %d bytes of values, want %d", len(c.Values), rows*c.Type.Width())
	}
	return nil
}

// constantColumn returns a column as it reads in rows that predate it: its first default, or null.
func constantColumn(c *schema.Column, rows int) batch.Column {
	v := schema.Null
	if initial := c.Initial(); initial != nil {
		v = *initial
	} else if !c.Nullable {
		v = schema.Value{Bytes: zeroFor(c.Type)}
	}
	b := batch.NewBuilder([]schema.Column{*c}, rows)
	for range rows {
		b.Columns[0].AppendValue(v)
	}
	return b.Columns[0].View()
}

// widened converts values to the type of c if they predate its widening.
func widened(values *batch.Column, c *schema.Column) *batch.Column {
	if values.Type == c.Type || !c.Had(values.Type) {
		return values
	}
	return values.As(c.Type)
}

// Fill returns a view of the given columns of a batch, in that order. Columns that the batch
// predates are filled with their default or null, and widened and sparse columns are converted.
func Fill(b *batch.Batch, columns []schema.Column) *batch.Batch {
	out := FillSparse(b, columns)
	for i := range out.Columns {
		out.Columns[i] = *out.Columns[i].Dense()
	}
	return out
}

// FillSparse is Fill, except that sparse columns may stay sparse.
func FillSparse(b *batch.Batch, columns []schema.Column) *batch.Batch {
	out := &batch.Batch{Rows: b.Rows, Columns: make([]batch.Column, len(columns))}
	for i := range columns {
		if c := b.Find(i, columns[i].ID); c != nil {
			out.Columns[i] = *c.As(columns[i].Type)
		} else if batch.MayOmit(&columns[i]) && b.Rows > 0 && b.Rows <= sharedNullsMax {
			out.Columns[i] = sharedNulls(&columns[i], b.Rows)
		} else {
			out.Columns[i] = constantColumn(&columns[i], b.Rows)
		}
	}
	return out
}

const sharedNullsMax = 128

// sharedZeros is never written.
var sharedZeros [2*sharedNullsMax + slack/8]uint64

// sharedNulls returns a few nulls without an allocation, because a small entry may omit hundreds of columns.
func sharedNulls(c *schema.Column, rows int) batch.Column {
	zeros := func(n int) []byte { return batch.BytesOf(sharedZeros[:])[:n:n] }
	out := batch.Column{ID: c.ID, Type: c.Type, Rows: rows, Nulls: rows, Valid: zeros((rows + 7) / 8), Values: zeros(rows * c.Type.Width())}
	if c.Type.Layout() == schema.Bytes {
		out.Offsets = view[int32](zeros(4 * (rows + 1)))
	} else if c.Type.Layout() == schema.Bits {
		out.Values = out.Valid
	}
	return out
}

func zeroFor(t schema.Type) []byte {
	if t.Kind == schema.UUID {
		return make([]byte, 16)
	}
	return nil
}

func grow[T any](s []T, n int) []T {
	if cap(s) < n {
		return make([]T, n, n+n/4)
	}
	return s[:n]
}

// view reinterprets bytes as values.
func view[T uint16 | int32 | uint32 | int64 | uint64 | float32 | float64 | [2]uint64](b []byte) []T {
	var zero T
	return unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(b))), len(b)/int(unsafe.Sizeof(zero)))
}

// load8 reads up to 8 of a value's l bytes as a zero-padded big-endian word. 8 bytes must be
// readable.
func load8(p unsafe.Pointer, l int) uint64 {
	v := bits.ReverseBytes64(*(*uint64)(p))
	if l < 8 {
		v &= ^(^uint64(0) >> (8 * l))
	}
	return v
}
