package ingest

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestEntryRateIsSharedFairly lets a hundred tablets request turns continuously. Together they get
// the rate, each gets its share, and an occasional caller does not wait.
func TestEntryRateIsSharedFairly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tablets, rate = 100, 1000
		p := newEntryLimiter(rate)
		ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
		defer cancel()
		var wg sync.WaitGroup
		var turns [tablets]int
		for i := range turns {
			wg.Go(func() {
				for p.wait(ctx); ctx.Err() == nil; p.wait(ctx) {
					turns[i]++
					time.Sleep(time.Millisecond) // the entry is in flight
				}
			})
		}
		wg.Wait()
		for i, n := range turns {
			if n < 90 || n > 110 {
				t.Errorf("tablet %d had %d turns in ten seconds, want 100", i, n)
			}
		}
		time.Sleep(time.Second)
		began := time.Now()
		for range turnsSaved {
			p.wait(t.Context())
		}
		if waited := time.Since(began); waited > 0 {
			t.Errorf("an idle sender waited for %s", waited)
		}
	})
}

// TestQueueRestsAfterSmallEntry sends a record every 100 us to tablets that respond in 1 ms: they
// get an entry every 8 ms. A backlog of full entries is sent without resting, however few rows fill
// one.
func TestQueueRestsAfterSmallEntry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const tablets, steady, backlog, entryRows = 4, 1000, 20_000, 100
		w := newWorld(t, map[string]int32{"app": 1})
		var entries, last atomic.Int64
		sender := NewSender(SenderOptions{EntryRows: entryRows, EntryRate: 1e6, Write: func(_ context.Context, tablet uint64,
			entry []byte) (Answer, error) {
			time.Sleep(time.Millisecond)
			entries.Add(1)
			last.Store(time.Now().UnixNano())
			w.mu.Lock()
			defer w.mu.Unlock()
			return w.apply(w.mu.tablets[tablet], entry), nil
		}})
		defer sender.Close()
		defer w.connector(func(o *setup) { o.Sender, o.ChunkRows = sender, entryRows }).stop()
		w.produce("app", 0, 0, trickleRows) // too many for the tick
		w.awaitRows(trickleRows)
		// period is the mean time from one entry of a tablet to the next.
		period := func(rows int, produce func()) time.Duration {
			began := time.Now()
			entries.Store(0)
			produce()
			w.awaitRows(rows)
			return time.Unix(0, last.Load()).Sub(began) * tablets / time.Duration(entries.Load())
		}
		if got := period(steady, func() {
			for id := trickleRows; id < steady; id++ {
				w.produce("app", 0, id, 1)
				time.Sleep(100 * time.Microsecond)
			}
		}); got < 7*time.Millisecond || got > 9*time.Millisecond {
			t.Errorf("a steady load: an entry every %s, want 8ms", got)
		}
		if got := period(steady+backlog, func() { w.produce("app", 0, steady, backlog) }); got > 2*time.Millisecond {
			t.Errorf("a backlog: an entry every %s, want about 1ms", got)
		}
	})
}
