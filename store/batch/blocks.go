package batch

// Splits a batch into small blocks that are each contiguous in memory.

import (
	"slices"

	"nyala/store/schema"
)

// Blocks is a sequence of small batches, picked from one batch and stored contiguously. A block's
// columns are adjacent, so reading it is sequential, whereas reading a few rows of a large batch
// touches scattered values in every column. A block's layout is computed without reading it.
type Blocks struct {
	data    []byte
	blocks  []block
	texts   []int32  // per block and text column: the total length
	columns []Column // the batch's columns without buffers; Nulls is 1, and Kept and Sparse non-nil, if any occur
	picked  []uint32 // scratch memory of addSparse
}

type block struct{ at, rows, texts int } // start in data, number of rows, and start in texts

// anySparse marks a sparse column without referring to its buffers.
var anySparse Sparse

// Reset empties b for rows of from, and reuses its memory.
func (b *Blocks) Reset(from *Batch) {
	b.blocks = b.blocks[:0]
	b.texts = b.texts[:0]
	b.columns = b.columns[:0]
	size := 0
	for i := range from.Columns {
		c := &from.Columns[i]
		b.columns = append(b.columns, Column{ID: c.ID, Type: c.Type, Nulls: min(c.Nulls, 1)})
		if c.Kept != nil {
			b.columns[i].Kept = []byte{}
		}
		if c.Sparse != nil {
			b.columns[i].Sparse = &anySparse
		}
		size += c.Size()
	}
	b.data = slices.Grow(b.data[:0], size+size/4)
}

// Capacity returns the memory that b holds.
func (b *Blocks) Capacity() int {
	return cap(b.data) + 24*cap(b.blocks) + 4*cap(b.texts) + 4*cap(b.picked) + 136*cap(b.columns)
}

// Add appends a block of some rows of from.
func (b *Blocks) Add(from *Batch, rows []uint32) {
	b.blocks = append(b.blocks, block{at: len(b.data), rows: len(rows), texts: len(b.texts)})

	// A block records no positions. Batch finds each part by the sizes of those before it, so both
	// must visit the parts in the same order.
	ascending := from.Keeps() && slices.IsSorted(rows)
	for i := range from.Columns {
		column := &from.Columns[i]
		rows := rows
		if ascending && column.isMostlyKept(len(rows)) {
			rows = b.addMostlyKept(column, rows)
		} else {
			rows = b.addBitmaps(column, rows)
		}

		// From here on, rows are positions among the stored values, which differ in a sparse
		// column.
		column = column.Stored()
		switch column.Type.Layout() {
		case schema.Bytes:
			b.addText(column, rows)
		case schema.Bits:
			out := b.alloc((len(rows) + 7) / 8)
			clear(out)
			for k, row := range rows {
				if column.Bit(int(row)) {
					out[k>>3] |= 1 << (k & 7)
				}
			}
		case schema.Fixed1:
			pick[uint8](b, column, rows)
		case schema.Fixed2:
			pick[uint16](b, column, rows)
		case schema.Fixed4:
			pick[uint32](b, column, rows)
		case schema.Fixed8:
			pick[uint64](b, column, rows)
		default:
			pick[[16]byte](b, column, rows)
		}
	}
}

// addBitmaps appends a column's bitmaps for the given rows, and returns the positions of their values.
func (b *Blocks) addBitmaps(c *Column, rows []uint32) []uint32 {
	if c.Kept != nil {
		b.addKept(c, rows)
	}
	if c.Sparse != nil {
		return b.addSparse(c.Sparse, rows)
	}
	if c.Nulls > 0 {
		out := b.alloc((len(rows) + 7) / 8)
		clear(out)
		for k, r := range rows {
			if !c.IsNull(int(r)) {
				out[k>>3] |= 1 << (k & 7)
			}
		}
	}
	return rows
}

// alloc appends n uninitialized bytes, padded to a multiple of 8.
func (b *Blocks) alloc(n int) []byte {
	at, end := len(b.data), len(b.data)+(n+7)&^7
	if end > cap(b.data) {
		b.data = slices.Grow(b.data, end-at)
	}
	b.data = b.data[:end]
	return b.data[at : at+n]
}

func pick[T number](b *Blocks, c *Column, rows []uint32) {
	in, out := View[T](c.Values, c.Rows), View[T](b.alloc(len(rows)*c.Type.Width()), len(rows))
	for k, r := range rows {
		out[k] = in[r]
	}
}

func (b *Blocks) addText(c *Column, rows []uint32) {
	offsets := View[int32](b.alloc(4*(len(rows)+1)), len(rows)+1)
	n := int32(0)
	offsets[0] = 0
	for k, r := range rows {
		n += c.Offsets[r+1] - c.Offsets[r]
		offsets[k+1] = n
	}
	b.texts = append(b.texts, n)
	at := len(b.data)
	out := b.alloc(int(n) + shortBytes)
	for _, r := range rows {
		out = out[copyShort(out, c.Values[c.Offsets[r]:c.Offsets[r+1]]):]
	}
	b.data = b.data[:at+int(n+7)&^7]
}

// Batch returns block i, using columns as storage for its column headers.
func (b *Blocks) Batch(i int, columns []Column) Batch {
	at := b.blocks[i].at
	rows := b.blocks[i].rows
	texts := b.texts[b.blocks[i].texts:]
	next := func(n int) (part []byte) {
		part = b.data[at : at+n : at+n]
		at += (n + 7) &^ 7
		return part
	}

	columns = slices.Grow(columns[:0], len(b.columns))[:len(b.columns)]
	for k := range columns {
		// The header's last Sparse is saved before it is overwritten, so that its memory can be
		// reused.
		column := &columns[k]
		rows := rows
		spare := columns[k].Sparse
		*column = b.columns[k]
		if column.Kept != nil {
			column.Kept = next((rows + 7) / 8)
		}
		column.Rows = rows
		if column.Nulls > 0 {
			column.Valid = next((rows + 7) / 8)
		}

		// A sparse column has values only for its rows that are not null, and its bitmap counts
		// those.
		if column.Sparse != nil {
			column.Sparse = newSparse(column, spare)
			column, rows = &column.Sparse.Values, column.Sparse.Values.Rows
		}
		switch column.Type.Layout() {
		case schema.Bytes:
			column.Offsets = View[int32](next(4*(rows+1)), rows+1)
			column.Values, texts = next(int(texts[0])), texts[1:]
		case schema.Bits:
			column.Values = next((rows + 7) / 8)
		default:
			column.Values = next(rows * column.Type.Width())
		}
	}
	return Batch{Rows: rows, Columns: columns}
}
