package control

// Hands the silence of nodes from one leader of the system group to the next.

import (
	"maps"
	"sync"
	"time"
)

// Silence says how long each node has not answered. A node that answers is not in it.
type Silence map[string]time.Duration

// silenceMemory holds the silence that this node last counted as a leader, or heard from one. These
// are durations and no times of day, so neither a wrong clock nor a stop of the whole cluster adds to
// them.
type silenceMemory struct {
	mu struct {
		sync.Mutex
		silence Silence
		counted bool // this node leads, and has counted it
	}
}

// Silence returns what this node knows of silent nodes. counted is true if it leads, and has listened
// itself.
func (h *Healer) Silence() (s Silence, counted bool) {
	m := &h.memory.mu
	m.Lock()
	defer m.Unlock()
	return maps.Clone(m.silence), m.counted
}

// Learn takes what Silence returned on another node. Only a leader's count ends a silence. It never
// shortens one, because a leader that has just started may not know of the time before.
func (h *Healer) Learn(s Silence, counted bool) { h.memory.merge(s, counted) }

func (m *silenceMemory) setCounted(counted bool) {
	m.mu.Lock()
	defer m.mu.Unlock()
	m.mu.counted = counted
}

// merge raises the memory to s and returns it. If s is complete, nodes that are not in it are forgotten.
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
