package raftlog

import (
	"context"
	"strings"
	"sync/atomic"
	"testing"
	"time"
)

func TestLargeEntriesWaitForSpace(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		var asked atomic.Bool
		for _, n := range w.nodes {
			n.stop()
			n.room = func(context.Context) error { asked.Store(true); return nil }
			n.up(nil)
		}
		if _, err := w.waitLeader().group().Propose(t.Context(), command(strings.Repeat("x", 512<<10))); err != nil {
			t.Fatal(err)
		}
		if !w.until(time.Second, asked.Load) {
			t.Error("no follower called Options.Room")
		}
		w.finish()
	})
}
