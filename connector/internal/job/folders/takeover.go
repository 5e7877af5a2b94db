package folders

// How an export with a start joins the folders of another program, usually the ETL that it replaces.

import (
	"context"
	"io"
	"path"
	"slices"
	"sort"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/store/parquetin"
)

const (
	// lookBackPeriods bounds the search for the other program's last folder. With hours, it is six weeks.
	lookBackPeriods = 1000

	// A sample of that folder's times has up to this many rows. A file with larger pages is not sampled,
	// because a page must fit in memory.
	sampledTimes     = 10_000
	sampledPageBytes = 8 << 20
)

// takeover has what is wrong between the other program's last folder and the export's first.
type takeover struct {
	gap   *api.ExportGap
	shift *api.ExportShift
}

// checkTakeover finds nothing in a destination without earlier folders, whose owner wants to skip the
// history. It has no error, because an export needs no right to read the other program's folders.
func (r *round) checkTakeover(ctx context.Context) (found takeover) {
	earlier := r.periodsBeforeStart()
	last, names, exists := r.findLastFolder(ctx, earlier)
	if !exists {
		return found
	}

	// With another time zone, the gap would be a wrong one too.
	found.shift = r.findShift(ctx, earlier[last], names)
	if found.shift != nil {
		return found
	}

	missing := earlier[:last]
	isUnfinished := r.lacksMarker(ctx, names, earlier[last+1:])
	if isUnfinished {
		missing = earlier[:last+1]
	}

	// An earlier start could not write the periods whose rows the table has dropped.
	missing = slices.DeleteFunc(missing, func(period span) bool { return period.Start < r.index.KeptFrom })
	if len(missing) == 0 {
		return found
	}

	first := missing[len(missing)-1]
	found.gap = &api.ExportGap{
		Start:      api.Instant(first.Start),
		Folder:     r.calendar.folderOf(first),
		Unfinished: isUnfinished && len(missing) == last+1,
		Rows:       r.rowsBefore(missing[0].End) - r.rowsBefore(first.Start),
	}
	return found
}

// periodsBeforeStart lists the periods before the export's start that are complete, from the newest.
func (r *round) periodsBeforeStart() (periods []span) {
	if !r.index.hasPeriods() || r.Export.Start.IsZero() {
		return nil
	}

	// Once the export's first folder is published, they all are, even while the table's completeness is unknown.
	end := r.followedFrom
	if !r.index.Folders[r.followedFrom].isPublished() {
		if r.snapshot.CompleteThrough == 0 {
			return nil
		}
		end = min(end, r.calendar.periodOf(r.snapshot.CompleteThrough-r.Export.Wait.Microseconds()).Start)
	}

	for len(periods) < lookBackPeriods {
		period := r.calendar.periodOf(end - 1)
		periods = append(periods, period)
		end = period.Start
	}
	return periods
}

// findLastFolder returns the position of the newest period that has a folder, and the names in it. There
// are none if it cannot be listed.
func (r *round) findLastFolder(ctx context.Context, earlier []span) (last int, names []string, exists bool) {
	listed := map[int][]string{}
	hasFolder := func(i int) bool {
		names, err := r.visibleNames(ctx, earlier[i])
		listed[i] = names
		return err != nil || len(names) > 0 // one that cannot be listed is not known to be missing
	}

	// Each look costs a request, so the steps back grow, and the last step is then bisected. They can miss
	// only a program whose folders cover less than an eighth of the gap.
	for from, i := 0, 0; i < len(earlier); from, i = i+1, i+1+i/8 {
		if hasFolder(i) {
			last = from + sort.Search(i-from, func(k int) bool { return hasFolder(from + k) })
			return last, listed[last], true
		}
	}
	return 0, nil, false
}

// lacksMarker reports whether a folder's names have no marker, although the folder before it has one.
// Some programs write no markers at all.
func (r *round) lacksMarker(ctx context.Context, names []string, earlier []span) bool {
	if len(names) == 0 || slices.Contains(names, markerName) || len(earlier) == 0 {
		return false
	}

	before, _ := r.visibleNames(ctx, earlier[0])
	return slices.Contains(before, markerName)
}

// findShift describes the other program's folder of a period, if its times all belong in other folders.
// That program then has another time zone. A few such times prove nothing, because it may sort events by
// their arrival.
func (r *round) findShift(ctx context.Context, period span, names []string) *api.ExportShift {
	i := slices.IndexFunc(names, func(name string) bool { return !strings.HasPrefix(name, "_") && !r.isOwnFile(name) })
	if i < 0 {
		return nil
	}

	dir := r.calendar.folderOf(period)
	times := r.sampleTimes(ctx, path.Join(dir, names[i]))
	if len(times) == 0 || slices.ContainsFunc(times, func(at int64) bool { return period.Start <= at && at < period.End }) {
		return nil
	}

	// The result names no time itself, because a purge could not erase that value from the status.
	slices.Sort(times)
	return &api.ExportShift{Folder: dir, RowsBelongIn: r.calendar.folderOf(r.calendar.periodOf(times[len(times)/2]))}
}

// sampleTimes returns the first values of the export's by in a Parquet file. It returns none if it cannot
// read them, or if they have no time zone.
func (r *round) sampleTimes(ctx context.Context, name string) (times []int64) {
	defer func() {
		if recover() != nil { // this is how parquetin reports a damaged file
			times = nil
		}
	}()

	file, size, err := r.Place.Open(ctx, name)
	if err != nil {
		return nil
	}
	defer file.Close()

	in, err := parquetin.OpenLimited(io.NewSectionReader(file, 0, size), sampledPageBytes)
	if err != nil {
		return nil
	}
	column := slices.IndexFunc(in.Names, func(name string) bool { return strings.EqualFold(name, r.Export.By) })
	if column < 0 {
		return nil
	}

	for range sampledTimes {
		if in.Next() != nil {
			break
		}
		if at, isInstant := in.Take(column).(time.Time); isInstant {
			times = append(times, at.UnixMicro())
		}
	}
	return times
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
