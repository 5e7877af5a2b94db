package raftlog

import (
	"net"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"
)

// TestIdleHeartbeats: the heartbeats of idle groups wait in their peer instead of on raft's timers.
// No follower goes without one for much more than half of the leader's lease. That also holds while
// groups become idle, and next to an active group.
func TestIdleHeartbeats(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.groups = []GroupID{1, 2, 3, 4, 5, 6, 7, 8, 9}
		w.boot("n1", "n2", "n3")
		time.Sleep(idleAfter / 2)
		// look returns the fraction of heartbeats that were waiting in the peers, over a period.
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
							if gap := time.Since(g.tr.progressOf(f.id(), s.Term).heartbeatAt); gap > w.timings.Heartbeat*6/10 {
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

// wakingConn counts the distinct instants at which it is written.
type wakingConn struct {
	net.Conn
	last  time.Time
	count *atomic.Int64
}

func (c *wakingConn) Write(b []byte) (int, error) {
	if now := time.Now(); now.After(c.last) {
		c.last = now
		c.count.Add(1)
	}
	return c.Conn.Write(b)
}

// TestCommitRepeatsArePiggybacked: idle groups wake another node only for heartbeat frames and
// pings. A repeated commit index never delays an entry.
func TestCommitRepeatsArePiggybacked(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		var writes atomic.Int64
		w.watch = func(c net.Conn) net.Conn { return &wakingConn{Conn: c, count: &writes} }
		w.timings.Commit = w.timings.Heartbeat
		w.groups = []GroupID{1, 2, 3, 4, 5, 6, 7, 8, 9}
		w.boot("n1", "n2", "n3")
		time.Sleep(2 * idleAfter)
		const connections, span = 6, 10 * time.Second
		writes.Store(0)
		time.Sleep(span)
		if got, most := writes.Load(), int64(connections*(span/(w.timings.Heartbeat/2)+span/w.timings.ping()+2)); got > most {
			t.Errorf("%d writes in %v, want at most %d", got, span, most)
		}
		for range 50 {
			time.Sleep(w.upTo(5 * w.timings.Commit))
			if err := w.write(w.leader(), 10*ms); err != nil {
				t.Fatal(err)
			}
		}
		w.finish()
	})
}
