package batch

// Kept cells, which retain the value of the stored row.

import (
	"encoding/binary"
	"math/bits"
	"slices"

	"nyala/offsets/assert"
)

// IsKept reports whether row i keeps the stored row's value in this column. The cell's own value is
// used only if there is no stored row.
func (c *Column) IsKept(i int) bool { return i>>3 < len(c.Kept) && c.Kept[i>>3]&(1<<(i&7)) != 0 }

// Keeps reports whether any cell of the batch may be kept.
func (b *Batch) Keeps() bool {
	for i := range b.Columns {
		if b.Columns[i].Kept != nil {
			return true
		}
	}
	return false
}

// Keeps reports whether any appended cell may be kept.
func (c *ColumnBuilder) Keeps() bool { return c.kept != nil }

// KeepLast marks the cell that was appended last as kept.
func (c *ColumnBuilder) KeepLast() {
	row := c.rows - 1
	for len(c.kept) <= row>>3 {
		c.kept = append(c.kept, 0)
	}
	c.kept[row>>3] |= 1 << (row & 7)
}

// KeepsLast reports whether the cell that was appended last is kept.
func (c *ColumnBuilder) KeepsLast() bool {
	row := c.rows - 1
	return row>>3 < len(c.kept) && c.kept[row>>3]&(1<<(row&7)) != 0
}

// truncateKept drops the marks from row n on.
func (c *ColumnBuilder) truncateKept(n int) {
	if n < 8*len(c.kept) {
		c.kept = truncateBits(c.kept, n)
	}
	if len(c.kept) == 0 {
		c.kept = nil
	}
}

// Partial reports whether any row of the entry takes values from the row that it replaces. So does
// a Merge that lacks columns, which only the tablet can detect.
func (p *Parsed) Partial() bool {
	return p.Has(Update) || p.Batch.Keeps()
}

// Has reports whether any row of the entry has an operation.
func (p *Parsed) Has(op Op) bool { return Op(p.op) == op || slices.Contains(p.ops, op) }

// KeepsUnknown reports whether a row keeps the columns that its writer did not know.
func (o Op) KeepsUnknown() bool { return o == Update || o == Merge }

// Ignores reports whether a row has no effect because its key exists, or because it does not.
func (o Op) Ignores(exists bool) bool {
	return (o == Update && !exists) || ((o == Insert || o == Remember) && exists)
}

// keeps reports whether any selected row keeps column i.
func (w *Write) keeps(i int) bool {
	for _, r := range w.gathering.runs {
		c := &w.Batches[r.batch].Columns[i]
		if c.Kept != nil && slices.ContainsFunc(w.Refs[r.from:r.to], func(ref Ref) bool { return c.IsKept(int(ref.Row)) }) {
			return true
		}
	}
	return false
}

// fillKept writes the kept bitmap of column i into the entry, and its offset into the directory
// entry d.
func (w *Write) fillKept(dst, d []byte, i int) {
	at := w.gathering.at[i].kept
	putKept(d, at)
	marks := dst[at : at+(len(w.Refs)+63)/64*8]
	fillBits(marks, len(w.Refs))
	for _, r := range w.gathering.runs {
		c := &w.Batches[r.batch].Columns[i]
		places := w.gathering.places[r.from:r.to]
		if r.contiguous && len(places) == c.Rows {
			for row := range c.notKept() {
				marks[places[row]>>3] &^= 1 << (places[row] & 7)
			}
			continue
		}
		for k, ref := range w.Refs[r.from:r.to] {
			if !c.IsKept(int(ref.Row)) {
				marks[places[k]>>3] &^= 1 << (places[k] & 7)
			}
		}
	}
}

// appendKept appends a column's kept bitmap unchanged.
func (c *Column) appendKept(dst, d []byte) []byte {
	at := len(dst)
	putKept(d, at)
	dst = append(dst, make([]byte, (c.Rows+7)/8)...)
	copy(dst[at:], c.Kept)
	return pad(dst)
}

func putKept(d []byte, at int) { binary.LittleEndian.PutUint32(d[28:], uint32(at-HeaderSize)) }

// addKept appends the kept bitmap of the given rows to the last block.
func (b *Blocks) addKept(c *Column, rows []uint32) {
	out := b.alloc((len(rows) + 7) / 8)
	clear(out)
	for k, r := range rows {
		if c.IsKept(int(r)) {
			out[k>>3] |= 1 << (k & 7)
		}
	}
}

// searchCost is how many rows addBitmaps handles while addMostlyKept searches for one.
const searchCost = 8

// isMostlyKept reports whether addMostlyKept is the faster way to pick n rows.
func (c *Column) isMostlyKept(n int) bool {
	if c.Sparse == nil || c.Kept == nil || c.Rows/64 > n {
		return false
	}
	searches := c.Sparse.Values.Rows + c.Rows
	for at := 0; at < len(c.Kept); at += 8 {
		searches -= bits.OnesCount64(wordAt(c.Kept, at))
	}
	return searchCost*searches < n || (assert.Invariants && n%2 == 0)
}

// addMostlyKept is addBitmaps for ascending rows. Its time follows the values and the cells that are
// not kept, so that a merge of one column costs little for the others.
func (b *Blocks) addMostlyKept(c *Column, rows []uint32) []uint32 {
	kept := b.alloc((len(rows) + 7) / 8)
	fillBits(kept, len(rows))
	for row := range c.notKept() {
		if k, found := slices.BinarySearch(rows, uint32(row)); found {
			kept[k>>3] &^= 1 << (k & 7)
		}
	}
	valid := b.alloc((len(rows) + 7) / 8)
	clear(valid)
	b.picked = b.picked[:0]
	for row := range c.NotNull() {
		if k, found := slices.BinarySearch(rows, uint32(row)); found {
			valid[k>>3] |= 1 << (k & 7)
			b.picked = append(b.picked, c.Sparse.Index(uint32(row)))
		}
	}
	return b.picked
}
