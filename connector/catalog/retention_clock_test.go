package catalog

import (
	"math"
	"testing"
	"time"

	"nyala/store/vfs"
)

func TestRetentionClockFollowsMonotonicTime(t *testing.T) {
	const hour = Micros(time.Hour / time.Microsecond)
	s := &Snapshot{RetentionClock: 1000 * hour}
	for now, want := range map[Micros]Micros{1100 * hour: 1100 * hour, 9000 * hour: 1101 * hour, hour: 1099 * hour} {
		if got := s.RetentionClockAfter(100*time.Hour, now, now); got != want {
			t.Errorf("the clocks show hour %d: got hour %d, want %d", now/hour, got/hour, want/hour)
		}
	}
}

func TestRetentionClockCommands(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{5})
	r.want(Done, CreateTable{events("events", 1, 1)})
	r.want(Done, DropRanges{Table: "events", Below: 9 * microsPerDay})
	lower := LowerFloor{Table: "events", From: 9 * microsPerDay, Floor: math.MinInt64}
	r.want(NotReady, SetRetentionClock{To: 5})
	r.want(NotReady, lower)
	r.want(Done, RaiseFormat{6})
	r.want(Done, SetRetentionClock{To: 5})
	r.want(Unchanged, SetRetentionClock{To: 6}) // from a leader that has not seen the last one
	r.want(Done, SetRetentionClock{To: 3, Confirmed: true})
	r.want(Malformed, LowerFloor{Table: "events", From: 9 * microsPerDay, Floor: 7})
	r.want(Done, lower)
	r.want(Done, DropRanges{Table: "events", Below: 2 * microsPerDay})
	r.want(Unchanged, lower) // a late duplicate
}
