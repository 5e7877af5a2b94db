package raftlog

import (
	"testing"
	"time"
)

// TestStartAlone: one of three replicas continues alone. The recovery's entries are applied once,
// before all later proposals. The two lost replicas return anyway and elect a leader among
// themselves, without disturbing it.
func TestStartAlone(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		l := w.stableLeader()
		w.writes(20)
		f := w.follower(l)
		if !w.until(10*time.Second, func() bool { return f.caughtUp(l) }) {
			t.Fatalf("not equal: %s", w.describe())
		}
		w.crashAll()
		first := command("first")
		w.truth.stamp(first)
		f.ignores = func(node, _ string) bool { return node != f.name }
		for i := range 3 { // an interrupted recovery is executed again
			f.recovery = &Recovery{Number: 7, Entries: [][]byte{first}}
			f.up(nil)
			if !w.until(10*time.Second, func() bool { return f.group().IsLeader() }) {
				t.Fatalf("it does not lead: %s", w.describe())
			}
			if err := w.write(f, time.Second); err != nil {
				t.Fatal(err)
			}
			if now, _ := f.machine.state(); now.Commands != 22+i {
				t.Errorf("start %d: %d commands, want %d", i, now.Commands, 22+i)
			}
			if m := f.group().Members(); len(m) != 1 || m[0] != f.member(true) || f.log.Recovered(w.groups[0]) != 7 {
				t.Errorf("start %d: members %v", i, m)
			}
			f.crash(1)
		}
		f.recovery = nil
		w.upAll()
		if !w.until(10*time.Second, func() bool { return f.group().IsLeader() }) {
			t.Fatalf("it does not lead: %s", w.describe())
		}
		term := f.group().Status().Term
		for range 50 {
			if err := w.write(f, time.Second); err != nil {
				t.Fatalf("beside the lost ones: %v: %s", err, w.describe())
			}
			time.Sleep(100 * ms)
		}
		if s := f.group().Status(); s.Term != term {
			t.Errorf("term %d became %d", term, s.Term)
		}
		if other := w.nodes[0]; other != f && other.group().Status().Leader == f.name {
			t.Errorf("%s follows it", other.name)
		}
		w.finish()
	})
}

// TestStartAloneWithoutState: a replica without any state cannot be the survivor.
func TestStartAloneWithoutState(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		n := w.add("n1")
		n.recovery = &Recovery{Number: 1}
		if err := n.tryUp(nil); err == nil {
			t.Error("it started")
		}
		w.finish()
	})
}
