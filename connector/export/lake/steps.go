package lake

// Splitting an export into one or two snapshots.

import (
	"context"
	"fmt"
	"maps"
	"slices"
)

// write writes all files of the export except its versions, which it leaves in a.pending.
//
// Incremental readers read only append snapshots. If no row was updated or deleted, the new rows
// therefore get their own append snapshot, one microsecond before the export's. The export's
// snapshot then drops ranges and rewrites files. The new rows of a rewritten tablet are written
// twice.
func (a *attempt) write(ctx context.Context) error {
	rewritten, split, err := a.plan(ctx)
	if err != nil {
		return err
	}
	before := a.last
	if split {
		if err := a.writeAppend(ctx); err != nil {
			return err
		}
		before = a.next
	}
	a.startStep(before.Number+1, a.snapshot.Timestamp)
	for _, t := range a.snapshot.Tablets { // excludes dropped ranges
		generations := before.Tablets[t.ID]
		if !split || rewritten[t.ID] {
			if generations, err = a.tablet(ctx, t); err != nil {
				return fmt.Errorf("tablet %d: %w", t.ID, err)
			}
		}
		if len(generations) > 0 {
			a.next.Tablets[t.ID] = generations
		}
	}
	if err := a.keepArchived(ctx); err != nil {
		return err
	}
	sameRows := split && before.Schema == a.next.Schema && len(before.Tablets) == len(a.next.Tablets)
	return a.writeSnapshot(ctx, &before, sameRows)
}

// plan reports whether the export needs two snapshots, and which tablets the second one rewrites.
func (a *attempt) plan(ctx context.Context) (rewritten map[uint64]bool, split bool, _ error) {
	if a.last.Schema < a.snapshot.FirstSchema {
		return nil, false, nil // after a rebuild, an append snapshot would have every row twice
	}
	if a.Purge != nil || len(a.purged) > 0 {
		return nil, false, nil // only the last snapshot is kept, or is readable
	}
	rewritten = map[uint64]bool{}
	added, dropped := false, len(a.last.Tablets)-len(a.archived)
	for _, t := range a.snapshot.Tablets {
		old := a.last.Tablets[t.ID]
		rows, err := a.count(ctx, t, 0)
		fresh := rows
		if err == nil && len(old) > 0 {
			dropped--
			fresh, err = a.count(ctx, t, a.last.Timestamp)
		}
		if err != nil {
			return nil, false, fmt.Errorf("tablet %d: %w", t.ID, err)
		}
		if sum(old...).alive()+fresh != rows {
			return nil, false, nil
		}
		all := make([]counted, len(old))
		for i, g := range old {
			all[i] = counted{g, sum(g).alive()}
		}
		if len(old) > 0 && (a.rewritesAll() || fresh > 0 && rewriteFrom(all, a.FileBytes) < len(all)) {
			rewritten[t.ID] = true
		}
		added = added || fresh > 0
	}
	return rewritten, added && (dropped > 0 || len(rewritten) > 0 || len(a.archived) > 0 && a.rewritesAll()), nil
}

// writeAppend writes a snapshot with all files of the last export plus the new rows.
func (a *attempt) writeAppend(ctx context.Context) error {
	if a.snapshot.Timestamp-1 <= a.last.Timestamp {
		return a.notPast()
	}
	a.startStep(a.last.Number+1, a.snapshot.Timestamp-1)
	if a.rewritesAll() {
		a.next.Schema = a.last.Schema // the rewrite remains due if the second snapshot is never committed
	}
	maps.Copy(a.next.Tablets, a.last.Tablets)
	for _, t := range a.snapshot.Tablets {
		old, since := a.last.Tablets[t.ID], a.last.Timestamp
		if len(old) == 0 {
			since = 0
		}
		fresh, err := a.count(ctx, t, since)
		if err == nil && fresh > 0 {
			g := generation{After: since}
			if g.Files, err = a.writeRows(ctx, t.ID, since); err == nil && sum(g).rows != fresh {
				err = fmt.Errorf("got %d new rows, want %d: %w", sum(g).rows, fresh, errDiffers)
			}
			a.next.Tablets[t.ID] = append(slices.Clip(old), g)
		}
		if err != nil {
			return fmt.Errorf("tablet %d: %w", t.ID, err)
		}
	}
	return a.writeSnapshot(ctx, &a.last, false)
}

// startStep starts the snapshot with the given sequence number and id.
func (a *attempt) startStep(number, id int64) {
	a.next = state{Format: stateFormat, Number: number, Timestamp: a.snapshot.Timestamp, Schema: a.snapshot.Schema.Version,
		Tablets: map[uint64][]generation{}, Retired: map[string]int64{}, TextUUID: a.TextUUID}
	if a.KeepDropped {
		a.next.Format = archiveFormat
	}
	if a.Frozen {
		a.next.Timestamp = a.last.Timestamp
	}
	a.id, a.prefix = id, fmt.Sprintf("%08d%s", number, a.tag)
}

// rewritesAll reports whether engines would misread the exported files under the new schema. Iceberg
// format 2 has no defaults, and ClickHouse skips rows by the statistics of a column's namesake.
func (a *attempt) rewritesAll() bool {
	return a.snapshot.DefaultsSince(a.last.Schema) || a.snapshot.Schema.ReusesNameSince(a.last.Schema)
}
