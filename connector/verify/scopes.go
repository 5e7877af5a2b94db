package verify

// Truncations that delete the rows of one source table only.

import (
	"slices"

	"nyala/store/batch"
)

// scopedTruncation is such a record. A digest does not say which source table its row is of. So a
// first run only finds them, and a second one applies them to each record as it is read.
type scopedTruncation struct {
	digest // without a key
	scope  batch.Scope
}

// noteScoped keeps one. Of the settled ones of a source and scope only the last one matters.
func (r *Run) noteScoped(d digest, scope batch.Scope) {
	if !d.open {
		r.scoped = slices.DeleteFunc(r.scoped, func(t scopedTruncation) bool { return t.source == d.source && t.scope.Equal(&scope) })
	}
	r.scoped = append(r.scoped, scopedTruncation{d, scope})
}

// addRecord takes the digest of a record's row. If a truncation has surely deleted the row, the
// record counts as a delete: that leaves a later row of the key from another source table alone.
func (r *Run) addRecord(d digest, b *batch.Batch, row int) error {
	for i := 0; i < len(r.o.scoped) && d.op != batch.Delete; i++ {
		switch t := &r.o.scoped[i]; {
		case t.source == d.source && t.offset < d.offset, !t.scope.Covers(b, row):
		case t.source == d.source && !t.open:
			d.op = batch.Delete
		default:
			possible := t.digest
			possible.key, possible.open = d.key, true
			if err := r.add(possible, b, row); err != nil {
				return err
			}
		}
	}
	return r.add(d, b, row)
}
