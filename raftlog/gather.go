package raftlog

// Proposals that wait for each other, so that they share entries, frames and syncs.

import (
	"sync/atomic"
	"time"
)

// Joiner is a StateMachine whose small entries can be replicated as one.
//
// Every node sends rows to every tablet, so a cluster of N nodes with a bucket for each makes N x N
// proposals at a time. An entry costs each replica far more than the few rows that it then has. The
// leader therefore joins the proposals that it finds in its queue, which leaves N entries.
type Joiner interface {
	// MayJoin reports whether an entry may be joined with others.
	MayJoin(entry []byte) bool
	// Join returns a new entry that has the effect of these stamped ones, in their order.
	Join(entries [][]byte) []byte
	// Split returns the result of each of a joined entry's count entries.
	Split(result []byte, count int) [][]byte
}

// joinedBytesMax bounds a joined entry. It is the size of the entries of a backlog.
const joinedBytesMax = 512 << 10

// collect returns the proposals for the next entry, starting with first. If the proposals may be
// delayed, it waits for more until their gathering ends. It also returns the proposal that it has
// dequeued for the entry after that, or nil.
func (g *Group) collect(first *proposal) (together []*proposal, next *proposal) {
	together = []*proposal{first}
	gathered := first.gathered
	if !first.joins {
		if gathered != nil {
			<-gathered
		}
		return together, nil
	}

	for bytes := len(first.data); ; {
		p := g.dequeueBefore(gathered)
		if p == nil {
			return together, nil
		}

		// Entries keep the order of their proposals, so one that cannot join ends the wait.
		bytes += len(p.data)
		if !p.joins || bytes > joinedBytesMax {
			return together, p
		}

		// So does a put, whose client waits for it.
		together = append(together, p)
		if p.gathered == nil {
			gathered = nil
		}
	}
}

// dequeueBefore returns the next proposal, or nil if there is none once end is closed. If end is nil, it
// does not wait.
func (g *Group) dequeueBefore(end <-chan struct{}) *proposal {
	if end != nil {
		select {
		case p := <-g.proposals:
			return p
		case <-end:
		}
	}
	select {
	case p := <-g.proposals:
		return p
	default:
		return nil
	}
}

// entryOf returns the entry for proposals that were stamped.
func (g *Group) entryOf(together []*proposal) []byte {
	if len(together) == 1 {
		return together[0].data
	}
	entries := make([][]byte, len(together))
	for i, p := range together {
		entries[i] = p.data
	}
	return g.sm.(Joiner).Join(entries)
}

// resultsOf returns the result of each of the count proposals of an entry.
func (g *Group) resultsOf(result []byte, count int) [][]byte {
	if count == 1 {
		return [][]byte{result}
	}
	return g.sm.(Joiner).Split(result, count)
}

// All nodes send the entries of a trickle on the same tick. The first proposal waits for a network hop
// and the skew of their clocks. The more nodes there are, the later the last of them is.
const (
	gatherFor     = 3 * time.Millisecond
	gatherPerNode = time.Millisecond
	gatherMax     = 10 * time.Millisecond
)

// gathering releases the proposals that may be delayed (wait.MayDelay) together, over all groups that
// this node leads. Otherwise its own entries would be synced and sent before those of the other nodes
// arrive, and each of these again.
type gathering struct {
	open atomic.Pointer[chan struct{}]
}

// gather returns a channel that is closed when the current gathering ends. It starts one if needed.
func (l *Log) gather() <-chan struct{} {
	g := &l.gathering
	for {
		if open := g.open.Load(); open != nil {
			return *open
		}
		end := make(chan struct{})
		if g.open.CompareAndSwap(nil, &end) {
			time.AfterFunc(l.gatheringLasts(), func() { close(*g.open.Swap(nil)) })
			return end
		}
	}
}

func (l *Log) gatheringLasts() time.Duration {
	l.mu.RLock()
	defer l.mu.RUnlock()
	nodes := len(l.mu.peers) + 1
	return min(max(gatherFor, time.Duration(nodes)*gatherPerNode), gatherMax)
}
