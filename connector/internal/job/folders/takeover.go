package folders

// What the periods before an export's start lack. Another program has written their folders, usually
// the ETL that the export has replaced.

import (
	"context"
	"maps"
	"slices"
	"sort"

	"nyala/connector/api"
)

// findGap returns the periods between the other program's last folder and the export's start, or nil.
// A destination without any earlier folder has no gap, because its owner wants to skip the history.
func (r *round) findGap(ctx context.Context) *api.ExportGap {
	earlier := r.periodsBeforeStart()
	if len(earlier) == 0 {
		return nil
	}

	// The other program may have stopped just before the table's first rows.
	earlier = append(earlier, r.calendar.periodOf(earlier[len(earlier)-1]-1).Start)
	hasFolder := func(i int) bool { return r.mayHaveFiles(ctx, r.periodAt(earlier[i])) }

	// Each look costs a request, so the steps back double until one finds a folder.
	missing, found := 0, 0
	for !hasFolder(found) {
		if found == len(earlier)-1 {
			return nil
		}
		missing = found + 1
		found = min(2*found+1, len(earlier)-1)
	}
	missing += sort.Search(found-missing, func(i int) bool { return hasFolder(missing + i) })
	if missing == 0 {
		return nil
	}

	first, last := r.periodAt(earlier[missing-1]), r.periodAt(earlier[0])
	return &api.ExportGap{
		Start:  api.Instant(first.Start),
		Folder: r.calendar.folderOf(first),
		Rows:   r.rowsBefore(last.End) - r.rowsBefore(first.Start),
	}
}

// periodsBeforeStart returns the starts of the periods with rows that an earlier start would publish now,
// from the newest.
func (r *round) periodsBeforeStart() (starts []int64) {
	if !r.index.hasPeriods() || r.Export.Start.IsZero() {
		return nil
	}

	rows := byPeriod{}
	for _, t := range r.index.Tablets {
		rows.add(t.Rows, 1)
	}

	firstIncomplete := r.calendar.periodOf(r.snapshot.CompleteThrough - r.Export.Wait.Microseconds())
	for _, start := range slices.Backward(slices.Sorted(maps.Keys(rows))) {
		if r.index.KeptFrom <= start && start < min(r.followedFrom, firstIncomplete.Start) {
			starts = append(starts, start)
		}
	}
	return starts
}

// mayHaveFiles reports whether a period's folder is not known to be empty. The export needs no right to
// list the other program's folders, so an error must not fail it.
func (r *round) mayHaveFiles(ctx context.Context, period span) bool {
	r.Progress()
	names, err := r.Place.List(ctx, r.calendar.folderOf(period))
	return err != nil || len(slices.DeleteFunc(names, isHidden)) > 0
}

// countBeforeStart records the changes of a period without a folder of the export. They count once the
// first folder is published, because until then the other program may still write them.
func (r *round) countBeforeStart(start, changes int64) {
	x := r.index
	if r.Export.Start.IsZero() || start >= r.followedFrom || !x.Folders[r.followedFrom].isPublished() {
		return
	}

	if x.BeforeStart == nil {
		x.BeforeStart = byPeriod{}
	}
	x.BeforeStart[start] += changes
}

// changesBeforeStart returns the sum of those changes, without the periods that an earlier start has added.
func (r *round) changesBeforeStart() (changes int64) {
	for start, count := range r.index.BeforeStart {
		if r.index.Folders[start] == nil {
			changes += count
		}
	}
	return changes
}
