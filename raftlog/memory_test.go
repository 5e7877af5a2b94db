package raftlog

import (
	"bytes"
	"context"
	"testing"
	"time"
)

// shortage simulates memory pressure.
type shortage struct{ over chan struct{} } // closed once memory is available

func (s *shortage) await(ctx context.Context) error {
	select {
	case <-s.over:
		return nil
	default:
	}
	select {
	case <-s.over:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// TestFollowerWithoutMemory: a follower under memory pressure accepts large entries slowly, and
// small ones immediately. It neither campaigns nor delays the others, and catches up soon after the
// pressure ends.
func TestFollowerWithoutMemory(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const appendMax = 4
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		for _, n := range w.nodes {
			n.stop()
			n.appendMax = appendMax
			n.up(nil)
		}
		l := w.waitLeader()
		w.writes(1)
		var f *node
		for _, n := range w.nodes {
			if n != l {
				f = n
			}
		}
		f.stop()
		short := &shortage{make(chan struct{})}
		f.awaitMemory = short.await
		f.up(nil)
		if !w.until(10*time.Second, func() bool { return f.caughtUp(l) }) {
			t.Fatal(w.describe())
		}
		small := f.group().Applied()
		w.writes(5)
		if !w.until(time.Second, func() bool { return f.group().Applied() >= small+5 }) {
			t.Errorf("small entries wait: %s", w.describe())
		}
		term := l.group().Status().Term
		before := f.group().Applied()
		const entries, size, seconds = 80, 512 << 10, 10
		for range entries {
			if _, err := l.group().Propose(t.Context(), command(string(bytes.Repeat([]byte{'x'}, size)))); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(seconds * time.Second)
		if got := f.group().Applied() - before; got == 0 || got > (seconds+pipelineDepth)*appendMax {
			t.Errorf("%d large entries applied in %d s without memory", got, seconds)
		}
		if s := f.log.Stats(); s.OverMemory == 0 {
			t.Error("got no OverMemory, want a positive number")
		}
		close(short.over)
		if !w.until(5*time.Second, func() bool { return f.caughtUp(l) }) {
			t.Errorf("not caught up: %s", w.describe())
		}
		if now := l.group().Status().Term; now != term || !l.group().IsLeader() {
			t.Errorf("term %d, was %d: %s", now, term, w.describe())
		}
		w.finish()
	})
}

// TestForwardedWithoutMemory: a proposal forwarded to a leader under memory pressure is delayed,
// but eventually accepted.
func TestForwardedWithoutMemory(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		short := &shortage{make(chan struct{})}
		for _, n := range w.nodes {
			n.stop()
			n.awaitMemory = short.await
			n.up(nil)
		}
		l := w.waitLeader()
		f := w.nodes[0]
		if f == l {
			f = w.nodes[1]
		}
		if !w.until(10*time.Second, func() bool { _, known := f.group().Leader(); return known }) {
			t.Fatal(w.describe())
		}
		begin := time.Now()
		if _, err := f.group().Propose(t.Context(), command(string(make([]byte, 256<<10)))); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begin); took < time.Second || took > 10*time.Second { // a second at the leader, a second at a follower
			t.Errorf("took %v without memory", took)
		}
		close(short.over)
		begin = time.Now()
		if _, err := f.group().Propose(t.Context(), command(string(make([]byte, 256<<10)))); err != nil {
			t.Fatal(err)
		}
		if took := time.Since(begin); took > time.Second {
			t.Errorf("took %v with memory", took)
		}
		w.finish()
	})
}
