package control

// Carries the nodes' downtime over from one leader of the system group to the next.

import (
	"maps"
	"sync"
	"time"
)

// Silence is how long each unresponsive node has been silent. Responsive nodes are not listed.
type Silence map[string]time.Duration

// silenceMemory holds the silence that this node last measured as a leader, or received from one.
// It stores durations rather than timestamps, so neither a wrong clock nor a stop of the entire
// cluster adds to them.
type silenceMemory struct {
	mu struct {
		sync.Mutex
		silence Silence
		counted bool // this node leads, and has measured it
	}
}

// Silence returns what this node knows about silent nodes. counted is true if it leads, and has
// measured the silence itself.
func (h *Healer) Silence() (s Silence, counted bool) {
	m := &h.memory.mu
	m.Lock()
	defer m.Unlock()
	return maps.Clone(m.silence), m.counted
}

// Learn merges the result of Silence on another node. Only a leader's measurement ends a silence.
// It never shortens one, because a newly started leader may not know about the time before.
func (h *Healer) Learn(s Silence, counted bool) { h.memory.merge(s, counted) }

func (m *silenceMemory) setCounted(counted bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.counted = counted
}

// merge raises the memory to s and returns it. If s is complete, nodes that are not in it are
// forgotten.
func (m *silenceMemory) merge(s Silence, complete bool) Silence {
	m.mu.Lock()
	defer m.mu.Unlock()
	next := Silence{}
	if !complete {
		maps.Copy(next, m.mu.silence)
	}
	for name, d := range s {
		next[name] = max(d, m.mu.silence[name])
	}
	m.mu.silence = next
	return maps.Clone(next)
}
