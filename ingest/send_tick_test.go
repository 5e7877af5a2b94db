package ingest

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/internal/wait"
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

// In a large cluster, even a lone write waits for the tick, which is longer. A trickle is fetched just
// before it, and a backlog at once.
func TestLargeClusterFetchesBeforeTick(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		var entries, offTick, fetches atomic.Int64
		sender := NewSender(SenderOptions{
			Nodes: func() int { return 12 },
			Write: func(ctx context.Context, tablet uint64, entry []byte) (Answer, error) {
				entries.Add(1)
				if now := time.Now(); !now.Truncate(tickMax).Equal(now) {
					offTick.Add(1)
				}
				if !wait.MayDelay(ctx) && len(entry) < 1<<10 {
					t.Error("the leader may not hold a small entry for those of other nodes")
				}
				return w.write(ctx, tablet, entry)
			},
		})
		t.Cleanup(sender.Close)

		var fetched atomic.Int64 // records
		var slowest time.Duration
		var mu sync.Mutex
		w.connector(func(o *setup) {
			o.Sender = sender
			o.Reached = func(p Point) {
				if p == Fetched {
					fetches.Add(1)
				}
			}
			o.Freshness = func(seconds float64, rows int) {
				mu.Lock()
				defer mu.Unlock()
				if fetched.Add(int64(rows)) > 1 { // the first record waits for the group
					slowest = max(slowest, time.Duration(seconds*float64(time.Second)))
				}
			}
		})
		w.produce("app", 0, 0, 1)
		w.awaitRows(1)

		const trickle = 500
		for id := 1; id <= trickle; id++ {
			time.Sleep(4 * time.Millisecond)
			w.produce("app", 0, id, 1)
		}
		w.awaitRows(trickle + 1)
		mu.Lock()
		if offTick.Load() > 0 || fetches.Load() > trickle/8 || slowest > tickMax+fetchLead+5*time.Millisecond {
			t.Errorf("a trickle: %d of %d entries off the tick, %d fetches, and a row after %v",
				offTick.Load(), entries.Load(), fetches.Load(), slowest)
		}
		mu.Unlock()

		total := trickle + 1
		for range 40 {
			w.produce("app", 0, total, 500)
			total += 500
			time.Sleep(10 * time.Millisecond)
		}
		w.awaitRows(total)
		if offTick.Load() < 20 {
			t.Errorf("a heavy load: only %d entries did not wait for the tick", offTick.Load())
		}
		w.exactlyOnce(map[int32][]int{0: ids(total)})
	})
}
