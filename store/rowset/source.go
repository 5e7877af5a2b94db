package rowset

// Gathers the rows of one column from many batches.

import (
	"encoding/binary"
	"fmt"
	"iter"
	"math/bits"
	"unsafe"

	"nyala/offsets/assert"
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
	s.kind, s.layout, s.nulls, s.sparse = physicalOf(c.Type), c.Type.Layout(), false, false
	s.pieces, s.columns, s.scattered.active = s.pieces[:0], s.columns[:0], false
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
	s.zeros, s.columns = grow(s.zeros, rows/8+1), append(s.columns, nil)
	s.pieces, s.nulls, s.sparse = append(s.pieces, piece{valid: unsafe.Pointer(unsafe.SliceData(s.zeros))}), true, true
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
		p.sparse, p.codes, p.prefix = nil, unsafe.Pointer(unsafe.SliceData(s.Codes)), len(s.Prefix)
	} else if s.IsSpilled() {
		p.sparse, p.spilled = nil, s.Spilled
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
	s.batches, s.refs, s.scattered = nil, nil, scattered{}
}

func checkColumn(want *schema.Column, c *batch.Column, rows int) error {
	bitmap := (rows + 7) / 8
	switch l := c.Type.Layout(); {
	case c.Type != want.Type:
		return fmt.Errorf("got type %s, want %s", c.Type, want.Type)
	case c.Rows != rows:
		return fmt.Errorf("got %d rows, want %d", c.Rows, rows)
	case c.Valid == nil && c.Nulls != 0 || c.Valid != nil && len(c.Valid) < bitmap:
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

// take implements columns.
func (s *source) take(at, n, limit int) span {
	if s.scattered.active {
		return s.takeScattered(at, n, limit)
	}
	refs := s.refs[at : at+n]
	sp := span{rows: n}
	if s.nulls {
		s.gatherValid(refs, &sp)
	}
	if s.sparse {
		s.gatherSparse(refs, &sp, limit)
	} else {
		s.gatherValues(refs, &sp, limit)
	}
	return sp
}

// gatherSparse is gatherValues for a column with sparse pieces. It gives the same span.
func (s *source) gatherSparse(refs []Ref, sp *span, limit int) {
	s.present = s.present[:0]
	for row := range ones(s.valid) {
		r := refs[row]
		if sparse := s.pieces[r.Batch].sparse; sparse != nil {
			r.Row = sparse.Index(r.Row)
		}
		s.present = append(s.present, r)
	}
	s.gatherPresent(sp, limit)
}

// gatherPresent gathers the values of s.present, whose rows are those of s.valid.
func (s *source) gatherPresent(sp *span, limit int) {
	values := span{rows: len(s.present)}
	s.gatherValues(s.present, &values, limit)
	sp.data, sp.off = values.data, values.off
	if s.layout != schema.Bytes || len(sp.data) < limit {
		return
	}
	for row := range ones(s.valid) { // the span ends with the value that reached the limit
		values.rows--
		if values.rows == 0 {
			s.truncate(sp, row+1)
			return
		}
	}
}

// ones iterates over the positions of the set bits of a bitmap.
func ones(bitmap []byte) iter.Seq[int] {
	return func(yield func(int) bool) {
		for at := 0; at < len(bitmap); at += 8 {
			var word [8]byte
			copy(word[:], bitmap[at:])
			for w := binary.LittleEndian.Uint64(word[:]); w != 0; w &= w - 1 {
				if !yield(8*at + bits.TrailingZeros64(w)) {
					return
				}
			}
		}
	}
}

// gatherValues gathers the values of refs that are not null.
func (s *source) gatherValues(refs []Ref, sp *span, limit int) {
	s.data = grow(s.data, len(refs)*max(s.kind.width(), 1)+slack)
	switch s.layout {
	case schema.Bits:
		s.gatherBits(refs, sp)
	case schema.Fixed1:
		gatherWide[int8](s, refs, sp)
	case schema.Fixed2:
		gatherWide[int16](s, refs, sp)
	case schema.Fixed4:
		gatherFixed[uint32](s, refs, sp)
	case schema.Fixed8:
		gatherFixed[uint64](s, refs, sp)
	case schema.Fixed16:
		gatherFixed[[2]uint64](s, refs, sp)
	case schema.Bytes:
		s.gatherBytes(refs, sp, limit)
	}
}

func (s *source) gatherValid(refs []Ref, sp *span) {
	s.valid = grow(s.valid, (len(refs)+7)/8)
	n, pieces := 0, s.pieces
	for at := 0; at < len(refs); at += 8 {
		var b byte
		for i, r := range refs[at:min(at+8, len(refs))] {
			v := byte(1)
			if p := pieces[r.Batch].valid; p != nil {
				v = *(*byte)(unsafe.Add(p, r.Row>>3)) >> (r.Row & 7) & 1
			}
			b |= v << (i & 7)
		}
		s.valid[at>>3] = b
		n += bits.OnesCount8(b)
	}
	sp.nulls = len(refs) - n
	if sp.nulls > 0 {
		sp.valid = s.valid
	}
}

// bit is bit i of a bitmap.
func bit(b []byte, i int) byte { return b[i>>3] >> (i & 7) & 1 }

func (s *source) gatherBits(refs []Ref, sp *span) {
	d := s.data
	clear(d[:len(refs)/8+1])
	j := 0
	for i, r := range refs {
		if sp.valid != nil && bit(sp.valid, i) == 0 {
			continue
		}
		v := *(*byte)(unsafe.Add(s.pieces[r.Batch].values, r.Row>>3)) >> (r.Row & 7) & 1
		d[j>>3] |= v << (j & 7)
		j++
	}
	sp.data = d[:(j+7)/8]
}

func gatherFixed[T uint32 | uint64 | [2]uint64](s *source, refs []Ref, sp *span) {
	var zero T
	size := unsafe.Sizeof(zero)
	dst := unsafe.Slice((*T)(unsafe.Pointer(unsafe.SliceData(s.data))), len(refs)+1)
	if sp.valid == nil {
		for i, r := range refs {
			dst[i] = *(*T)(unsafe.Add(s.pieces[r.Batch].values, uintptr(r.Row)*size))
		}
	} else {
		j := 0
		for i, r := range refs {
			dst[j] = *(*T)(unsafe.Add(s.pieces[r.Batch].values, uintptr(r.Row)*size))
			j += int(bit(sp.valid, i))
		}
	}
	sp.data = s.data[:sp.values()*int(size)]
}

// gatherWide widens to int32, the smallest integer that Parquet has.
func gatherWide[T int8 | int16](s *source, refs []Ref, sp *span) {
	var zero T
	size := unsafe.Sizeof(zero)
	dst := unsafe.Slice((*int32)(unsafe.Pointer(unsafe.SliceData(s.data))), len(refs)+1)
	j := 0
	for i, r := range refs {
		dst[j] = int32(*(*T)(unsafe.Add(s.pieces[r.Batch].values, uintptr(r.Row)*size)))
		if sp.valid == nil {
			j++
		} else {
			j += int(bit(sp.valid, i))
		}
	}
	sp.data = s.data[:sp.values()*4]
}

func (s *source) gatherBytes(refs []Ref, sp *span, limit int) {
	s.off = grow(s.off, sp.values()+1)
	d, pos, j := s.data[:cap(s.data)], 0, 0
	s.off[0] = 0
	for i, r := range refs {
		if pos >= limit {
			s.truncate(sp, i)
			break
		}
		if sp.valid != nil && bit(sp.valid, i) == 0 {
			continue
		}
		p := &s.pieces[r.Batch]
		if p.codes != nil {
			r.Row = uint32(*(*byte)(unsafe.Add(p.codes, r.Row)))
		}
		o := (*[2]int32)(unsafe.Add(p.off, uintptr(r.Row)*4))
		from, l := uint(o[0]), int(o[1]-o[0])
		if uint(pos+p.prefix+l+slack) > uint(len(d)) {
			assert.That(l >= 0, "rowset: a batch has decreasing offsets")
			d = append(make([]byte, 0, 2*(pos+p.prefix+l+slack)+1<<16), d[:pos]...)
			d = d[:cap(d)]
		}
		if p.prefix > 0 {
			pos += copy(d[pos:], unsafe.Slice((*byte)(p.values), p.prefix))
		}
		if uint(l) <= 16 && from+16 <= uint(p.limit) {
			*(*[2]uint64)(unsafe.Pointer(&d[pos])) = *(*[2]uint64)(unsafe.Add(p.values, from))
		} else if uint(l) <= slack && from+slack <= uint(p.limit) { // copy full words, which may pass the value's end but not the buffer's
			src := unsafe.Add(p.values, from)
			for x := 0; x < l; x += 16 {
				*(*[2]uint64)(unsafe.Pointer(&d[pos+x])) = *(*[2]uint64)(unsafe.Add(src, x))
			}
		} else if p.spilled != nil { // its limit is 0
			copy(d[pos:pos+l], p.spilled.Read(int(r.Row), int(r.Row)+1))
		} else {
			copy(d[pos:pos+l], unsafe.Slice((*byte)(p.values), p.limit)[from:from+uint(l)])
		}
		pos += l
		j++
		s.off[j] = uint32(pos)
	}
	s.data = d
	sp.data, sp.off = d[:pos], s.off[:j+1]
}

// truncate truncates a span to its first n rows.
func (s *source) truncate(sp *span, n int) {
	sp.rows = n
	if sp.valid == nil {
		return
	}
	sp.valid = sp.valid[:(n+7)/8]
	if n&7 != 0 {
		sp.valid[n>>3] &= 1<<(n&7) - 1
	}
	set := 0
	for _, b := range sp.valid {
		set += bits.OnesCount8(b)
	}
	sp.nulls = n - set
	if sp.nulls == 0 {
		sp.valid = nil
	}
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
