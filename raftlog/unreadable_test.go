package raftlog

import (
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/raft"

	"nyala/store/vfs"
)

// TestUnreadableEntry: an unreadable entry stops its group, but not the process or the other
// groups.
func TestUnreadableEntry(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		w.waitLeader()
		w.writes(200)
		for _, n := range w.nodes {
			n.stop()
		}
		// Nothing is cached after a restart, so the replay reads from disk. A node on its own has
		// no leader, and replays nothing yet.
		n := w.nodes[0]
		n.up(nil)
		n.faults.Add(vfs.Rule{Op: vfs.OpRead, Path: "data/wal/*", Err: errors.New("unreadable")})
		for _, other := range w.nodes[1:] {
			other.up(nil)
		}
		g := n.group()
		if !w.until(10*time.Second, func() bool { return g.Err() != nil && g.Status().State == "Shutdown" }) {
			t.Errorf("group is still running: %s", w.describe())
		}
		if err := n.log.Err(); err != nil {
			t.Errorf("the entire node failed: %v", err)
		}
		w.writes(5)
		n.stop()
		n.up(nil)
		w.writes(5)
		w.finish()
	})
}

// TestRule18NothingIsApplied: only one read fails during a replay, so raft can read the entries after
// it. The state machine must not get them, or it could store a state that lacks one entry.
func TestRule18NothingIsApplied(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		l := w.waitLeader()
		w.writes(200)
		n := w.follower(l)
		w.until(5*time.Second, func() bool { return n.caughtUp(l) })

		// raft applies entries while it shuts down, so one round might end before the next entry.
		for reads := 10; reads < 200; reads += 20 {
			n.stop()
			w.net.Isolate(n.name)
			n.up(nil)
			n.faults.Add(vfs.Rule{Op: vfs.OpRead, Path: "data/wal/*", After: reads, Count: 1, Err: errors.New("unreadable")})
			w.net.Rejoin(n.name)
			g := n.group()
			if !w.until(10*time.Second, func() bool { return g.Err() != nil && g.Status().State == "Shutdown" }) {
				t.Fatalf("group is still running: %s", w.describe())
			}
		}

		n.stop()
		n.up(nil)
		if !w.until(10*time.Second, func() bool { return n.caughtUp(w.waitLeader()) }) {
			t.Errorf("the replica does not catch up after a restart: %s", w.describe())
		}
		w.finish() // compares the states after each entry
	})
}

// TestRule18UnappliedEntryHasNoResult: a proposal is committed, and waits for the state machine while
// the leader fails to read an older entry for a follower.
func TestRule18UnappliedEntryHasNoResult(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		behind := w.follower(w.waitLeader())
		behind.stop()
		w.writes(20)

		// After a restart, no entry is cached.
		gate := make(chan struct{})
		for _, n := range w.nodes {
			if n != behind {
				n.stop()
				n.gates = map[GroupID]chan struct{}{w.groups[0]: gate}
				n.up(nil)
			}
		}
		l := w.waitLeader()
		g := l.group()
		time.Sleep(time.Second)
		outcome := make(chan error, 1)
		w.wg.Go(func() {
			_, err := g.Propose(t.Context(), command("waits"))
			outcome <- err
		})
		time.Sleep(time.Second)

		l.faults.Add(vfs.Rule{Op: vfs.OpRead, Path: "data/wal/*", Err: errors.New("unreadable")})
		behind.up(nil)
		if !w.until(30*time.Second, func() bool { return g.Err() != nil }) {
			t.Errorf("group is still running: %s", w.describe())
		}
		close(gate)
		if err := <-outcome; !errors.Is(err, ErrUnknown) {
			t.Errorf("got %v, want ErrUnknown", err)
		}
		w.finish()
	})
}

// TestRule18NothingIsTruncated: a follower gets an entry again, and cannot read its own copy. raft takes that
// for a conflict, and would drop the later entries, which the follower has acknowledged.
func TestRule18NothingIsTruncated(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		l := w.stableLeader()
		w.writes(20)
		n := w.follower(l)
		w.until(5*time.Second, func() bool { return n.caughtUp(l) })
		acknowledged := n.group().Status().Last

		var previous, resent raft.Log
		if err := errors.Join(l.group().store.GetLog(9, &previous), l.group().store.GetLog(10, &resent)); err != nil {
			t.Fatal(err)
		}
		q := &raft.AppendEntriesRequest{
			Term: l.group().Status().Term, PrevLogEntry: previous.Index, PrevLogTerm: previous.Term, Entries: []*raft.Log{&resent},
		}

		// After a restart, no entry is cached. The first read is that of the previous entry.
		n.stop()
		w.net.Isolate(n.name)
		n.up(nil)
		n.faults.Add(vfs.Rule{Op: vfs.OpRead, Path: "data/wal/*", After: 1, Count: 1, Err: errors.New("unreadable")})
		g := n.group()
		g.tr.receive(&received{rpc: q, from: hello{node: l.name, incarnation: l.incarnation}, reply: func([]byte) {}})
		if !w.until(10*time.Second, func() bool { return g.Err() != nil && g.Status().State == "Shutdown" }) {
			t.Fatalf("group is still running: %s", w.describe())
		}

		n.stop()
		n.up(nil)
		if last := n.group().Status().Last; last != acknowledged {
			t.Errorf("the log ends at %d, want %d", last, acknowledged)
		}
		w.finish()
	})
}

// TestUnreadableLastEntry: elections compare the last entries. A replica that cannot read its own must fail, or it
// would claim a shorter log than it has, and its group might never elect a leader.
func TestUnreadableLastEntry(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		n := w.waitLeader()
		w.writes(5)
		for _, n := range w.nodes {
			n.stop()
		}

		n.up(nil)
		n.faults.Add(vfs.Rule{Op: vfs.OpRead, Path: "data/wal/*", Err: errors.New("unreadable")})
		if !w.until(time.Minute, func() bool { return n.group().Err() != nil }) {
			t.Errorf("group is still running: %s", w.describe())
		}
		w.finish()
	})
}
