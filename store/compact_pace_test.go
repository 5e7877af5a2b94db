package store

import (
	"math"
	"testing"
	"testing/synctest"
	"time"
)

func TestCompactionPacing(t *testing.T) {
	const ms = time.Millisecond
	tablet := benchTablet(t, eventSchema())
	tablet.manager.cancel()
	<-tablet.manager.done
	synctest.Test(t, func(t *testing.T) {
		pace := newCompactPacer(tablet)
		step := func() { pace.step(t.Context()) }
		check := func(what string, worked, want time.Duration) {
			t.Helper()
			time.Sleep(worked)
			begin := time.Now()
			step()
			if time.Since(begin) != want {
				t.Errorf("%s: got a rest of %s, want %s", what, time.Since(begin), want)
			}
		}
		check("within a slice", ms, 0)
		check("at its end", ms, 6*ms)
		check("the disk hung", time.Hour, 250*ms)
		w := <-tablet.manager.workers
		check("a flush is encoded", 2*ms, 60*ms)
		tablet.manager.returnWorker(w)

		tablet.Apply(numbered(tablet, eventEntries(eventSchema(), 100, 100, false)))
		check("rows come", 2*ms, 6*ms)
		tablet.Apply(numbered(tablet, eventEntries(eventSchema(), 8000, 8000, false)))
		check("rows queue", 2*ms, 60*ms)
		check("between their bursts", 2*ms, 60*ms)
		time.Sleep(queuedFor)
		pace.since = time.Now()
		check("the backlog is over", 2*ms, 6*ms)

		tablet.manager.debt.Store(math.Float64bits(0.2))
		check("files pile up", 2*ms, 3*ms)
		tablet.manager.debt.Store(math.Float64bits(1))
		check("it is behind", 2*ms, 0)
		tablet.manager.debt.Store(0)

		step = tablet.followerPace(t.Context())
		tablet.mu.waiting = make([]waitingCommit, 2)
		check("a follower's flush waits", 2*ms, 0)
		tablet.mu.waiting = nil
		check("none waits", 0, 6*ms)
		check("a slow copy", copyLimit/2, 250*ms)
		check("it has no time left", 2*ms, 0)
	})
}
