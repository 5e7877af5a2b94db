package store

// Builds the completed rows of an entry, column by column.

import (
	"math"

	"nyala/store/batch"
)

// completedRows appends the rows of a resolved completion in runs. Within a run it fills one column after the
// other, so that it decides how to copy a column once, instead of once for each value.
//
// Replicas compare a checksum of the batches, also between releases. So a batch must end at the same row
// however long the runs are: at the first one that takes it to completedBytes. A run that turns out to reach that
// size, or to have large values, is taken back and repeated row by row.
//
// A row that its own entry deletes is never visible, so it keeps the values that it has. Many updates of
// one key therefore cost only one copy of the stored row.
type completedRows struct {
	*completion
	visible     []uint64 // from visibleRows
	singleUntil int      // the end of the last run that was taken back
}

// A run has at most completedRunRows rows, and aims for completedRunBytes. It is taken back if its
// values exceed completedRunBytesMax.
const (
	completedRunRows     = 512
	completedRunBytes    = 32 << 10
	completedRunBytesMax = 8 * completedRunBytes
)

// newCompletedRows overwrites the results of c's invisible rows. Their merged texts are not needed: of such rows,
// a flush writes only markers, and a table with merge rules has none.
func newCompletedRows(c *completion) *completedRows {
	visible := c.mem.visibleRows(&c.own)
	dropsTexts := c.entry.Header.Semantics >= batch.ThirdSemantics
	for _, k := range c.ruled {
		drops := dropsTexts && k.results.form == asCells
		for row := range batch.Unselected(visible, c.entry.Batch.Rows) {
			if drops {
				k.results.setNull(row)
			} else {
				k.results.copy(row, &k.given, row)
			}
		}
	}
	return &completedRows{completion: c, visible: visible}
}

func (c *completedRows) isVisible(row int) bool { return c.visible[row>>6]>>(row&63)&1 != 0 }

// appendRun appends at least one row, and returns the next.
func (c *completedRows) appendRun(rows *batch.Builder, first int) (next int) {
	before := rows.Rows()
	end := first + 1
	if before > 0 && first >= c.singleUntil {
		rowBytes := 1 + rows.Bytes()/before
		end = min(first+completedRunBytes/rowBytes, first+completedRunRows, c.entry.Batch.Rows)
	}
	if end > first+1 {
		isSmall := c.appendRows(rows, first, end, completedRunBytesMax)
		if isSmall && rows.Bytes() < completedBytes {
			return end
		}
		rows.Truncate(before)
		c.singleUntil = end
	}
	c.appendRows(rows, first, first+1, math.MaxInt/2)
	return first + 1
}

// appendRows appends the rows [first, end). It stops, and returns false, once their values exceed a size.
func (c *completedRows) appendRows(rows *batch.Builder, first, end, bytesMax int) (complete bool) {
	for position := range rows.Columns {
		out := &rows.Columns[position]
		limit := len(out.Scratch()) + bytesMax
		if k := c.combined[position]; k != nil {
			k.results.appendTo(out, first, end, limit)
		} else {
			c.appendPlain(out, position, first, end, limit)
		}
		bytesMax = limit - len(out.Scratch())
		if bytesMax < 0 {
			return false
		}
	}
	return true
}

// appendPlain fills a column that is not combined, until its values exceed limit bytes.
func (c *completedRows) appendPlain(out *batch.ColumnBuilder, position, first, end, limit int) {
	given := c.given[position]
	width := out.Type.Width()
	isComplete := given != nil && given.Kept == nil && given.Nulls == 0
	if isComplete && given.Sparse == nil && given.Type == out.Type && width > 0 {
		out.AppendFixed(given.Values[first*width : end*width])
		return
	}
	for row := first; row < end && len(out.Scratch()) <= limit; row++ {
		from, patches := cell{&c.entry.Batch, row}, [][]byte(nil)
		if c.isVisible(row) {
			from, patches = c.find(row, position)
		}
		if patches == nil {
			from.appendTo(out, position, &c.schema.Columns[position])
		} else {
			out.AppendValue(c.patched(from, position, patches))
		}
	}
}
