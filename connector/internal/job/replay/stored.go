package replay

// What the tablets have under the keys of dead letters.

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"nyala/connector/catalog"
	"nyala/ingest"
	"nyala/store/batch"
)

// storedKey is a key of a dead letter, with the time at which its row was last written, or 0.
type storedKey struct {
	id      keyID
	written int64
}

// findStoredRows asks the tablets what has happened to the keys of the dead letters since their records.
func (r *Replay) findStoredRows(ctx context.Context, letters []*judgedLetter) error {
	byTable := map[string][]*judgedLetter{}
	for _, l := range letters {
		if l.Row != nil {
			byTable[l.table] = append(byTable[l.table], l)
		}
	}

	for _, table := range slices.Sorted(maps.Keys(byTable)) {
		if err := r.findStoredRowsOf(ctx, table, byTable[table]); err != nil {
			return fmt.Errorf("cannot check which rows of table %s were deleted or written later: %w", table, err)
		}
	}
	return nil
}

func (r *Replay) findStoredRowsOf(ctx context.Context, table string, letters []*judgedLetter) error {
	t, ok := r.System.Catalog.Snapshot().Table(table)
	if !ok {
		return fmt.Errorf("table %s was dropped", table)
	}
	claims := make([]ingest.Claim, len(letters))
	merges := make([]bool, len(letters))
	for i, l := range letters {
		claims[i] = ingest.Claim{Op: l.Op, Row: l.Row}
		merges[i] = onlyFeedsCounters(t.Newest(), &l.Verdict)
	}

	stored, err := r.Rereads.Find(ctx, r.writer, table, claims)
	for _, k := range stored {
		l := letters[k.Claim]
		switch {
		case k.Op == batch.Delete:
		case k.Version < k.LowestAdmitted:
			l.outdated = true
		case catalog.Micros(k.DeletedUntil) >= l.produced:
			l.revives = true
		}

		// A delete without a version removes a row of any version, and between equal versions the later write wins.
		versionDecides := t.Schema.VersionColumn() >= 0 && k.Version != batch.NoVersion && k.Version != k.LiveVersion
		key := storedKey{idOf(k.Tablet, k.Key), k.Written}
		switch {
		case k.Op == batch.Insert || merges[k.Claim]:
		case !versionDecides:
			l.replaces = append(l.replaces, key)
		case k.Version > k.LiveVersion && !l.outdated:
			l.advances = append(l.advances, key)
		}
	}
	return err
}
