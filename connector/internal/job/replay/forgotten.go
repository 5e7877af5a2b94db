package replay

// Dead letters that would bring a deleted row back.

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/store/batch"
)

// deletesForgotten is the code of a dead letter that Request.KeepDeleted leaves out.
const deletesForgotten = "deletes_forgotten"

// keysPerLookup bounds for how long one lookup of deletes blocks a tablet's writes.
const keysPerLookup = 256

// forgottenDeletes is what the catalog knew of a table's deletes when a replay first needed to know. It
// includes those that no tablet can know: from before an upgrade, or of a table that was restored since.
type forgottenDeletes struct {
	catalog.Unrecoverable
	unversioned bool // the connector deletes rows, and the table keeps no markers at all
}

// checkDeletes warns of the dead letters whose rows may undo a delete. With Request.KeepDeleted, it rejects
// them instead, and has the tablets check the others again when they apply them.
func (r *Replay) checkDeletes(ctx context.Context, letters []*judgedLetter) error {
	byTable := map[string][]*judgedLetter{}
	for _, l := range letters {
		if l.Row == nil || onlyDeletes(&l.Verdict) {
			continue
		}
		f := r.forgottenBy(l.source.Connector, l.table)
		warnings := f.InputWarnings(l.produced)
		if f.unversioned {
			warnings = append(warnings, fmt.Sprintf("deleted rows of table %s can come back: it has no version_column", l.table))
		}
		if len(warnings) > 0 {
			r.mayUndoDelete(l, warnings...)
		} else if r.System.Catalog.Snapshot().Supports(catalog.FeatureExpiryInApply) {
			byTable[l.table] = append(byTable[l.table], l)
		}
	}
	for _, table := range slices.Sorted(maps.Keys(byTable)) {
		if err := r.findDeleted(ctx, table, byTable[table]); err != nil {
			return fmt.Errorf("cannot check which rows of table %s were deleted: %w", table, err)
		}
		for _, l := range byTable[table] {
			if l.revives {
				r.mayUndoDelete(l, deletedSince(table))
			} else if r.request.KeepDeleted && !l.outdated {
				l.keepDeleted()
			}
		}
	}
	return nil
}

func deletedSince(table string) string {
	return fmt.Sprintf("deleted rows of table %s can come back: the row of a dead letter may have been deleted "+
		"or have expired after its record was produced", table)
}

// findDeleted asks the tablets which dead letters write a row that may have been deleted since their records.
func (r *Replay) findDeleted(ctx context.Context, table string, letters []*judgedLetter) error {
	claims := make([]ingest.Claim, len(letters))
	for i, l := range letters {
		claims[i] = ingest.Claim{Op: l.Op, Row: l.Row}
	}
	byTablet, err := r.writer.KeysByTablet(ctx, table, claims)
	if err != nil {
		return err
	}
	settled, err := r.Reader.Settle(ctx, table, 0, func(t *catalog.Table) []catalog.TabletID {
		return slices.DeleteFunc(slices.Clone(read.AllTablets(t)), func(id catalog.TabletID) bool { return byTablet[uint64(id)] == nil })
	})
	if err != nil {
		return err
	}
	for _, id := range settled.Tablets {
		for claimed := range slices.Chunk(byTablet[uint64(id)], keysPerLookup) {
			keys := make([][]byte, len(claimed))
			for i, k := range claimed {
				keys[i] = k.Key
			}
			deletes, err := r.Replicas.Deletes(ctx, id, settled.Timestamp, keys)
			if err != nil {
				return err
			}
			for i, until := range deletes.Until {
				l := letters[claimed[i].Claim]
				if deletes.Versions != nil && claimed[i].Version < deletes.Versions[i] {
					l.outdated = true
				} else if catalog.Micros(until) >= l.produced {
					l.revives = true
				}
			}
		}
	}
	return nil
}

func (r *Replay) mayUndoDelete(l *judgedLetter, warnings ...string) {
	if r.request.KeepDeleted {
		l.Verdict = ingest.Verdict{Stage: "connector", Code: deletesForgotten, Reason: warnings[0]}
		return
	}
	r.progress.MayUndoDeletes++
	for _, warning := range warnings {
		if !slices.Contains(r.progress.Warnings, warning) {
			r.progress.Warnings = append(r.progress.Warnings, warning)
		}
	}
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
