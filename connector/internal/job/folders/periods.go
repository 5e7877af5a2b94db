package folders

// Decides which periods of an export with by are published or rewritten.

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"
	"time"

	"nyala/connector/api"
)

const (
	// Late rows trickle in for days. A change waits for a share of its period's age, so that an old folder
	// is not rewritten for each of them.
	ageShare     = 4
	changeAgeMax = 24 * time.Hour

	// A round reads one snapshot, which the table keeps only for its history. So a backlog takes
	// several rounds.
	roundFolders = 200
	roundRows    = 50_000_000

	// rejectedMax bounds the requests of an export whose start lies years before the end of another program.
	rejectedMax = 100
)

// planPeriods chooses the folders that the round writes.
func (r *round) planPeriods(ctx context.Context) (tasks []*task, _ error) {
	if err := r.findChanges(ctx); err != nil {
		return nil, err
	}

	var rows int64
	for _, period := range r.duePeriods() {
		if len(r.rejected) >= rejectedMax {
			break
		}
		if len(tasks) == roundFolders || rows >= roundRows {
			r.hasMore = true
			break
		}

		t, err := r.planPeriod(ctx, period)
		if err != nil {
			return nil, err
		}
		if t != nil {
			tasks = append(tasks, t)
			rows += t.rows
		}
	}
	return tasks, nil
}

// planPeriod returns the task that writes a period, or nil if it rejects the period.
func (r *round) planPeriod(ctx context.Context, period span) (*task, error) {
	lacksRows := period.Start < r.index.LostBelow || period.End <= r.index.KeptFrom
	if lacksRows && !r.index.Folders[period.Start].isPublished() {
		r.rejected[period.Start] = fmt.Errorf(
			"the table has dropped its rows before %s, so %s cannot be complete: set start to %s or later",
			timeText(r.index.KeptFrom), r.calendar.folderOf(period), timeText(r.calendar.periodOf(r.index.KeptFrom-1).End))
		return nil, nil
	}

	t := &task{span: period}
	for _, tablet := range r.tablets {
		if rows := r.index.Tablets[tablet.ID].Rows[period.Start]; rows > 0 {
			t.tablets = append(t.tablets, tablet)
			t.rows += rows
		}
	}
	return r.prepare(ctx, t)
}

// duePeriods lists the periods to write, from the oldest.
func (r *round) duePeriods() []span {
	due := r.unpublished()
	for _, f := range r.index.Folders {
		if f.isPublished() && r.needsRewrite(f) {
			due = append(due, f.span)
		}
	}

	// After a seek, the table is not even complete for a published period.
	due = slices.DeleteFunc(due, func(period span) bool {
		return r.readyAt(period) > r.snapshot.CompleteThrough || r.handled(period)
	})
	slices.SortFunc(due, compareSpans)
	return due
}

// readyAt returns the time through which the table must be complete before a period is written.
func (r *round) readyAt(period span) int64 { return period.End + r.Export.Wait.Microseconds() }

// unpublished lists the periods that need a folder and have none, from the oldest. Those are the periods
// with rows, and all periods since the export's start, up to the first that is not complete. Of a long
// backlog it has more than one round can write, and it is never empty.
func (r *round) unpublished() []span {
	x := r.index
	found := map[int64]span{}

	for period := r.firstPeriod(); len(found) <= roundFolders+rejectedMax; period = r.periodAt(period.End) {
		if x.Folders[period.Start].isPublished() {
			continue
		}
		found[period.Start] = period
		if r.readyAt(period) > r.snapshot.CompleteThrough {
			break
		}
	}

	add := func(start int64) {
		if _, has := found[start]; !has && start >= r.followedFrom && !x.Folders[start].isPublished() {
			found[start] = r.periodAt(start)
		}
	}
	for _, t := range x.Tablets {
		for start := range t.Rows {
			add(start)
		}
	}
	for start := range x.Folders { // a crashed writer may have left files whose rows are deleted by now
		add(start)
	}
	return slices.SortedFunc(maps.Values(found), compareSpans)
}

// periodAt returns the period that starts at a time.
func (r *round) periodAt(start int64) span {
	if f := r.index.Folders[start]; f != nil {
		return f.span
	}
	return r.calendar.periodOf(start)
}

// firstPeriod returns the period from which each one gets a folder, even without rows.
func (r *round) firstPeriod() span {
	if r.Export.Start.IsZero() {
		return r.calendar.periodOf(max(r.index.Added, r.followedFrom))
	}
	return r.calendar.periodOf(r.followedFrom)
}

