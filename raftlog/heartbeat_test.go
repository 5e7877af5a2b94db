package raftlog

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestIdleHeartbeats: the heartbeats of idle groups wait in their peer, and not each for a timer of
// raft. No follower goes without one for much more than half of the leader's lease. That holds while
// the groups become idle, and beside a group that is written.
func TestIdleHeartbeats(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.groups = []GroupID{1, 2, 3, 4, 5, 6, 7, 8, 9}
		w.boot("n1", "n2", "n3")
		time.Sleep(idleAfter / 2)
		// look returns which share of the heartbeats was with the peers, during some time.
		look := func(d time.Duration) float64 {
			t.Helper()
			var all, queued int
			for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(7 * ms) {
				synctest.Wait()
				for _, n := range w.nodes {
					for _, g := range n.log.Groups() {
						s := g.Status()
						for _, f := range s.Peers {
							all++
							if gap := time.Since(g.tr.progressOf(f.id(), s.Term).beaten); gap > w.timings.Heartbeat*6/10 {
								t.Fatalf("%s of group %d has had no heartbeat for %v", f.Node, g.id, gap)
							}
						}
					}
					for _, other := range w.nodes {
						if p := n.log.knownPeer(other.name); p != nil {
							p.mu.Lock()
							queued += len(p.mu.heartbeats)
							p.mu.Unlock()
						}
					}
				}
			}
			return float64(queued) / float64(all)
		}
		look(idleAfter)
		if share := look(5 * time.Second); !(share > 0.9) {
			t.Errorf("%.2f of the heartbeats wait in their peers, want nearly all", share)
		}
		w.writes(1)
		look(2 * idleAfter)
		w.finish()
	})
}
