package batch

// Kept cells, which retain the value of the stored row.

import (
	"encoding/binary"
	"slices"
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
func (b *Builder) Keeps() bool {
	return slices.ContainsFunc(b.Columns, func(c ColumnBuilder) bool { return c.kept != nil })
}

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
// a Merge of an older schema version, which only the tablet can detect.
func (p *Parsed) Partial() bool {
	return p.Has(Update) || p.Batch.Keeps()
}

// Has reports whether any row of the entry has an operation.
func (p *Parsed) Has(op Op) bool { return Op(p.op) == op || slices.Contains(p.ops, op) }

// KeepsUnknown reports whether a row keeps the columns that its writer did not know.
func (o Op) KeepsUnknown() bool { return o == Update || o == Merge }

// Ignores reports whether a row has no effect because its key exists, or because it does not.
func (o Op) Ignores(exists bool) bool {
	return o == Update && !exists || (o == Insert || o == Remember) && exists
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
	clear(marks)
	for k, ref := range w.Refs {
		place := w.gathering.places[k]
		if w.Batches[ref.Batch].Columns[i].IsKept(int(ref.Row)) {
			marks[place>>3] |= 1 << (place & 7)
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
