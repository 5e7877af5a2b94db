package replay

// Dead letters that would bring a deleted row back.

import (
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/store/batch"
)

// deletesForgotten is the code of a dead letter that Request.KeepDeleted leaves out.
const deletesForgotten = "deletes_forgotten"

// forgottenDeletes is what the catalog knew of a table's deletes when a replay first needed to know. It
// includes those that no tablet can know: from before an upgrade, or of a table that was restored since.
type forgottenDeletes struct {
	catalog.Unrecoverable
	unversioned bool // the connector deletes rows, and the table keeps no markers at all
}

// checkDeletes warns if a dead letter's row may undo a delete. With Request.KeepDeleted, it rejects the dead
// letter instead, or has its tablet check again when it applies the row.
func (r *Replay) checkDeletes(l *judgedLetter) {
	if l.Row == nil || onlyDeletes(&l.Verdict) {
		return
	}
	switch warnings := r.forgottenWarnings(l); {
	case len(warnings) > 0:
		r.mayUndoDelete(l, warnings...)
	case l.revives:
		r.mayUndoDelete(l, deletedSince(l.table))
	case r.request.KeepDeleted && !l.outdated:
		l.keepDeleted()
	}
}

// forgottenWarnings lists the deletes since a dead letter's record that no tablet can know.
func (r *Replay) forgottenWarnings(l *judgedLetter) []string {
	f := r.forgottenBy(l.source.Connector, l.table)
	warnings := f.InputWarnings(l.produced)
	if f.unversioned {
		warnings = append(warnings, fmt.Sprintf("deleted rows of table %s can come back: it has no version_column", l.table))
	}
	return warnings
}

func deletedSince(table string) string {
	return fmt.Sprintf("deleted rows of table %s can come back: the row of a dead letter may have been deleted "+
		"or have expired after its record was produced", table)
}

func (r *Replay) mayUndoDelete(l *judgedLetter, warnings ...string) {
	if r.request.KeepDeleted {
		l.Verdict = ingest.Verdict{Stage: "connector", Code: deletesForgotten, Reason: warnings[0]}
		return
	}
	r.progress.MayUndoDeletes++
	r.warn(warnings...)
}

// keepDeleted stores the record's time as the timestamp of the claim's row, so that whoever sends the claim
// passes it as ingest.Claim.UnlessDeleted. It skips a claim of several rows, which could not be released after
// some tablets have applied their part.
func (l *judgedLetter) keepDeleted() {
	if w, err := batch.ParseWrite(slices.Clone(l.Row)); err == nil && w.Batch.Rows == 1 {
		batch.Stamp(l.Row, int64(l.produced))
	}
}

func (r *Replay) forgottenBy(connector, table string) forgottenDeletes {
	if f, ok := r.forgotten[connector]; ok {
		return f
	}
	view := r.System.Catalog.Snapshot()
	t, ok := view.Table(table)
	if !ok {
		return forgottenDeletes{}
	}
	deletes := func(c configs.Connector) bool { return c.Table == table && c.Write == configs.WriteChanges }
	r.forgotten[connector] = forgottenDeletes{
		Unrecoverable: view.Unrecoverable(t, view.Cluster, catalog.Micros(r.System.Now().UnixMicro())),
		unversioned:   t.Schema.VersionColumn() < 0 && slices.ContainsFunc(r.Definition.Connectors(), deletes),
	}
	return r.forgotten[connector]
}

// onlyDeletes reports whether a verdict writes no row. Op is only the first operation of a batch.
func onlyDeletes(v *ingest.Verdict) bool {
	if v.Op != batch.Delete {
		return false
	}
	w, err := batch.ParseWrite(slices.Clone(v.Row)) // a copy is aligned
	return err == nil && !slices.ContainsFunc(ingest.ClaimOps(w, v.Op), func(op batch.Op) bool { return op != batch.Delete })
}

// producedAt returns the earliest known time of the current dead letter's record. A later delete may
// have overtaken it in another partition, and its producer's clock may be ahead.
func (f *unclaimedLetters) producedAt() catalog.Micros {
	at := f.letters.Value(letterTime).Int
	if produced := f.letters.Value(letterTimestamp); !produced.Null && produced.Int > 0 {
		at = min(at, produced.Int)
	}
	return catalog.Micros(at)
}
