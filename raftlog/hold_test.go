package raftlog

import (
	"testing"
	"time"
)

func TestSlowCopyHoldsABoundedLog(t *testing.T) {
	sim(t, func(t *testing.T) {
		const disk = 6 << 20
		w := newWorld(t, 1)
		w.timings.Install, w.timings.Retain = time.Hour, time.Hour
		l, n := w.add("n1"), w.add("n2")
		l.mem.SetTotal(disk)
		l.up(w.members(true, l))
		w.waitLeader()
		w.writes(30)
		l.machine.checkpoint(0)
		time.Sleep(time.Second)
		n.up(nil)
		n.machine.delay = 40 * time.Second
		if err := l.group().AddNonvoter(t.Context(), n.member(false)); err != nil {
			t.Fatal(err)
		}
		var most int64
		for range 30 {
			w.writes(25)
			l.machine.checkpoint(0)
			time.Sleep(time.Second)
			most = max(most, l.log.wal.Stats().LogBytes)
		}
		if most < disk/8 || most > disk/heldFreeShare {
			t.Errorf("the log grew to %d bytes on a disk of %d", most, disk)
		}
		if !w.until(time.Hour, func() bool { return n.caughtUp(l) }) || n.log.Stats().Installed != 2 {
			t.Errorf("%d manifests installed: %s", n.log.Stats().Installed, w.describe())
		}
	})
}
