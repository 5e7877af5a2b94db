package raftlog

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"nyala/store/vfs"
)

// Tests for the rules in doc.go about adding and removing members.

func TestRule10LaggingMemberIsRejected(t *testing.T) {
	both(t, 10, func(t *testing.T, w *world) error {
		w.boot("n1", "n2", "n3")
		l := w.waitLeader()
		w.writes(30)
		l.machine.checkpoint(0)
		w.until(5*time.Second, func() bool { return l.group().Status().First > 20 })
		n := w.add("n4")
		n.up(nil)
		n.machine.delay = 30 * time.Second // so it lags
		if err := l.group().AddNonvoter(t.Context(), n.member(false)); err != nil {
			t.Fatal(err)
		}
		time.Sleep(500 * ms)
		term := l.group().Status().Term
		if err := l.group().Promote(t.Context(), n.member(true)); err == nil {
			return errors.New("a member without any entry becomes a voter")
		} else if !errors.Is(err, ErrLagging) {
			t.Errorf("promote: %v, want ErrLagging", err)
		}
		if err := l.group().TransferLeadership(t.Context(), "n4"); err == nil {
			t.Error("leadership goes to a non-voter")
		}
		far := w.follower(l)
		w.net.Partition(l.name, far.name)
		time.Sleep(3 * time.Second)
		if err := l.group().TransferLeadership(t.Context(), far.name); !errors.Is(err, ErrLagging) {
			t.Errorf("transfer to a voter that cannot be reached: %v, want ErrLagging", err)
		}
		if err := w.write(l, 500*ms); err != nil {
			t.Errorf("write after rejected transfers: %v", err)
		}
		if got := l.group().Status().Term; got != term {
			t.Errorf("term went from %d to %d", term, got)
		}
		w.net.Heal(l.name, far.name)
		return w.broken()
	})
}

// TestRule11WipedVoterIsNewServer: a voter that lost its disk must not vote as its old self. The
// run under the old id shows why.
func TestRule11WipedVoterIsNewServer(t *testing.T) {
	for _, same := range []bool{false, true} {
		t.Run(fmt.Sprintf("same id %v", same), func(t *testing.T) {
			sim(t, func(t *testing.T) {
				w := newWorld(t, 1)
				w.boot("n1", "n2", "n3")
				l := w.waitLeader()
				w.writes(5)
				time.Sleep(500 * ms)
				var others []*node
				for _, n := range w.nodes {
					if n != l {
						others = append(others, n)
					}
				}
				w.net.Isolate(others[1].name)
				if err := w.write(l, time.Second); err != nil { // l and others[0] have it
					t.Fatal(err)
				}
				l.crash(0)
				others[0].crash(0)
				others[0].mem = vfs.NewMem()
				if !same {
					others[0].incarnation = "ffff"
				}
				others[0].up(nil)
				w.net.Rejoin(others[1].name)
				elected := w.until(10*time.Second, func() bool { return w.leader() != nil })
				if same && !elected {
					t.Error("under the old id the wiped voter elects nobody")
				}
				if !same && elected {
					t.Errorf("a leader that lacks an acknowledged write: %s", w.describe())
				}
				l.up(nil)
				if !same {
					w.writes(1)
				} else {
					time.Sleep(time.Second)
					w.truth = newTruth()
				}
				w.finish()
			})
		})
	}
}

// TestRule11RemovedFollowerIsHarmless: a removed follower stays a follower, disturbs no other
// replica, and can be dropped.
func TestRule11RemovedFollowerIsHarmless(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3", "n4")
		l := w.waitLeader()
		w.writes(5)
		n := w.follower(l)
		if err := l.group().Remove(t.Context(), n.member(true)); err != nil {
			t.Fatal(err)
		}
		term := l.group().Status().Term
		time.Sleep(20 * time.Second)
		if got := l.group().Status().Term; got != term || w.leader() != l {
			t.Errorf("term went from %d to %d after a removal", term, got)
		}
		if err := n.log.DropGroup(7); err != nil {
			t.Error(err)
		}
		m, err := openMachine("n", vfs.NewMem(), "x", newTruth())
		if err != nil {
			t.Fatal(err)
		}
		if g, err := n.log.StartGroup(7, m, nil); err != nil || g.Status().Last != 0 || len(g.Members()) != 0 {
			t.Errorf("a dropped group has state: %v", err)
		}
		w.writes(3)
		w.finish()
	})
}