// firstFollowed returns the start of the oldest period that the export writes.
func (r *round) firstFollowed() int64 {
	switch e := r.Export; {
	case e.StartIsLocal:
		return r.calendar.periodOf(r.calendar.instantOf(e.Start)).Start
	case !e.Start.IsZero():
		return r.calendar.periodOf(e.Start.UnixMicro()).Start
	case r.index.Earliest == math.MinInt64:
		return math.MinInt64
	}
	return r.calendar.periodOf(r.index.Earliest - 1).End
}

// isSealed reports whether a folder can no longer follow the table. Only a purge changes it.
func (r *round) isSealed(f *folder) bool {
	x := r.index
	if !x.hasPeriods() {
		return f.End <= r.snapshot.Timestamp
	}

	// A rewrite copies the dropped rows from the folder's files, whose columns must be the table's.
	cannotCopy := f.Start < x.KeptFrom && x.Layouts[f.Layout].FirstSchema != r.snapshot.FirstSchema
	return f.Start < r.followedFrom || f.End <= x.KeptFrom || cannotCopy
}

// needsRewrite reports whether a published period is written again now.
func (r *round) needsRewrite(f *folder) bool {
	switch {
	case r.isSealed(f) || (f.Changed == 0 && !f.Writing):
		return false
	case f.Writing:
		return true
	case r.Export.IgnoreChanges:
		return r.purge != nil && !r.canFilter(f)
	case r.Eager || r.purge != nil || f.Start < r.DueBelow:
		return true
	case f.Outdated: // meanwhile, a reader of all folders would misread some
		return true
	case f.Lacks > f.Rows: // these are not stragglers, and a rewrite costs at most twice their number
		return true
	}

	now := r.snapshot.Timestamp
	return now-f.Changed >= min((now-f.End)/ageShare, changeAgeMax.Microseconds())
}

// finalBelow returns a time before which the folders need no more rows of the table.
func (r *round) finalBelow() int64 {
	below := int64(math.MaxInt64)
	for _, period := range r.unpublished() {
		if period.End > r.index.KeptFrom {
			below = min(below, period.Start)
		}
	}

	for _, f := range r.index.Folders {
		awaitsRewrite := f.Writing || (f.Changed != 0 && !r.Export.IgnoreChanges)
		if awaitsRewrite && !r.isSealed(f) {
			below = min(below, f.Start)
		}
	}
	return below
}

// describePeriods sets the times of a result.
func (r *round) describePeriods(out *Result) {
	tableThrough := r.snapshot.CompleteThrough
	unpublished := r.unpublished()

	// The export is complete up to the first period that lacks its marker. It promises nothing about the
	// time before its start.
	for _, f := range r.index.Folders {
		if f.isPublished() && f.End <= unpublished[0].Start {
			out.CompleteThrough = max(out.CompleteThrough, api.Instant(f.End))
		}
	}
	if r.Export.Start.IsZero() && tableThrough != 0 { // the older periods without rows need no marker
		ready := r.calendar.periodOf(tableThrough - r.Export.Wait.Microseconds()).Start
		if through := min(ready, unpublished[0].Start); through > r.followedFrom {
			out.CompleteThrough = max(out.CompleteThrough, api.Instant(through))
		}
	}
	if r.Export.Start.IsZero() {
		out.Folders.SkippedRows = r.rowsBefore(r.followedFrom)
	}
	out.Folders.ChangesBeforeStart = r.changesBeforeStart()
	out.Folders.Gap = r.takeover.gap
	out.Folders.Shift = r.takeover.shift

	// The export is as far behind as its oldest period that should have been written.
	out.TableThrough = api.Instant(min(tableThrough, r.readyAt(unpublished[0])))
	for start := range r.rejected {
		if f := r.index.Folders[start]; f.isPublished() && f.Changed != 0 {
			out.TableThrough = min(out.TableThrough, api.Instant(f.Changed))
		}
	}

	out.NextDue = math.MaxInt64
	for _, period := range unpublished {
		if ready := r.readyAt(period); ready > tableThrough {
			out.NextDue = min(out.NextDue, ready)
		}
	}
	if tableThrough == 0 { // the result has no times, so another run follows as soon as it can have them
		out.NextDue = 1
	}
}

// rowsBefore counts the table's rows in the periods that start before a time.
func (r *round) rowsBefore(at int64) (rows int64) {
	for _, t := range r.index.Tablets {
		for start, count := range t.Rows {
			if start < at {
				rows += count
			}
		}
	}
	return rows
}
