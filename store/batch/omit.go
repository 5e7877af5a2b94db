package batch

// Small entries of wide tables leave out the columns that none of their rows fills.

import (
	"slices"

	"nyala/offsets/assert"
	"nyala/store/schema"
)

// Each column costs an entry about 50 bytes in the log and 200 in memory, even if it has no value. That
// matters only if there are few rows and many such columns. Otherwise all columns stay, because Find is
// fastest for a column that is at its position.
const (
	omitRowsMax    = 128
	omitColumnsMin = 16
)

// MayOmit reports whether a batch may lack a column of its schema. Its rows then behave like rows that are
// older than the column: they read as null, and an Update or a Merge keeps the stored value. A table with cell
// versions omits nothing.
func MayOmit(c *schema.Column) bool {
	return c.Nullable && c.Initial() == nil && !c.IsVersion && !c.IsWriteTime
}

// OmitAbsent removes the columns that the entry does not need, where that pays off.
// The batches must have the columns of s.
func (w *Write) OmitAbsent(s *schema.Schema) {
	if w.Ops != nil {
		return
	}
	positions := neededColumns(s, len(w.Refs), func(position int) bool {
		return slices.ContainsFunc(w.Refs, func(r Ref) bool {
			c := &w.Batches[r.Batch].Columns[position]
			return !c.IsNull(int(r.Row)) || c.IsKept(int(r.Row)) != w.Op.KeepsUnknown()
		})
	})
	if positions == nil {
		return
	}
	for i := range w.Batches {
		w.Batches[i].narrow(positions)
	}
	w.Key = nil
	for _, position := range s.Key {
		w.Key = append(w.Key, slices.Index(positions, position))
	}
}

// OmitNulls is Write.OmitAbsent for complete rows.
func (b *Batch) OmitNulls(s *schema.Schema) {
	if positions := neededColumns(s, b.Rows, func(position int) bool { return b.Columns[position].Nulls < b.Rows }); positions != nil {
		b.narrow(positions)
	}
}

// neededColumns returns the positions of the columns that a batch keeps, or nil if it keeps all. With
// invariants, narrow tables omit columns too.
func neededColumns(s *schema.Schema, rows int, isUsed func(position int) bool) (positions []int) {
	omittedMin := max(omitColumnsMin, len(s.Columns)/2)
	if assert.Invariants {
		omittedMin = 1
	}
	if rows == 0 || rows > omitRowsMax || len(s.Columns) <= omittedMin || s.CellVersionsColumn() >= 0 {
		return nil
	}
	for position := range s.Columns {
		if !MayOmit(&s.Columns[position]) || isUsed(position) {
			positions = append(positions, position)
		}
	}
	if len(s.Columns)-len(positions) < omittedMin {
		return nil
	}
	return positions
}

// narrow keeps some columns, in a new slice because other batches may share the old one.
func (b *Batch) narrow(positions []int) {
	columns := make([]Column, len(positions))
	for i, position := range positions {
		columns[i] = b.Columns[position]
	}
	b.Columns = columns
}
