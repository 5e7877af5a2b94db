package raftlog

import (
	"errors"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// countingConn counts the bytes in both directions.
type countingConn struct {
	net.Conn
	bytes *atomic.Int64
}

func (c *countingConn) Write(b []byte) (int, error) {
	c.bytes.Add(int64(len(b)))
	return c.Conn.Write(b)
}

func (c *countingConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	c.bytes.Add(int64(n))
	return n, err
}

// TestIdleTraffic: idle nodes exchange as many bytes for 90 groups as for 3, and a write to an idle
// group is not delayed.
func TestIdleTraffic(t *testing.T) {
	traffic := func(groups int) (idle int64) {
		sim(t, func(t *testing.T) {
			w := newWorld(t, 1)
			var bytes atomic.Int64
			w.watch = func(c net.Conn) net.Conn { return &countingConn{c, &bytes} }
			w.haveGroups(groups)
			w.boot("n1", "n2", "n3")
			time.Sleep(2 * time.Second)
			terms := w.terms()
			bytes.Store(0)
			time.Sleep(10 * time.Second)
			idle = bytes.Load()
			for range 10 {
				time.Sleep(w.upTo(5 * w.timings.Commit))
				if err := w.write(w.leader(), 10*ms); err != nil {
					t.Fatal(err)
				}
			}
			for id, term := range w.terms() {
				if term != terms[id] {
					t.Errorf("group %d is in term %d, want %d", id, term, terms[id])
				}
			}
			w.finish()
		})
		return idle
	}
	if few, many := traffic(3), traffic(90); many > few*102/100 {
		t.Errorf("%d bytes with 90 groups, %d with 3", many, few)
	}
}

// idleWorld returns three nodes with six idle groups, and the leader of the first.
func idleWorld(t *testing.T) (*world, *node) {
	w := newWorld(t, 1)
	w.haveGroups(6)
	w.boot("n1", "n2", "n3")
	w.writes(3)
	time.Sleep(2 * time.Second)
	return w, w.stableLeader()
}

func (n *node) stopGroup() {
	n.w.t.Helper()
	if err := n.log.StopGroup(n.w.groups[0]); err != nil {
		n.w.t.Fatal(err)
	}
}

// TestLeaderStopsOnLiveNode: only that group elects a new leader, and sooner than after silence.
func TestLeaderStopsOnLiveNode(t *testing.T) {
	sim(t, func(t *testing.T) {
		w, l := idleWorld(t)
		other := l.log.Group(w.groups[3]) // which has the same first voter
		term, begin := other.Status().Term, time.Now()
		l.stopGroup()
		w.otherLeader(l)
		if took := time.Since(begin); took > w.timings.failure() {
			t.Errorf("a new leader took %v, want at most %v", took, w.timings.failure())
		}
		time.Sleep(time.Second)
		if s := other.Status(); s.State != "Leader" || s.Term != term {
			t.Errorf("another group of the node: %+v, want leader in term %d", s, term)
		}
		w.finish()
	})
}

// TestFollowersStopOnLiveNodes: the leader reports a stopped replica as silent. Without a quorum it
// steps down, which ends its proposals.
func TestFollowersStopOnLiveNodes(t *testing.T) {
	sim(t, func(t *testing.T) {
		w, l := idleWorld(t)
		first := w.follower(l)
		first.stopGroup()
		time.Sleep(2 * time.Second)
		for _, p := range l.group().Status().Peers {
			if silent := p.Contact > w.timings.failure(); silent != (p.Node == first.name) {
				t.Errorf("%s stopped, and the leader reports %+v", first.name, p)
			}
		}
		if err := l.group().TransferLeadership(t.Context(), first.name); !errors.Is(err, ErrLagging) {
			t.Errorf("transfer to a stopped replica: %v", err)
		}
		for _, n := range w.nodes {
			if n != l && n != first {
				n.stopGroup()
			}
		}
		if err := w.write(l, time.Second); !errors.Is(err, raft.ErrLeadershipLost) {
			t.Errorf("a write without a quorum: %v", err)
		}
		if leader, known := l.group().Leader(); known {
			t.Errorf("%s leads without a quorum", leader)
		}
		w.finish()
	})
}

// TestRestartInIdleGroup: a follower learns the commit index again, although nothing is written and
// the leader's pipeline is parked.
func TestRestartInIdleGroup(t *testing.T) {
	sim(t, func(t *testing.T) {
		w, l := idleWorld(t)
		f := w.follower(l)
		f.crash(1)
		f.up(nil)
		if !w.until(3*w.timings.Heartbeat, func() bool { return f.caughtUp(l) && f.group().Arrived() }) {
			t.Errorf("%s does not catch up: %s", f.name, w.describe())
		}
		time.Sleep(2 * time.Second)
		if err := l.group().TransferLeadership(t.Context(), f.name); err != nil {
			t.Errorf("transfer in an idle group: %v", err)
		}
		w.finish()
	})
}

// TestFollowerInLaterTerm: a follower of an idle group has started an election, and its requests were
// lost. It rejects its leader from then on, which must find out.
func TestFollowerInLaterTerm(t *testing.T) {
	sim(t, func(t *testing.T) {
		w, l := idleWorld(t)
		f, term := w.follower(l), l.group().Status().Term
		f.group().election.stepDown(term+1, "test")
		time.Sleep(5 * w.timings.Heartbeat)
		if s := w.stableLeader().group().Status(); s.Term <= term {
			t.Errorf("the leader is in term %d, want a later one", s.Term)
		}
		w.finish()
	})
}
