package batch

// Sparse columns, whose nulls take no space except in the bitmap.

import (
	"math/bits"
	"slices"
	"sync/atomic"
	"weak"

	"nyala/offsets/assert"
	"nyala/store/schema"
)

// Sparse holds the values of a column that does not store each row in full: one that is mostly null,
// packed text (packed.go), or values in a file (spilled.go). Only Builder.SparseView, ParseSparse and
// WithSpilled return such columns. Their Values and Offsets are nil, so code that needs them calls
// Column.Dense.
type Sparse struct {
	Values Column       // the values that are not null in row order, a dictionary, or what follows Prefix in each row
	Codes  []byte       // with a dictionary: each row's position in Values
	Prefix []byte       // precedes every value of Values
	words  []rankedWord // the bitmap; nil if the column is packed or spilled
	length int64        // if packed or spilled: an upper bound of the values' bytes in dense form

	Spilled Spilled // if not nil, it has the bytes of Values, which has an offset for each row

	unpacked atomic.Pointer[weak.Pointer[unpacked]] // the last result of unpack
}

// rankedWord is 64 bits of a validity bitmap.
type rankedWord struct {
	bits   uint64
	before int // set bits in the earlier words
}

// newSparse indexes the bitmap of c, in the memory of s unless that is nil. The caller fills in the
// buffers of Values.
func newSparse(c *Column, s *Sparse) *Sparse {
	if s == nil {
		s = &Sparse{}
	}
	n := (c.Rows + 63) / 64
	s.Values = Column{ID: c.ID, Type: c.Type}
	s.words = slices.Grow(s.words[:0], n)[:n]
	for i := range s.words {
		w := wordAt(c.Valid, 8*i)
		if left := c.Rows - 64*i; left < 64 {
			w &= 1<<left - 1
		}
		s.words[i] = rankedWord{bits: w, before: s.Values.Rows}
		s.Values.Rows += bits.OnesCount64(w)
	}
	return s
}

// Index returns the position in Values of a row that is not null.
func (s *Sparse) Index(row uint32) uint32 {
	if s.Codes != nil {
		return uint32(s.Codes[row])
	} else if s.words == nil {
		return row
	}
	w := &s.words[row>>6]
	return uint32(w.before + bits.OnesCount64(w.bits&(1<<(row&63)-1)))
}

// sparseBytes is the memory of a Sparse without its words.
const sparseBytes = 240

// packingMax bounds how much more text a MemRowSet holds than it is charged for, and with that the
// size of its file and the time of its flush.
const packingMax = 8

// Overhead returns the memory to charge for s in addition to the column's buffers. s may be nil.
func (s *Sparse) Overhead() int64 {
	if s == nil {
		return 0
	}
	if s.IsSpilled() {
		return sparseBytes
	}
	return int64(sparseBytes+16*len(s.words)) + max(s.length/packingMax-int64(len(s.Values.Values)), 0)
}

// Forget drops the references of columns to their buffers. Blocks.Batch can reuse the rest.
func Forget(columns []Column) {
	for i := range columns {
		columns[i] = (Column{Sparse: columns[i].Sparse})
		if columns[i].Sparse != nil {
			columns[i].Sparse.Values = Column{}
		}
	}
}

// Stored returns the column that has c's buffers of values: that of Sparse, or c itself.
func (c *Column) Stored() *Column {
	if c.Sparse != nil {
		return &c.Sparse.Values
	}
	return c
}

// Dense returns a copy of a sparse column with a slot for each row, and any other column as it is.
func (c *Column) Dense() *Column {
	if c.Sparse == nil {
		return c
	}
	in := &c.Sparse.Values
	out := *c
	out.Sparse = nil
	if c.Sparse.IsSpilled() {
		out.Values, out.Offsets = c.Sparse.readSpilled()
		return &out
	}
	if c.Sparse.Packed() {
		u := c.unpack()
		out.Values, out.Offsets = u.values, u.offsets
		return &out
	}
	b := ColumnBuilder{Type: c.Type, rows: c.Rows, omitted: c.Rows - in.Rows, valid: c.Valid, values: in.Values}
	if in.Offsets != nil {
		b.offsets = append(make([]int32, 0, c.Rows+1), in.Offsets...)
	} else {
		b.values = append(make([]byte, 0, c.Rows*c.Type.Width()+columnsTail), in.Values...)
	}
	b.spread()
	out.Values, out.Offsets = b.values, b.offsets
	return &out
}

