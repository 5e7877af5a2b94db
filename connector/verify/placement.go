package verify

// The range and the tablet that a row belongs to.

import (
	"slices"

	"nyala/connector/catalog"
	"nyala/store/batch"
)

// placement is how the table treats a value of its range column.
type placement uint8

const (
	existingRange placement = iota
	missingRange            // its range does not exist yet
	rejectedRange           // its range will never exist
	droppedRange            // its range was dropped, or is older than dropped ones
)

// place fills r.placing with the hashes of the rows of b.
func (r *Run) place(b *batch.Batch) {
	r.placing = slices.Grow(r.placing[:0], b.Rows)[:b.Rows]
	batch.HashRows(r.o.Table.Schema, b, 0, b.Rows, r.placing)
}

// isDropped reports whether a range that is still in the snapshot has been dropped. A record for it
// may have arrived later, and then has no row.
func (r *Run) isDropped(p *catalog.Partition) bool {
	return r.o.Table.Schema.Range != nil && p.Low < r.o.Table.Floor
}

// rangeOf finds the range that a row belongs to.
func (r *Run) rangeOf(b *batch.Batch, row int) (*catalog.Partition, placement) {
	t := r.o.Table
	v := int64(0)
	if t.Schema.Range != nil {
		v = b.Columns[t.Schema.Range.Column].Int(row)
	}
	if p := r.lastRange; p != nil && (t.Schema.Range == nil || p.Low <= v && v < p.High) {
		return p, existingRange
	}
	if p, ok := t.Partition(v); ok {
		r.lastRange = &p
		return r.lastRange, existingRange
	}
	low := t.Schema.Range.RangeOf(v)
	_, rejected := slices.BinarySearch(t.Refused, low)
	switch high := low + t.Schema.Range.Every; {
	case low > v || high <= low: // the range's bounds overflow, so it cannot be created
		return nil, rejectedRange
	case low < t.Floor:
		return nil, droppedRange
	case rejected:
		return nil, rejectedRange
	}
	return nil, missingRange
}

// bucketOf returns the index in p of the tablet for a row of the current batch.
func (r *Run) bucketOf(row int, p *catalog.Partition) int {
	return r.o.Table.Schema.TabletOf(r.placing[row], len(p.Tablets))
}
