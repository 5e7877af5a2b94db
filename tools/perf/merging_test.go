package perf

import "testing"

func TestMerging(t *testing.T) {
	m := merging{all: 7}
	for i, merges := range []bool{false, false, true, true, true, false, false, false} {
		var fresh distribution
		fresh.add(float64(10-i), 1)
		m.add(second{Merging: merges, Events: int64(i), EventsPerSecond: float64(60 * i)}, &fresh)
	}
	if !m.finish() || m.With.EventsPerSecond != 210 || m.With.FreshP99 != 7 || m.Without.EventsPerSecond != 360 || m.Without.FreshP99 != 4 {
		t.Errorf("got %+v", m)
	}
	var calm merging
	calm.add(second{}, &distribution{})
	if calm.finish() {
		t.Error("a phase without merges has a comparison")
	}
}

// TestPartitionWithoutOwner checks that a partition's progress still counts while no node reports
// it.
func TestPartitionWithoutOwner(t *testing.T) {
	var c cluster
	c.raiseDecided(map[int32]int64{0: 10, 1: 20})
	if got := c.raiseDecided(map[int32]int64{0: 15}); got != 35 {
		t.Errorf("got %d, want 35", got)
	}
}
