package raftlog

import (
	"context"
	"slices"
	"testing"
	"time"
)

// failover injects a fault into one of three nodes, and returns the time until all its groups accept
// writes through another.
func failover(t *testing.T, seed uint64, fault func(w *world, victim, other *node)) time.Duration {
	w := newWorld(t, seed)
	w.timings = Timings{}
	w.haveGroups(7)
	w.boot("n1", "n2", "n3")
	victim, survivor := w.nodes[0], w.nodes[1]
	writeAll := func() {
		for _, g := range survivor.log.Groups()[1:] { // the first group's writes must be recorded
			if !w.until(30*time.Second, func() bool {
				if leader, _ := g.Leader(); leader == victim.name && victim.gone {
					return false
				}
				ctx, cancel := context.WithTimeout(t.Context(), 50*ms)
				defer cancel()
				_, err := g.Propose(ctx, command("row"))
				return err == nil
			}) {
				t.Fatalf("group %d accepts no write: %+v", g.id, g.Status())
			}
		}
	}
	writeAll()
	time.Sleep(3*time.Second + w.upTo(time.Second))
	begin := time.Now()
	victim.gone = true
	for _, other := range w.nodes[1:] {
		fault(w, victim, other)
	}
	writeAll()
	defer w.finish()
	return time.Since(begin)
}

// TestFailoverTimes bounds the median in virtual time, with the default timings.
func TestFailoverTimes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range []struct {
		name  string
		limit time.Duration
		fault func(w *world, victim, other *node)
	}{
		{"killed", 200 * ms, func(_ *world, victim, _ *node) { victim.crash(1) }},
		{"frozen", 800 * ms, func(w *world, victim, other *node) { w.net.Partition(victim.name, other.name) }},
		{"cannot send", 800 * ms, func(w *world, victim, other *node) { w.net.Block(victim.name, other.name) }},
		{"cannot receive", 1300 * ms, func(w *world, victim, other *node) { w.net.Block(other.name, victim.name) }},
	} {
		var times []time.Duration
		for seed := range uint64(5) {
			sim(t, func(t *testing.T) { times = append(times, failover(t, seed, c.fault)) })
		}
		slices.Sort(times)
		t.Logf("%s: %v", c.name, times)
		if times[2] > c.limit {
			t.Errorf("%s: failover takes %v, want at most %v", c.name, times[2], c.limit)
		}
	}
}
