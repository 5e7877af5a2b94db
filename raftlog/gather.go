package raftlog

// Proposals that wait for each other, so that they share frames and syncs.

import (
	"sync/atomic"
	"time"
)

// gatherFor is how long the first proposal waits. All nodes send the entries of a trickle on the same
// tick, so it covers a network hop and the skew of their clocks.
const gatherFor = 3 * time.Millisecond

// gathering releases the proposals that may be delayed (wait.MayDelay) together, over all groups that
// this node leads. Otherwise its own entries would be synced and sent before those of the other nodes
// arrive, and each of these again.
type gathering struct {
	open atomic.Pointer[chan struct{}]
}

// join returns a channel that is closed when the current gathering ends. It starts one if needed.
func (g *gathering) join() <-chan struct{} {
	for {
		if open := g.open.Load(); open != nil {
			return *open
		}
		end := make(chan struct{})
		if g.open.CompareAndSwap(nil, &end) {
			time.AfterFunc(gatherFor, func() { close(*g.open.Swap(nil)) })
			return end
		}
	}
}
