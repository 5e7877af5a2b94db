package replay

// Dead letters that are older than deletes which their table has forgotten.

import (
	"fmt"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/store/batch"
)

// forgottenDeletes is what a connector's table had forgotten when a replay first needed to know.
type forgottenDeletes struct {
	catalog.Unrecoverable
	unversioned bool // the connector deletes rows, and the table keeps no markers at all
}

// checkForgotten warns if the current dead letter's row may undo a delete. With Request.KeepDeleted,
// it rejects the row instead. Which keys were deleted is not known.
func (r *Replay) checkForgotten(letters *unclaimedLetters, table string, v *ingest.Verdict) {
	if v.Row == nil || onlyDeletes(v) {
		return
	}
	f := r.forgottenBy(letters.connector(), table)
	warnings := f.InputWarnings(letters.producedAt())
	if f.unversioned {
		warnings = append(warnings, fmt.Sprintf("deleted rows of table %s can come back: it has no version_column", table))
	}
	if len(warnings) == 0 {
		return
	}
	if r.request.KeepDeleted {
		*v = ingest.Verdict{Stage: "connector", Code: "deletes_forgotten", Reason: warnings[0]}
		return
	}
	r.progress.MayUndoDeletes++
	for _, warning := range warnings {
		if !slices.Contains(r.progress.Warnings, warning) {
			r.progress.Warnings = append(r.progress.Warnings, warning)
		}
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
		unversioned:   t.Schema.VersionColumn() < 0 && slices.ContainsFunc(r.Connectors(), deletes),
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
