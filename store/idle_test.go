package store

import (
	"bytes"
	"context"
	"fmt"
	"path"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// A tablet without rows in memory becomes durable up to the end of its log on each replica, without
// adding log entries.
func TestIdleTabletBecomesDurable(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		g := newCompactingGroup(t, ManagerOptions{})
		defer g.close()
		want := func(what string, entries int) {
			t.Helper()
			g.turn <- struct{}{}
			n := len(g.log)
			<-g.turn
			if n != entries {
				t.Fatalf("%s: the log has %d entries, want %d", what, n, entries)
			}
			for i, tb := range g.tablets {
				if d := tb.Durable(); d.Index != uint64(entries) {
					t.Errorf("%s: replica %d is durable up to %d, want %d", what, i, d.Index, entries)
				}
			}
			g.equal(1)
		}
		written := func() uint64 {
			g.tablets[0].files.Lock()
			defer g.tablets[0].files.Unlock()
			return manifestRecords(t, g.tablets[0])
		}
		g.write(1, 1)
		time.Sleep(5 * time.Minute)
		want("after a flush", 3)
		before := written()
		time.Sleep(24 * time.Hour)
		want("a day later", 3)
		if n := written() - before; n != 0 {
			t.Errorf("%d manifests were written in a day without an entry", n)
		}
		for range 3600 { // continuous reads
			if _, err := g.propose(context.Background(), 0, AdvanceEntry(0)); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		if n := written() - before; n < 2 || n > 3 {
			t.Errorf("%d manifests were written during an hour of reads, want one every %v", n, idleMost)
		}
		time.Sleep(3 * time.Minute)
		want("after many reads", 3603)
		if _, err := g.propose(context.Background(), 0, AdvanceEntry(0)); err != nil {
			t.Fatal(err)
		}
		synctest.Wait()
		for _, tb := range g.tablets {
			tb.SaveIfIdle()
		}
		synctest.Wait()
		want("on request", 3604)
	})
}

// A log of data format 1 has Commits with a different kind of third checksum. These do not count as
// divergence, but a wrong checksum of the current kind does.
func TestCommitOfFirstFormat(t *testing.T) {
	for before, differs := range map[uint64]bool{0: false, 0x1234_5678_9abc_def0: false, frozenMark << 32: true} {
		s := newSingle(t, vfs.NewMem())
		s.apply(pairs(batch.Upsert, 1, 1), 0)
		s.apply(freezeCommand{after: s.mu.lastFreeze}.entry(), 0)
		if err := s.work(); err != nil {
			t.Fatal(err)
		}
		commit := s.commitOf(s.mu.frozen[0])
		commit.sums.before = before
		s.apply(commit.entry(), 0)
		if err := s.work(); err != nil {
			t.Fatal(err)
		}
		if err := s.Status().Differs; (err != nil) != differs {
			t.Errorf("checksum %x: got %v", before, err)
		}
	}
}

// An idle manifest or a pending Compact before a Commit must not be reported as divergence.
func TestIdleManifestOrPendingCompactIsNotDivergence(t *testing.T) {
	for _, idle := range []bool{true, false} {
		a, b := newSingle(t, vfs.NewMem()), newSingle(t, vfs.NewMem())
		both := func(data []byte) {
			for _, s := range []*single{a, b} {
				s.apply(bytes.Clone(data), 0)
				if err := s.work(); err != nil {
					t.Fatal(err)
				}
			}
		}
		freeze := func(key int64) (commit []byte) {
			both(pairs(batch.Upsert, key, key))
			both(freezeCommand{after: a.mu.lastFreeze}.entry())
			return a.commitOf(a.mu.frozen[0]).entry()
		}
		both(freeze(1))
		both(freeze(2))
		if idle {
			if saved, err := a.saveIdle(); !saved {
				t.Fatal(err)
			}
		}
		commit := freeze(3)
		if !idle {
			var c *compactCommand
			for _, s := range []*single{a, b} {
				var err error
				if c, err = s.compact(t.Context(), s.mu.disks, &compactor{}); err != nil {
					t.Fatal(err)
				}
			}
			both(c.entry())
		}
		both(commit)
		if x, y := a.Status(), b.Status(); x.Differs != nil || y.Differs != nil || x.Frozen+y.Frozen > 0 {
			t.Errorf("idle %t: got\n%+v\n%+v", idle, x, y)
		}
	}
}

// manifestRecords returns the sequence number of the newest record in a tablet's manifest file.
func manifestRecords(t *testing.T, of *Tablet) (seq uint64) {
	t.Helper()
	var dump strings.Builder
	if err := DumpManifestFile(of.fs, path.Join(of.dir, manifest.FileName), &dump); err != nil {
		t.Fatal(err)
	}
	for line := range strings.Lines(dump.String()) {
		fmt.Sscanf(line, "record %d", &seq)
	}
	return seq
}
