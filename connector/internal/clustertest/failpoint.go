package clustertest

// Traps: faults that are injected at failpoints.

import (
	"maps"
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"nyala/store/vfs"
)

// Trap cuts a node's disk and network at the moment it reaches a failpoint. All of the node's
// goroutines continue with a dead disk and network until the node is killed.
type Trap struct {
	Point   string
	Node    string // "" means any
	After   int    // times that the failpoint is passed before the trap fires
	Survive float64
	Hang    time.Duration // how long the node hangs; 0 cuts its power instead
	Hold    chan struct{} // if set, only the goroutine at the failpoint waits, until it is closed
	Fired   chan struct{}
	mu      struct {
		sync.Mutex
		rng    *rand.Rand
		node   string // where it fired
		left   *vfs.Mem
		passed int
	}
}

// traps holds a cluster's traps. At most one is armed.
type traps struct {
	sync.Mutex
	armed  *Trap
	dead   map[string]*Trap         // fired traps by node, until the node is killed
	events map[string]bool          // failpoints reached, and the faults injected there
	hung   map[string]chan struct{} // closed when a hung node resumes
}

// Arm sets a trap, replacing one that has not fired.
func (c *Cluster) Arm(point, node string, after int, survive float64) *Trap {
	t := &Trap{Point: point, Node: node, After: after, Survive: survive}
	c.ArmTrap(t)
	return t
}

// ArmTrap is Arm for a trap that hangs or holds.
func (c *Cluster) ArmTrap(t *Trap) {
	t.Fired = make(chan struct{})
	t.mu.rng = rand.New(rand.NewPCG(c.Rand.Uint64(), 3))
	c.traps.Lock()
	defer c.traps.Unlock()
	c.traps.armed = t
}

// Disarm removes the trap that has not fired.
func (c *Cluster) Disarm() {
	c.traps.Lock()
	defer c.traps.Unlock()
	c.traps.armed = nil
}

// Happened records an event of the test's own.
func (c *Cluster) Happened(event string) {
	c.traps.Lock()
	defer c.traps.Unlock()
	c.traps.happenedLocked(event)
}

// Events returns the failpoints that were reached, the faults that were injected there, and the
// test's own events, sorted.
func (c *Cluster) Events() []string {
	c.traps.Lock()
	defer c.traps.Unlock()
	return slices.Sorted(maps.Keys(c.traps.events))
}

// reachedOn returns the failpoint callback for the node process that is about to start.
func (c *Cluster) reachedOn(id string) func(point string) {
	d, w := c.Disks[id], c.Wires[id]
	return func(point string) {
		for _, o := range c.Observers {
			o.Reached(id, point)
		}
		c.holding.reached(id, point)
		c.traps.Lock()
		c.traps.happenedLocked(point)
		t := c.traps.armed
		hit := t != nil && t.Point == point && (t.Node == "" || t.Node == id) && c.traps.dead[id] == nil && !d.killed.Load()
		if hit {
			t.mu.passed++
			hit = t.mu.passed > t.After
		}
		if !hit {
			c.traps.Unlock()
			return
		}
		c.traps.armed = nil
		if t.Hold != nil {
			t.mu.node = id
			c.traps.Unlock()
			close(t.Fired)
			<-t.Hold
			return
		}
		if t.Hang > 0 {
			c.traps.happenedLocked("hang at " + point)
			t.mu.node = id
			c.traps.Unlock()
			close(t.Fired)
			c.hang(id, t.Hang)
			return
		}
		c.traps.happenedLocked("power cut at " + point)
		if c.traps.dead == nil {
			c.traps.dead = map[string]*Trap{}
		}
		c.traps.dead[id] = t
		t.mu.node, t.mu.left = id, d.Crash(t.mu.rng, t.Survive)
		c.traps.Unlock()
		for _, port := range []string{":7401", ":7481"} {
			c.Net.Isolate(id + port)
			c.Net.Host(id + port).Crash()
		}
		w.Set(true)
		close(t.Fired)
	}
}

// FiredOn returns the node on which the trap has fired.
func (t *Trap) FiredOn() string { return t.mu.node }

func (t *traps) happenedLocked(event string) {
	if t.events == nil {
		t.events = map[string]bool{}
	}
	t.events[event] = true
}

// Trapped reports whether a trap has fired on a node that has not been killed yet.
func (c *Cluster) Trapped(id string) bool {
	c.traps.Lock()
	defer c.traps.Unlock()
	return c.traps.dead[id] != nil
}

// sprung returns the contents of a node's disk if a trap fired there, and reconnects its network.
// It returns nil if none fired.
func (c *Cluster) sprung(id string) *vfs.Mem {
	c.traps.Lock()
	t := c.traps.dead[id]
	delete(c.traps.dead, id)
	c.traps.Unlock()
	if t == nil {
		return nil
	}
	for _, port := range []string{":7401", ":7481"} {
		c.Net.Rejoin(id + port)
	}
	c.Wires[id].Set(false)
	return t.mu.left
}

// HasFired reports whether the trap has fired.
func (t *Trap) HasFired() bool {
	select {
	case <-t.Fired:
		return true
	default:
		return false
	}
}

// Await waits, in the bubble's time, for the trap to fire.
func (t *Trap) Await(limit time.Duration) bool {
	timer := time.NewTimer(limit)
	defer timer.Stop()
	select {
	case <-t.Fired:
	case <-timer.C:
	}
	return t.HasFired()
}
