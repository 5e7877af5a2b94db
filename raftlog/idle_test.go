package raftlog

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"
)

// Idle groups: their state machines are durable up to the end of the log, which is then emptied.

// emptyLog reports whether a node's replica of the first group has no entry in the log.
func (n *node) emptyLog() bool { return n.group().Status().First == 0 }

// awaitEmptyLog makes a node's machine durable to its end, and waits until its log is empty.
func (n *node) awaitEmptyLog() {
	n.w.t.Helper()
	if !n.w.until(20*time.Second, func() bool { return n.machine.checkpoint(0) == nil && n.emptyLog() }) {
		n.w.t.Fatalf("the log of %s is not emptied: %s", n.name, n.w.describe())
	}
}

// TestIdleGroups: a thousand groups are written once each, in sequence. Together they pin only a
// few segments, and each resumes after a restart.
func TestIdleGroups(t *testing.T) {
	groups := 1000
	if testing.Short() {
		groups = 100
	}
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.groups = nil
		for i := range groups {
			w.groups = append(w.groups, GroupID(i+2))
		}
		n := w.add("n1")
		n.up(w.members(true, n))
		write := func(id GroupID) {
			t.Helper()
			g := n.log.Group(id)
			if !w.until(20*time.Second, g.IsLeader) {
				t.Fatalf("group %d has no leader", id)
			}
			if _, err := g.Propose(t.Context(), append(command("row"), make([]byte, 8<<10)...)); err != nil {
				t.Fatal(err)
			}
		}
		quiesce := func() {
			t.Helper()
			for _, m := range n.machines {
				if err := m.checkpoint(0); err != nil {
					t.Fatal(err)
				}
			}
			time.Sleep(time.Second)
		}
		for _, id := range w.groups {
			write(id)
		}
		if s := n.log.Stats().WAL; s.Segments < groups/10 {
			t.Errorf("%d segments are needed before the machines are durable, want more than %d", s.Segments, groups/10)
		}
		quiesce()
		for range 20 { // each new segment frees older ones
			write(w.groups[0])
		}
		quiesce()
		if s := n.log.Stats().WAL; s.Segments >= 10 {
			t.Errorf("%d segments are needed for idle groups, want fewer than 10; pins %v", s.Segments, n.log.Pins())
		}
		n.stop()
		n.up(nil)
		for _, id := range w.groups[:50] {
			write(id)
		}
		w.truth = newTruth() // which knows none of these writes
		w.finish()
	})
}

// TestEmptyLogs: a group restarts with empty logs. The replica that missed the last writes does not
// win the election, and catches up.
func TestEmptyLogs(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		w.writes(10)
		late := w.follower(w.stableLeader())
		w.until(5*time.Second, func() bool { return late.caughtUp(w.leader()) })
		late.awaitEmptyLog()
		late.stop()
		w.writes(5)
		rest := []*node{}
		for _, n := range w.nodes {
			if n != late {
				w.until(5*time.Second, func() bool { return n.caughtUp(w.leader()) })
				n.awaitEmptyLog()
				rest = append(rest, n)
			}
		}
		for _, n := range rest {
			n.stop()
		}
		late.up(nil)
		rest[0].up(nil) // the third stays down, so the lagging one's vote is needed
		if l := w.waitLeader(); l != rest[0] {
			t.Errorf("%s leads, and lacks entries", l.name)
		}
		w.writes(5)
		if !w.until(20*time.Second, func() bool { return late.caughtUp(rest[0]) }) {
			t.Errorf("the late replica never catches up: %s", w.describe())
		}
		rest[1].up(nil)
		if !w.until(20*time.Second, func() bool { return rest[1].caughtUp(w.waitLeader()) }) {
			t.Errorf("the last replica never catches up: %s", w.describe())
		}
		w.finish()
	})
}

// TestPassedSkipsNoOps: a leader's first entry is not passed to the state machine. Passed skips it,
// but never skips an entry that the state machine has yet to apply.
func TestPassedSkipsNoOps(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		n := w.add("n1")
		n.up(w.members(true, n))
		w.writes(3)
		n.awaitEmptyLog()
		n.stop()
		n.up(nil)
		w.waitLeader()
		begin := n.machine.Durable().Index
		if !w.until(time.Second, func() bool { last, _ := n.group().Passed(begin); return last == begin+1 }) {
			t.Fatalf("the first entry of the leader is not passed: %s", w.describe())
		}
		w.writes(2)
		last, term := n.group().Passed(begin)
		var l raft.Log
		if err := n.group().store.GetLog(begin+1, &l); err != nil || last != begin+1 || term != l.Term || l.Type != raft.LogNoop {
			t.Errorf("passed %d of term %d, the log has %+v, %v", last, term, l, err)
		}
		if last, _ := n.group().Passed(begin + 2); last != begin+2 {
			t.Errorf("after %d passed %d, which is a command", begin+2, last)
		}
		w.finish()
	})
}

// TestRule14SentinelIsNeverSent: a follower lacks one command. The next leader started at the
// previous entry, and has emptied its log after the command.
func TestRule14SentinelIsNeverSent(t *testing.T) {
	both(t, 14, func(t *testing.T, w *world) error {
		w.boot("n1", "n2", "n3")
		l := w.stableLeader()
		w.writes(5)
		next, late := w.follower(l), w.nodes[2]
		if late == next || late == l {
			late = w.nodes[1]
		}
		for _, n := range []*node{next, late} {
			w.until(5*time.Second, func() bool { return n.caughtUp(l) })
		}
		next.awaitEmptyLog()
		next.stop()
		next.up(nil)
		time.Sleep(time.Second)
		if w.stableLeader() != l {
			t.Fatal("another leader: the next entry will be no command")
		}
		late.stop()
		w.writes(1)
		w.until(5*time.Second, func() bool { return next.caughtUp(l) })
		next.awaitEmptyLog()
		l.stop()
		late.up(nil)
		if !w.until(20*time.Second, func() bool { return next.group().IsLeader() && late.caughtUp(next) }) {
			return errors.New("the follower never gets the command")
		}
		return w.broken()
	})
}

// TestEmptyAfterElections: an idle group changes its leader repeatedly. Each leader's first entry
// is truncated too.
func TestEmptyAfterElections(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		w.writes(3)
		for range 3 {
			l := w.stableLeader()
			if err := l.group().TransferLeadership(t.Context(), w.follower(l).name); err != nil {
				t.Fatal(err)
			}
			w.stableLeader()
			for _, n := range w.nodes {
				n.awaitEmptyLog()
			}
		}
		w.finish()
	})
}
