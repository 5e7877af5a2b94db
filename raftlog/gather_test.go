package raftlog

import (
	"context"
	"sync"
	"testing"
	"time"

	"nyala/internal/wait"
)

// TestGathering: the proposals of three nodes reach the leader together if they may be delayed, and
// no other proposal waits.
func TestGathering(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.net.SetLatency(ms, ms+1)
		w.groups = []GroupID{7, 8}
		w.boot("n1", "n2", "n3")
		time.Sleep(time.Second)
		// propose returns when each node's entry was appended, relative to the call.
		propose := func(ctx context.Context) (first, last time.Duration) {
			var all sync.WaitGroup
			begin := time.Now()
			for _, n := range w.nodes {
				all.Go(func() {
					if _, err := n.log.Group(8).Propose(ctx, command("row")); err != nil {
						t.Error(err)
					}
				})
			}
			all.Wait()
			time.Sleep(time.Second)
			log := w.nodes[0].log.wal.Group(8)
			a, _ := log.Get(log.Last() - 2)
			b, _ := log.Get(log.Last())
			return fromUnixNano(a.AppendedAt).Sub(begin), fromUnixNano(b.AppendedAt).Sub(begin)
		}
		propose(t.Context()) // connects the followers
		if first, last := propose(t.Context()); first != 0 || last >= gatherFor {
			t.Errorf("urgent entries were appended after %v to %v", first, last)
		}
		if first, last := propose(wait.WithDelay(t.Context())); first != gatherFor || last != gatherFor {
			t.Errorf("delayed entries were appended after %v to %v, want %v", first, last, gatherFor)
		}
		w.finish()
	})
}
