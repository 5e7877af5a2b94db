package catalog

import (
	"testing"

	"pgregory.net/rapid"

	"nyala/store/vfs"
)

// ask requests the range for a value as a record would, at a time in days.
func (r *replica) ask(value int64, today int) Code {
	r.t.Helper()
	t, _ := r.Snapshot().Table("events")
	cmd, rejected, err := r.Snapshot().PlanRange(t, value, Micros(day(today)))
	if err != nil {
		return RangesFull
	}
	if rejected {
		return TooManyRanges
	}
	return r.propose(cmd).Code
}

// agedTable returns a table that was created on day 0 and is days old, with a range for each day
// outside an outage.
func agedTable(t *testing.T, days, outage int) *replica {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	spec := events("events", 1, 1)
	spec.Ahead, spec.RangesMax = 2, 16
	r.want(Done, CreateTable{spec})
	for d := range days - outage {
		r.want(Done, EnsureRange{Table: "events", Value: day(d), Scheduled: true})
	}
	return r
}

// TestScheduledRangesAreAlwaysCreated expects a range for every day of the table's life, however
// many it has.
func TestScheduledRangesAreAlwaysCreated(t *testing.T) {
	const today = 30
	r := agedTable(t, today, 10)
	for d := today - 10; d <= today+remoteRanges; d++ { // an outage, today, and what is ahead
		if code := r.ask(day(d), today); code != Done {
			t.Fatalf("day %d: got %s, want %s", d, code, Done)
		}
	}
	if code := r.ask(day(today+remoteRanges+1), today+1); code != Done {
		t.Errorf("a day later: got %s, want %s", code, Done)
	}
}

// TestUnrecordedRejectionIsPermanent requests ranges in any order as time passes. An unrecorded
// rejection is still permanent.
func TestUnrecordedRejectionIsPermanent(t *testing.T) {
	rapid.Check(t, func(rt *rapid.T) {
		r := agedTable(t, 3, 0)
		table, _ := r.Snapshot().Table("events")
		next := *table
		for i := range rejectedMax/2 + rapid.IntRange(-3, 3).Draw(rt, "remembered") { // far below the ranges requested here
			next.Refused = append(next.Refused, day(i-100_000)-microsPerDay/2)
		}
		work := r.Snapshot().edit()
		work.Tables = put(work.Tables, &next, tableID)
		r.view.Store(work)
		rejected := map[int]bool{}
		for today := 3; today < 60; today++ {
			for _, d := range rapid.SliceOfN(rapid.IntRange(-60, today), 0, 4).Draw(rt, "days") {
				code := r.ask(day(d), today)
				if final := code.Final(); rejected[d] && !final || final && d >= 0 {
					rt.Fatalf("day %d on day %d: got %s, rejected before: %v", d, today, code, rejected[d])
				}
				rejected[d] = code.Final()
			}
		}
	})
}

// TestPlanRangesKeepsTheLimits plans a backfill of 1,000 days, of which 3 have ranges.
func TestPlanRangesKeepsTheLimits(t *testing.T) {
	view := agedTable(t, 3, 0).Snapshot()
	table, _ := view.Table("events")
	var values []int64
	for d := range 1000 {
		values = append(values, day(2-d))
	}
	floored := *table
	floored.Floor = day(-10)
	for _, c := range []struct {
		table      *Table
		most, want int
	}{{table, 500, 500}, {table, 5000, 997}, {&floored, 5000, 10}} {
		if got := view.PlanNextRanges(c.table, values, TimesAt(Micros(day(2))), c.most); len(got) != c.want {
			t.Errorf("at most %d above %d: got %d ranges, want %d", c.most, c.table.Floor, len(got), c.want)
		}
	}
}
