package connector

import (
	"sync"
	"time"
)

// clock is a node's wall clock: off by some seconds, too fast or too slow, and occasionally reset.
// As in a real process, timeouts and ages do not use it.
type clock struct {
	mu    sync.Mutex
	since time.Time // when off was exact
	off   time.Duration
	drift float64 // seconds gained per second
}

func newClock() *clock { return &clock{since: time.Now()} }

func (c *clock) now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now().Round(0)
	return now.Add(c.off + time.Duration(c.drift*float64(now.Sub(c.since.Round(0)))))
}

// set offsets the clock from the true time by off.
func (c *clock) set(off time.Duration, drift float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.since, c.off, c.drift = time.Now(), off, drift
}

// clockJumpMax is well below the tables' history, because a wrong clock can make a read look too
// far back.
const clockJumpMax = 10 * time.Minute

// skewClocks sets every node's clock off by some seconds, with a drift of up to 1 %.
func (s *simulation) skewClocks() {
	for _, id := range s.ids() {
		s.clocks[id].set(time.Duration(s.rng.Int64N(int64(10*time.Second)))-5*time.Second, (s.rng.Float64()-0.5)/50)
	}
}

// jumpClock moves a node's clock forward or back by minutes.
func (s *simulation) jumpClock(id string) {
	off := time.Duration(s.rng.Int64N(2*int64(clockJumpMax))) - clockJumpMax
	s.note("the clock of %s is set off by %v", id, off)
	s.readClocks()
	s.clocks[id].set(off, 0)
}

// misclock sets one node's clock off by a day or a year until the next heal. Half of the time the
// node boots with it.
func (s *simulation) misclock(id string) {
	s.correctClock()
	off := []time.Duration{24 * time.Hour, 365 * 24 * time.Hour, -24 * time.Hour, -365 * 24 * time.Hour}[s.rng.IntN(4)]
	s.note("the clock of %s is wrong by %v", id, off)
	s.readClocks()
	s.misclocked = id
	s.clocks[id].set(off, 0)
	if s.rng.IntN(2) == 0 {
		s.renew(id, false)
	}
	if s.nodes[id] != nil {
		if stream, _, err := s.readAt(id, s.streams[0].table, 0, rowColumns, lookLimit); err == nil {
			stream.Close()
		}
	}
}

func (s *simulation) correctClock() {
	if s.misclocked != "" {
		s.readClocks()
		s.clocks[s.misclocked].set(0, 0)
		s.misclocked = ""
	}
}
