package lake

// Archived ranges, which the export keeps after retention has dropped them from the table.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"nyala/connector/export/place"
)

// goneTablets returns the tablets of the last export that the table no longer has.
func (a *attempt) goneTablets() []uint64 {
	gone := maps.Clone(a.last.Tablets)
	for _, t := range a.snapshot.Tablets {
		delete(gone, t.ID)
	}
	return slices.Sorted(maps.Keys(gone))
}

// findArchived sets a.archived. An archive has the only copy of its rows, so the export fails rather
// than lose them.
func (a *attempt) findArchived() error {
	gone := slices.DeleteFunc(a.goneTablets(), func(id uint64) bool { return slices.Contains(a.snapshot.Refilled, id) })
	hasLost := slices.ContainsFunc(gone, func(id uint64) bool { return slices.Contains(a.snapshot.Lost, id) })
	wasArchive := (a.last.Archive || a.Frozen) && len(gone) > 0
	rebuilt := a.last.Schema < a.snapshot.FirstSchema
	switch {
	case wasArchive && rebuilt:
		return errors.New("the table was rebuilt, and the archived ranges do not have its columns: export to another destination")
	case hasLost && (wasArchive || a.KeepDropped):
		return errors.New("it has rows of a tablet that the cluster has lost: keep it, and export to another destination")
	case wasArchive && !a.KeepDropped:
		return errors.New("it has archived ranges, which would be deleted: set keep_dropped: true again, or export to another destination")
	case a.KeepDropped && !rebuilt:
		a.archived = gone
	}
	return nil
}

// keepArchived adds the archived tablets to the next state.
func (a *attempt) keepArchived(ctx context.Context) error {
	for _, id := range a.archived {
		generations, err := a.archivedTablet(ctx, id)
		if isRepairable(err) { // but not without the table's rows
			return fmt.Errorf("%w, so no range is dropped: restore the damaged file; if it is lost, export to another destination: %w",
				errMissing, err)
		} else if err != nil {
			return fmt.Errorf("archived tablet %d: %w", id, err)
		}
		if len(generations) > 0 {
			a.next.Tablets[id] = generations
		}
	}
	return nil
}

// archivedTablet returns the generations of an archived tablet. Those that must be rewritten are read
// from the export's own files.
func (a *attempt) archivedTablet(ctx context.Context, id uint64) (generations []generation, err error) {
	for _, g := range a.last.Tablets[id] {
		if a.purged[id] || a.rewritesAll() {
			if g.Files, err = a.copyRows(ctx, a.Purge, g); err != nil {
				return nil, err
			}
		}
		if len(g.Files) > 0 {
			generations = append(generations, g)
		}
	}

	// A lifecycle rule may have moved old files to Glacier. They stay as they are.
	compacted, err := a.compact(ctx, generations, stageFinished)
	if place.NeedsRestore(err) {
		return generations, nil
	}
	return compacted, err
}
