package raftlog

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"nyala/store/vfs"
)

// moveWhileOneLags replaces a replica and writes while another follower is partitioned. Then the
// leader dies. index is that of the new membership's entry.
func moveWhileOneLags(w *world) (lagging, removed, added *node, index uint64) {
	w.boot("n1", "n2", "n3")
	l := w.waitLeader()
	w.writes(5)
	for _, n := range w.nodes {
		if n != l {
			lagging, removed = removed, n
		}
	}
	w.net.Isolate(lagging.name)
	lagging.crash(1)
	added = w.add("n4")
	added.up(nil)
	g, ctx := l.group(), w.t.Context()
	if g.AddNonvoter(ctx, added.member(false)) != nil ||
		!w.until(10*time.Second, func() bool { return g.Promote(ctx, added.member(true)) == nil }) ||
		g.Remove(ctx, removed.member(true)) != nil || w.write(l, time.Second) != nil {
		w.t.Fatalf("the replica did not move: %s", w.describe())
	}
	_, index = g.Committed()
	l.crash(1)
	removed.crash(1)
	w.net.Rejoin(lagging.name)
	lagging.up(nil)
	return lagging, removed, added, index
}

// TestRule15RejoiningReplicaDoesNotVote: a replica that was deleted and joins again must not vote
// as its old self. The run without the rule shows why.
func TestRule15RejoiningReplicaDoesNotVote(t *testing.T) {
	for _, kept := range []bool{true, false} {
		t.Run(fmt.Sprintf("kept %v", kept), func(t *testing.T) {
			sim(t, func(t *testing.T) {
				w := newWorld(t, 1)
				_, removed, added, index := moveWhileOneLags(w)
				w.net.Isolate(added.name)
				removed.mem = vfs.NewMem()
				if kept {
					removed.votesFrom = func(GroupID) uint64 { return index }
				}
				removed.up(nil)
				if elected := w.until(10*time.Second, func() bool { return w.leader() != nil }); elected == kept {
					t.Errorf("a leader that lacks an acknowledged write: got %v: %s", elected, w.describe())
				}
				w.closeAll()
			})
		})
	}
}

// TestRule16UnknownCandidateIsHeard: a lagging voter elects a member that it does not know. The two
// form a quorum.
func TestRule16UnknownCandidateIsHeard(t *testing.T) {
	for _, kept := range []bool{true, false} {
		t.Run(fmt.Sprintf("kept %v", kept), func(t *testing.T) {
			sim(t, func(t *testing.T) {
				w := newWorld(t, 1)
				if !kept {
					w.test = without(16)
				}
				_, _, added, _ := moveWhileOneLags(w)
				if elected := w.until(10*time.Second, func() bool { return w.leader() == added }); elected != kept {
					t.Errorf("the new member leads: got %v: %s", elected, w.describe())
				} else if kept {
					w.writes(1)
				}
				w.finish()
			})
		})
	}
}

// TestRule17LeaderDoesNotRemoveItself: a replica moves off the leader's node, and the other voters
// crash just before the last step. A quorum of the voters then runs again.
func TestRule17LeaderDoesNotRemoveItself(t *testing.T) {
	for _, names := range [][]string{{"n1", "n2"}, {"n1", "n2", "n3", "n4"}} {
		for _, kept := range []bool{true, false} {
			t.Run(fmt.Sprintf("%d voters, kept %v", len(names), kept), func(t *testing.T) {
				sim(t, func(t *testing.T) {
					w := newWorld(t, 1)
					if !kept {
						w.test = without(17)
					}
					w.boot(names...)
					l := w.stableLeader()
					w.writes(5)
					others := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n == l })
					for _, n := range others {
						n.crash(1)
					}
					if l.group().Remove(t.Context(), l.member(true)) == nil {
						t.Error("the leader was removed without a quorum")
					}
					time.Sleep(5 * time.Second)
					for _, n := range others[:len(names)/2] {
						n.up(nil)
					}
					removed := w.until(30*time.Second, func() bool {
						now := w.leader()
						return now != nil && now.group().Remove(t.Context(), l.member(true)) == nil
					})
					if removed != kept {
						t.Errorf("the move is complete: got %v: %s", removed, w.describe())
					}
					w.closeAll()
				})
			})
		}
	}
}
