package verify

// Counts each record under one outcome.

import (
	"slices"

	"nyala/store/batch"
)

// countRecord counts a record by the digest of its first row. A write counts as superseded until
// countWinner finds its row.
func (r *Run) countRecord(d *digest, place placement) {
	o := &r.result.Outcomes
	switch {
	case place == rejectedRange:
		o.DeadLetters++
	case place == droppedRange:
		o.Dropped++
	case d.open:
		o.InFlight++
	case d.op == batch.Delete:
		o.Deletes++
	case d.op == batch.Merge && r.combines:
		o.Combined++
	default:
		o.Superseded++
		d.counted = true
	}
}

// countWinner corrects the count for the one record of a key that is, or should be, its row.
func (r *Run) countWinner(v verdict, records, rows []digest) {
	if !slices.ContainsFunc(records, func(d digest) bool {
		return d.counted && !isDelete(d) && (v != fine || len(rows) > 0 && d.row == rows[0].row)
	}) {
		return
	}
	o := &r.result.Outcomes
	o.Superseded--
	if v == fine {
		o.Stored++
	} else {
		o.Unmatched++
	}
}
