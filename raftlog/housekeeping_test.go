package raftlog

import (
	"testing"
	"time"
)

// raft keeps opening the manifest for a follower that is down, and each attempt leaves a pin.
func TestLogIsTruncatedWhileFollowerIsDown(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.timings.PinGrace = 15 * time.Second // longer than raft's backoff
		w.boot("n1", "n2", "n3")
		l := w.waitLeader()
		if err := l.group().AddNonvoter(t.Context(), w.add("n4").member(false)); err != nil {
			t.Fatal(err)
		}
		for range 60 {
			w.write(l, time.Second)
			l.machine.checkpoint(0)
			time.Sleep(time.Second)
		}
		if s, sent := l.group().Status(), l.log.Stats().Sent; sent == 0 || s.First != 0 && s.Last-s.First > 30 {
			t.Errorf("the log has [%d, %d] after %d manifests, want at most 30 entries", s.First, s.Last, sent)
		}
	})
}

// The entries that arrive during a long copy take longer to replay than Timings.Retain.
func TestLogIsKeptWhileFollowerGains(t *testing.T) {
	for name, perEntry := range map[string]time.Duration{"gains": 60 * ms, "loses": 150 * ms} {
		t.Run(name, func(t *testing.T) {
			sim(t, func(t *testing.T) {
				w := newWorld(t, 1)
				l, n := w.add("n1"), w.add("n2")
				l.appendMax = 1
				l.up(w.members(true, l))
				w.waitLeader()
				w.writes(30)
				l.machine.checkpoint(0)
				time.Sleep(time.Second)
				n.test.storeLogs = func(GroupID) error { time.Sleep(perEntry); return nil }
				n.up(nil)
				n.machine.delay = 5 * time.Second
				if err := l.group().AddNonvoter(t.Context(), n.member(false)); err != nil {
					t.Fatal(err)
				}
				for i := range 250 {
					w.write(l, time.Second)
					if i%10 == 0 {
						l.machine.checkpoint(0)
					}
					time.Sleep(100 * ms)
				}
				copies, lag := n.log.Stats().Installed, l.group().Applied()-n.group().Applied()
				if name == "gains" && (copies != 1 || lag > 10) || name == "loses" && copies < 2 {
					t.Errorf("%d manifests installed, and the joiner lacks %d entries", copies, lag)
				}
			})
		})
	}
}
