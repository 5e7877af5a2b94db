package progress

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestOverdueStepHasNoEstimate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m Meter
		m.Begin("copying", 100, "rows")
		time.Sleep(8 * time.Second)
		m.Add(80)
		for _, want := range []int64{2, 0} {
			if _, p := m.Report(); p.RemainingSeconds != want {
				t.Errorf("got %d s left, want %d", p.RemainingSeconds, want)
			}
			time.Sleep(11 * time.Second)
		}
	})
}
