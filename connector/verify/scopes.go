package verify

// Truncations that delete the rows of one source table only.

import (
	"slices"

	"nyala/store/batch"
)

// scopedTruncation is such a truncation. A digest does not identify its row's source table, so a
// first run only finds these truncations, and a second run applies them to each record as it is
// read.
type scopedTruncation struct {
	digest // without a key
	scope  batch.Scope
}

// noteScoped records a scoped truncation. Only the last applied one of a source and scope matters.
func (r *Run) noteScoped(d digest, scope batch.Scope) {
	if !d.open {
		r.scoped = slices.DeleteFunc(r.scoped, func(t scopedTruncation) bool { return t.source == d.source && t.scope.Equal(&scope) })
	}
	r.scoped = append(r.scoped, scopedTruncation{d, scope})
}

// addRecord adds the digest of a record's row. If a truncation has certainly deleted the row, the
// record counts as a delete, which does not affect a later row with that key from another source
// table.
func (r *Run) addRecord(d digest, b *batch.Batch, row int) error {
	d.version = r.versionOf(b, row)
	for i := 0; i < len(r.o.scoped) && d.op != batch.Delete; i++ {
		switch t := &r.o.scoped[i]; {
		case t.source == d.source && t.offset < d.offset, !t.scope.Covers(b, row):
		case t.source == d.source && !t.open:
			d.op, d.version = batch.Delete, batch.NoVersion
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
