package raftlog

import (
	"testing"
	"time"
)

// TestStarvedNodesAllowLongerSilence: a silence that starvation explains causes no election. The same
// silence does once the waits have ended.
func TestStarvedNodesAllowLongerSilence(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.timings = Timings{}
		w.boot("n1", "n2", "n3")
		elects := func() bool {
			leader := w.waitLeader()
			term := leader.group().running().CurrentTerm()
			for _, n := range w.nodes {
				if n != leader {
					w.net.Partition(leader.name, n.name)
					time.AfterFunc(1500*ms, func() { w.net.Heal(leader.name, n.name) })
				}
			}
			time.Sleep(5 * time.Second)
			return w.waitLeader().group().running().CurrentTerm() > term
		}
		w.cpuWait.Store(int64(500 * ms))
		time.Sleep(2 * time.Second)
		if elects() {
			t.Error("starved nodes held an election")
		}
		w.cpuWait.Store(0)
		time.Sleep(cpuMemory)
		if !elects() {
			t.Error("nodes that are no longer starved held no election")
		}
		w.finish()
	})
}

// TestStarvationOutlastsItsLongestWait: a node stays starved while shorter waits follow a long one.
func TestStarvationOutlastsItsLongestWait(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1")
		l := w.waitLeader().log
		for _, wait := range []time.Duration{time.Second, 200 * ms, 150 * ms} {
			w.cpuWait.Store(int64(wait))
			time.Sleep(2 * time.Second)
			w.cpuWait.Store(0)
			if w.until(cpuMemory-5*time.Second, func() bool { return !l.Starved() }) {
				t.Errorf("not starved soon after a wait of %v", wait)
			}
		}
		if !w.until(10*time.Second, func() bool { return !l.Starved() }) {
			t.Error("still starved long after the last wait")
		}
		w.finish()
	})
}
