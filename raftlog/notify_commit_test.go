package raftlog

import (
	"testing"
	"time"
)

// TestProposerIsNotifiedOfCommit: a follower that forwards a proposal applies it as soon as the
// leader responds, however long raft takes to notify the other followers.
func TestProposerIsNotifiedOfCommit(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.timings.Commit = 20 * time.Second
		w.boot("n1", "n2", "n3")
		l := w.stableLeader()
		asks := w.follower(l)
		for range 20 {
			time.Sleep(time.Duration(w.intn(1000)) * ms)
			if err := w.write(asks, time.Second); err != nil {
				t.Fatal(err)
			}
			want := l.group().Applied()
			if !w.until(50*ms, func() bool { return asks.group().Applied() >= want }) {
				t.Fatalf("50ms after its entry was committed %s has applied %d, want %d", asks.name, asks.group().Applied(), want)
			}
		}
		w.finish()
	})
}

// TestTellFollowers: TellFollowers sends the last commit index to all followers.
func TestTellFollowers(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.timings.Commit = 20 * time.Second
		w.boot("n1", "n2", "n3")
		l := w.stableLeader()
		if err := w.write(l, time.Second); err != nil {
			t.Fatal(err)
		}
		want := l.group().Applied()
		behind := func() (n int) {
			for _, o := range w.nodes {
				if o.group().Applied() < want {
					n++
				}
			}
			return n
		}
		time.Sleep(time.Second)
		if behind() != 2 {
			t.Fatalf("%d nodes have not heard of the commit, want 2", behind())
		}
		l.group().TellFollowers()
		if !w.until(50*ms, func() bool { return behind() == 0 }) {
			t.Errorf("%d nodes have not heard of the commit 50ms after they were told", behind())
		}
		w.finish()
	})
}
