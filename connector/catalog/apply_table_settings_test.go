package catalog

import (
	"fmt"
	"strings"
	"testing"

	"nyala/store/vfs"
)

// TestRetainChanges adds, extends, shortens and removes a table's retention. None of that needs a
// new table, and dropped ranges stay dropped.
func TestRetainChanges(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	spec := events("events", 1, 1)
	spec.RangesMax, spec.Ahead = 0, 0
	plan := func(days, today int64) string {
		spec.Retain = days * microsPerDay
		return fmt.Sprint(r.reconcile(Wanted{Tables: []TableSpec{spec}}, Micros(day(int(today)))))
	}
	r.reconcile(Wanted{Tables: []TableSpec{spec}}, 0)
	for d := 90; d < 100; d++ {
		r.want(Done, EnsureRange{Table: "events", Value: day(d)})
	}
	r.putToSleep("events")
	r.want(Done, RaiseFormat{3})
	for _, step := range []struct {
		retain, today int64
		changes       bool
		ranges        string
	}{
		{3, 100, true, "97 98 99"},
		{30, 101, true, "97 98 99"}, // 98 would have been the floor of 3 days
		{0, 102, true, "97 98 99"},
		{0, 200, false, "97 98 99"},
		{4, 102, true, "98 99"},
	} {
		if got := plan(step.retain, step.today); strings.Contains(got, "set_retain") != step.changes {
			t.Errorf("%d days on day %d: got %s, want a change: %v", step.retain, step.today, got, step.changes)
		}
		if got := r.lows("events"); got != step.ranges {
			t.Errorf("%d days on day %d: got the ranges %s, want %s", step.retain, step.today, got, step.ranges)
		}
	}
	r.want(BelowFloor, EnsureRange{Table: "events", Value: day(97)})
	r.want(Malformed, SetRetain{"events", -1})
	r.want(TableNotFound, SetRetain{"none", 1})
}