// SparseView is View, except that the columns that are mostly null are sparse.
func (b *Builder) SparseView() Batch {
	out := Batch{Rows: b.Rows(), Columns: make([]Column, len(b.Columns))}
	for i := range b.Columns {
		c := &b.Columns[i]
		o := &out.Columns[i]
		if !c.isCheaperSparse() {
			*o = c.View()
			continue
		}
		c.valid = growBits(c.valid, c.rows)
		*o = Column{ID: c.ID, Type: c.Type, Rows: c.rows, Nulls: c.nulls, Valid: c.valid, Kept: c.kept}
		o.Sparse = newSparse(o, nil)
		o.Sparse.Values.Values, o.Sparse.Values.Offsets = c.values, c.offsets
	}
	return out
}

// sparseNullsMin is the number of nulls whose slots outweigh a Sparse.
const sparseNullsMin = 32

// isCheaperSparse reports whether the column is cheaper in sparse form. With invariants it need not
// be, so that tests with few rows meet sparse columns too.
func (c *ColumnBuilder) isCheaperSparse() bool {
	if c.omitted != c.nulls || c.Type.Kind == schema.Bool {
		return false
	}
	return (c.nulls >= sparseNullsMin && 4*c.nulls >= 3*c.rows) || (assert.Invariants && 2*c.nulls > c.rows)
}

// spread gives the omitted nulls their slots. It works backwards from the last row, so the time
// depends only on the rows since the previous call.
func (c *ColumnBuilder) spread() {
	switch c.Type.Layout() {
	case schema.Bytes:
		c.offsets = slices.Grow(c.offsets, c.omitted)[:c.rows+1]
		for row, omitted := c.rows-1, c.omitted; omitted > 0; row-- {
			c.offsets[row+1] = c.offsets[row+1-omitted]
			omitted -= int(^c.valid[row>>3] >> (row & 7) & 1)
		}
	case schema.Bits:
		c.values = growBits(c.values, c.rows)
	case schema.Fixed1:
		spreadFixed[uint8](c)
	case schema.Fixed2:
		spreadFixed[uint16](c)
	case schema.Fixed4:
		spreadFixed[uint32](c)
	case schema.Fixed8:
		spreadFixed[uint64](c)
	default:
		spreadFixed[[16]byte](c)
	}
	c.omitted = 0
}

func spreadFixed[T number](c *ColumnBuilder) {
	width := c.Type.Width()
	c.values = slices.Grow(c.values, max(c.omitted*width, 8))[:c.rows*width] // Go aligns no smaller allocation
	values := View[T](c.values, c.rows)
	for row, omitted := c.rows-1, c.omitted; omitted > 0; row-- {
		var v T
		if c.valid[row>>3]&(1<<(row&7)) != 0 {
			v = values[row-omitted]
		} else {
			omitted--
		}
		values[row] = v
	}
}

// sparseCell is a value of an entry that is being built.
type sparseCell struct {
	place uint32 // its row in the entry
	from  Ref    // its position in the stored column of a batch
}

// sparseGathering is the scratch memory of gatherSparse.
type sparseGathering struct {
	cells   []sparseCell
	order   []Ref
	columns []ColumnBuilder // by column of the entry
}

// hasSparse reports whether column i is sparse in any batch with a selected row.
func (w *Write) hasSparse(i int) bool {
	return slices.ContainsFunc(w.gathering.runs, func(r run) bool { return w.Batches[r.batch].Columns[i].Sparse != nil })
}

