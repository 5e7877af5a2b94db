package ingest

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestScatteredRowsDelayNoOthers has a backlog for 1,000 tablets, which the limiter needs two seconds
// for. A record that follows waits for few of their entries, although some tablets never respond.
func TestScatteredRowsDelayNoOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1, "live": 1})
		wide := eventTable()
		wide.Buckets = 1000
		w.addTable("wide", wide, -everything, everything)
		var hung, live atomic.Int64
		sender := NewSender(SenderOptions{EntryRate: 500, Write: func(ctx context.Context, tablet uint64, entry []byte) (Answer, error) {
			w.mu.Lock()
			to := w.mu.tablets[tablet]
			answer := w.apply(to, entry)
			w.mu.Unlock()
			if to.table == "events" {
				live.Store(time.Now().UnixNano())
			} else if hung.Add(1) <= 2*scatteredInFlight {
				<-ctx.Done()
			}
			return answer, nil
		}})
		defer sender.Close()
		w.produce("app", 0, 0, 4000)
		defer w.connector(func(o *setup) { o.Sender, o.Name, o.Topics = sender, "live", []string{"live"} }).stop()
		time.Sleep(5 * time.Second)
		defer w.connector(func(o *setup) { o.Sender, o.Table, o.Topics = sender, "wide", []string{"app"} }).stop()
		for began := time.Now(); hung.Load() <= 3*scatteredInFlight; time.Sleep(10 * time.Millisecond) {
			if time.Since(began) > 10*time.Second {
				t.Fatalf("got %d entries: tablets that hang block the others", hung.Load())
			}
		}
		began := time.Now()
		w.produce("live", 0, 5000, 1)
		time.Sleep(3 * time.Second)
		if took := time.Unix(0, live.Load()).Sub(began); took < 0 || took > 300*time.Millisecond {
			t.Errorf("a record of another table took %s", took)
		}
	})
}
