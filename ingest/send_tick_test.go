package ingest

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A lone record is sent at once, a trickle only on the tick, and a heavy load between ticks too.
func TestTrickleSharesTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		var mu sync.Mutex
		var sent []time.Time
		w.connector(w.countingSender(func([]byte) {
			mu.Lock()
			defer mu.Unlock()
			sent = append(sent, time.Now())
		}))
		total := 0
		// produce writes a batch every 7 ms after a pause, and counts the entries on and off the tick.
		produce := func(batches, records int) (on, off int) {
			time.Sleep(time.Until(time.Now().Truncate(tickEvery).Add(3*tickEvery + 1500*time.Microsecond)))
			mu.Lock()
			sent = nil
			mu.Unlock()
			for range batches {
				w.produce("app", 0, total, records)
				total += records
				time.Sleep(7 * time.Millisecond)
			}
			w.awaitRows(total)
			mu.Lock()
			defer mu.Unlock()
			for _, at := range sent {
				if at.Truncate(tickEvery).Equal(at) {
					on++
				}
			}
			return on, len(sent) - on
		}
		produce(1, 1)
		if on, off := produce(1, 20); on != 0 || off < 2 {
			t.Errorf("a lone write: %d entries waited for the tick, and %d did not", on, off)
		}
		if on, off := produce(100, 1); on < 13 || off != 1 {
			t.Errorf("a trickle: %d entries on the tick and %d off it, want all but the first on it", on, off)
		}
		if on, off := produce(20, 100); off < 4*on {
			t.Errorf("a heavy load: %d entries waited for the tick, and only %d did not", on, off)
		}
		w.exactlyOnce(map[int32][]int{0: ids(total)})
	})
}
