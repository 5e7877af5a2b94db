package raftlog

import (
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-metrics"
	"github.com/hashicorp/raft"
)

// stall blocks raft's main loop on the next leader that has written entries. The library calls none
// of this package's code there, but it emits a metric for the write, which serves as the hook.
type stall struct {
	metrics.BlackholeSink
	armed atomic.Bool
}

func newStall(t *testing.T) *stall {
	measure := func(sink metrics.MetricSink) {
		if _, err := metrics.NewGlobal(&metrics.Config{FilterDefault: true, TimerGranularity: time.Millisecond}, sink); err != nil {
			t.Fatal(err)
		}
	}
	s := &stall{}
	measure(s)
	t.Cleanup(func() { measure(&metrics.BlackholeSink{}) })
	return s
}

// AddSampleWithLabels implements metrics.MetricSink.
func (s *stall) AddSampleWithLabels(key []string, _ float32, _ []metrics.Label) {
	if slices.Contains(key, "dispatchLog") && s.armed.CompareAndSwap(true, false) {
		time.Sleep(20 * ms)
	}
}

// TestPromoteAcknowledgedEarly: the promoted member acknowledges its promotion before the local
// raft counts it. The old voters acknowledge later, except for one that is lost. Nothing else is
// written, and there is no quorum without the first acknowledgement.
func TestPromoteAcknowledgedEarly(t *testing.T) {
	s := newStall(t)
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		l := w.waitLeader()
		w.writes(5)
		lost := w.follower(l)
		lost.crash(1)
		lost.gone = true
		n := w.add("n4")
		n.up(nil)
		if err := l.group().AddNonvoter(t.Context(), n.member(false)); err != nil {
			t.Fatal(err)
		}
		if !w.until(10*time.Second, func() bool { return n.caughtUp(l) && l.group().checkLag(n.member(true).id(), 0) == nil }) {
			t.Fatalf("not caught up: %s", w.describe())
		}
		old := w.nodes[slices.IndexFunc(w.nodes, func(o *node) bool { return o != l && o != lost && o != n })]
		w.net.SetDistance(l.name, old.name, 60*ms)
		s.armed.Store(true)
		if err := l.group().Promote(t.Context(), n.member(true)); err != nil || s.armed.Load() {
			t.Errorf("promote: %v; %s", err, w.describe())
		}
		if err := l.group().Remove(t.Context(), lost.member(true)); err != nil {
			t.Errorf("remove of the one that it replaces: %v; %s", err, w.describe())
		}
		w.finish()
	})
}

// TestRequestAtStop: a request that arrives after the group has last drained its queue still gets a
// response. Otherwise a leader that sends a manifest to a stopping replica would wait for the full
// install timeout.
func TestRequestAtStop(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		n := w.add("n1")
		n.up(w.members(true, n))
		w.waitLeader()
		g := n.group()
		if err := n.log.StopGroup(7); err != nil {
			t.Fatal(err)
		}
		answered := false
		g.tr.queue(&received{rpc: &raft.InstallSnapshotRequest{}, reply: func([]byte) { answered = true }})
		if !answered {
			t.Error("a request for a stopped group has no answer")
		}
		w.finish()
	})
}
