package perf

import "testing"

func TestMerging(t *testing.T) {
	var m merging
	for i, merges := range []bool{false, false, true, true, true, false, false} {
		var fresh distribution
		fresh.add(float64(10-i), 1)
		m.add(second{Merging: merges, EventsPerSecond: float64(60 * i)}, &fresh)
	}
	if !m.finish() || m.With.EventsPerSecond != 210 || m.With.FreshP99 != 7 || m.Without.EventsPerSecond != 140 || m.Without.FreshP99 != 10 {
		t.Errorf("got %+v", m)
	}
	var calm merging
	if calm.add(second{}, &distribution{}); calm.finish() {
		t.Error("a phase without merges has a comparison")
	}
}