// gatherSparse returns column i of the entry, which is sparse unless it has no nulls.
func (w *Write) gatherSparse(i int) *Column {
	scratch := &w.gathering.sparse
	first := &w.Batches[0].Columns[i]
	scratch.cells = scratch.cells[:0]
	for _, run := range w.gathering.runs {
		scratch.cells = w.appendCells(scratch.cells, run, &w.Batches[run.batch].Columns[i])
	}

	// Each column has a builder of its own, because all are built before any is copied to the
	// entry.
	for len(scratch.columns) <= i {
		scratch.columns = append(scratch.columns, ColumnBuilder{})
	}
	builder := &scratch.columns[i]
	*builder = ColumnBuilder{ID: first.ID, Type: first.Type, values: builder.values[:0], offsets: builder.offsets[:0],
		spare: growBits(builder.spare[:0], len(w.Refs))}

	// The cells are in the order of the refs, but values are stored in row order. The bitmap gives
	// each cell its rank, which saves a sort.
	out := &Column{ID: builder.ID, Type: builder.Type, Rows: len(w.Refs), Nulls: len(w.Refs) - len(scratch.cells), Valid: builder.spare}
	for _, cell := range scratch.cells {
		out.Valid[cell.place>>3] |= 1 << (cell.place & 7)
	}
	out.Sparse = newSparse(out, nil)
	scratch.order = slices.Grow(scratch.order[:0], len(scratch.cells))[:len(scratch.cells)]
	for _, cell := range scratch.cells {
		scratch.order[out.Sparse.Index(cell.place)] = cell.from
	}

	width := builder.Type.Width()
	if width == 0 {
		builder.offsets = append(builder.offsets, 0)
	}
	for _, ref := range scratch.order {
		from := w.Batches[ref.Batch].Columns[i].Stored()
		if width == 0 {
			builder.AppendBytes(from.Bytes(int(ref.Row)))
		} else {
			builder.values = append(builder.values, from.Values[int(ref.Row)*width:][:width]...)
		}
	}
	out.Sparse.Values.Values = builder.values
	if width == 0 {
		out.Sparse.Values.Offsets = builder.offsets
	}

	// A sparse column without nulls is not valid in an entry. Its values are the dense column.
	if out.Nulls == 0 {
		return &out.Sparse.Values
	}
	return out
}

// appendCells appends the values that a run has in a column.
func (w *Write) appendCells(cells []sparseCell, r run, c *Column) []sparseCell {
	places := w.gathering.places[r.from:r.to]
	if c.Sparse != nil && r.contiguous && len(places) == c.Rows {
		for i, word := range c.Sparse.words {
			for left, at := word.bits, uint32(word.before); left != 0; left, at = left&(left-1), at+1 {
				cells = append(cells, sparseCell{place: places[64*i+bits.TrailingZeros64(left)], from: Ref{Batch: r.batch, Row: at}})
			}
		}
		return cells
	}
	for k, ref := range w.Refs[r.from:r.to] {
		if c.IsNull(int(ref.Row)) {
			continue
		}
		if c.Sparse != nil {
			ref.Row = c.Sparse.Index(ref.Row)
		}
		cells = append(cells, sparseCell{place: places[k], from: ref})
	}
	return cells
}

// addSparse appends the bitmap of the given rows to the last block, and returns the positions of
// their values.
func (b *Blocks) addSparse(s *Sparse, rows []uint32) []uint32 {
	valid := View[uint64](b.alloc((len(rows)+63)/64*8), (len(rows)+63)/64)
	clear(valid)
	b.picked = slices.Grow(b.picked[:0], len(rows)+1)
	picked := b.picked[:len(rows)+1]
	n := 0
	for k, r := range rows { // without a branch, which would be unpredictable
		v := s.words[r>>6].bits >> (r & 63) & 1
		valid[k>>6] |= v << (k & 63)
		picked[n] = r
		n += int(v)
	}
	for k, r := range picked[:n] {
		picked[k] = s.Index(r)
	}
	return picked[:n]
}
