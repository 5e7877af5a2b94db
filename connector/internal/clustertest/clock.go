package clustertest

// The wall clocks of the nodes.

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

func (c *clock) Now() time.Time {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now().Round(0)
	return now.Add(c.off + time.Duration(c.drift*float64(now.Sub(c.since.Round(0)))))
}

// Set offsets the clock from the true time by off.
func (c *clock) Set(off time.Duration, drift float64) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.since, c.off, c.drift = time.Now(), off, drift
}

// SetClocks offsets the clocks of all nodes.
func (c *Cluster) SetClocks(off time.Duration) {
	for _, clock := range c.Clocks {
		clock.Set(off, 0)
	}
}
