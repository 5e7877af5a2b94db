//go:build external

package clients

import (
	"fmt"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nyala/test/clients/internal/driver"
	"nyala/test/internal/rig"
)

// loops repeats some work while a test disturbs the cluster. Any error fails the test.
type loops struct {
	t       *testing.T
	rounds  map[string]*atomic.Int64 // completed
	stopped atomic.Bool
	running sync.WaitGroup
}

func newLoops(t *testing.T) *loops { return &loops{t: t, rounds: map[string]*atomic.Int64{}} }

func (l *loops) start(name string, work func(round int) error) {
	rounds := new(atomic.Int64)
	l.rounds[name] = rounds
	l.running.Go(func() {
		for ; !l.stopped.Load(); rounds.Add(1) {
			if err := work(int(rounds.Load())); err != nil {
				l.t.Errorf("%s: %v", name, err)
				return
			}
		}
	})
}

// await waits until each loop has completed more rounds.
func (l *loops) await(more int64) {
	targets := map[*atomic.Int64]int64{}
	for _, rounds := range l.rounds {
		targets[rounds] = rounds.Load() + more
	}
	for rounds, target := range targets {
		rig.Wait{Every: 5 * time.Millisecond}.Await(l.t, "the loops", func() error {
			return rig.Expect(rounds.Load() >= target || l.t.Failed(), "round %d is not complete", target)
		})
	}
}

// completed reports whether each loop has completed that many rounds.
func (l *loops) completed(least int64) bool {
	for _, rounds := range l.rounds {
		if rounds.Load() < least {
			return false
		}
	}
	return true
}

func (l *loops) stop() {
	l.stopped.Store(true)
	l.running.Wait()
}

// callAll makes calls up to the first error, and returns the last response.
func callAll(d *driver.Driver, requests ...driver.Request) (got driver.Response, err error) {
	for _, r := range requests {
		r.Client = "only"
		got = d.Call(r)
		if got.Error != nil {
			return got, fmt.Errorf("%s: %s", r.Call, got.Error)
		}
	}
	return got, nil
}

func mustCall(t *testing.T, d *driver.Driver, requests ...driver.Request) {
	t.Helper()
	_, err := callAll(d, requests...)
	rig.Check(t, err)
}
