package store

import (
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/internal/budget"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// Repeated flushes are compacted into few files, identically on all replicas, while rows are
// overwritten. The leader writes the files, and the followers copy most of them.
func TestCompaction(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	synctest.Test(t, func(t *testing.T) {
		g := newCompactingGroup(t, ManagerOptions{FlushAge: time.Hour})
		defer g.close()
		const flushes = 100
		for i := range int64(flushes) {
			g.write(i%7, i, 1000+i, i)
			if err := g.managers[0].Flush(t.Context(), 3); err != nil {
				t.Fatal(err)
			}
			g.write(i%5, -i)
			time.Sleep(2 * time.Second)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		first := g.tablets[0].Status()
		if first.RowSets > 2*fanIn || first.Rows != flushes+7 {
			t.Errorf("got %d rowsets and %d rows, want at most %d and %d", first.RowSets, first.Rows, 2*fanIn, flushes+7)
		}
		made := 0
		for i, tb := range g.tablets {
			if s := tb.Status(); s.Hash != first.Hash || s.Differs != nil || s.Fault != nil {
				t.Errorf("replica %d: %+v\nreplica 0: %+v", i, s, first)
			}
			made += int(g.points[i][CompactWritten].Load())
		}
		if at := int(g.points[0][CompactWritten].Load()); at < flushes/fanIn || made > 2*at {
			t.Errorf("the leader wrote %d compactions, and all replicas %d", at, made)
		}
		time.Sleep(2 * time.Hour) // writes stop
		synctest.Wait()
		for i, tb := range g.tablets {
			if s := tb.Status(); s.RowSets != 1 || s.Rows != flushes+7 {
				t.Errorf("replica %d of an idle tablet: %d rowsets, %d rows", i, s.RowSets, s.Rows)
			}
		}
	})
}

// Rows that were overwritten 20 times take little more space than at first, once the old versions
// have left the history. TestCompactionPolicy pins the write amplification.
func TestOverwrittenRowsAreReclaimed(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const rows, times, flushes = 4000, 20, 60
	for name, key := range map[string]func(rng *rand.Rand, n int64) int64{
		"in turn":   func(_ *rand.Rand, n int64) int64 { return n % rows },
		"at random": func(rng *rand.Rand, _ int64) int64 { return rng.Int64N(rows) },
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				g := newCompactingGroup(t, ManagerOptions{FlushAge: time.Hour})
				defer g.close()
				rng, n := rand.New(rand.NewPCG(1, 2)), int64(0)
				flush := func(count int, key func(*rand.Rand, int64) int64) {
					var values []int64
					for range count {
						values, n = append(values, key(rng, n), rng.Int64()), n+1
					}
					g.write(values...)
					if err := g.managers[0].Flush(t.Context(), 3); err != nil {
						t.Fatal(err)
					}
				}
				flush(rows, func(_ *rand.Rand, n int64) int64 { return n })
				live := g.tablets[0].Status().FilesSize
				for range flushes {
					time.Sleep(2 * time.Minute)
					flush(rows*times/flushes, key)
				}
				time.Sleep(time.Hour + 3*idleQuiet) // the history, plus the time until the idle check
				synctest.Wait()
				s := g.tablets[0].Status()
				if s.Rows != rows || s.FilesSize > live*16/10 {
					t.Errorf("got %d rows in %d bytes, want %d in at most 1.6 times %d", s.Rows, s.FilesSize, rows, live)
				}
				t.Logf("%.2f times the space", float64(s.FilesSize)/float64(live))
			})
		})
	}
}

// A rowset whose rows are dead for all readers is dropped, with its files.
func TestCompactionDropsDeadRowSet(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	s.apply(pairs(batch.Upsert, 1, 1, 2, 2), 100)
	s.flush(0)
	s.apply(pairs(batch.Delete, 1, 0, 2, 0), 200)
	s.flush(300)
	if due := s.dueCompaction(&s.mu.state); len(due) != 1 {
		t.Fatalf("due: %v", due)
	}
	c, err := s.compact(t.Context(), s.dueCompaction(&s.mu.state), &compactor{})
	if err != nil || len(c.added) != 0 {
		t.Fatalf("got %v %v", c, err)
	}
	s.apply(c.entry(), 0)
	if err := s.work(); err != nil {
		t.Fatal(err)
	}
	if r := s.apply(c.entry(), 0); r.Outcome != Superseded {
		t.Errorf("compacted again: %+v", r)
	}
	if names, err := s.fs.List(s.dir); err != nil || len(names) != 1 || len(s.mu.disks) != 0 {
		t.Errorf("left: %v %v", names, err)
	}
}

// Deletions before, during and after the pass over the keys all reach the new rowset.
func TestDeletionsDuringCompaction(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	for k := range int64(4) {
		s.apply(pairs(batch.Upsert, k, k, 10+k, k), 0)
		s.flush(0)
	}
	c, err := s.compact(t.Context(), s.mu.disks, &compactor{})
	if err != nil {
		t.Fatal(err)
	}
	s.apply(c.entry(), 0)
	s.apply(pairs(batch.Delete, 0, 0), 0)
	disks := s.mu.disks
	s.manager.options.Reached = func(p Point) {
		if p == ManifestAppending { // the deletions have been carried over
			s.apply(pairs(batch.Delete, 11, 0, 13, 0), 0)
		}
	}
	if err := s.work(); err != nil {
		t.Fatal(err)
	}
	if len(s.mu.disks) != 1 || s.mu.disks[0] == disks[0] {
		t.Fatalf("%d rowsets", len(s.mu.disks))
	}
	s.want(0, "1=1 2=2 3=3 10=0 12=2 ")
	if n := s.mu.disks[0].DeadRows(); n != 3 {
		t.Errorf("%d rows of the new rowset are dead, want 3", n)
	}
}

// A replica that cannot copy the files of a Compact builds them from its own rowsets. The leader
// may have crashed after its proposal.
func TestCompactIsRebuiltLocally(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newSingle(t, vfs.NewMem()), newSingle(t, vfs.NewMem())
		for k := range int64(3) {
			for _, s := range []*single{a, b} {
				s.apply(pairs(batch.Upsert, k, k, 9, k), 100*k+100)
				s.flush(0)
			}
		}
		c, err := a.compact(t.Context(), a.mu.disks, &compactor{})
		if err != nil {
			t.Fatal(err)
		}
		b.manager.options.Fetch = func(context.Context, ID, string, int64) (io.ReadCloser, error) {
			return nil, errors.New("no peer is reachable")
		}
		for _, s := range []*single{a, b} {
			s.apply(c.entry(), 1000)
			if err := s.work(); err != nil {
				t.Fatal(err)
			}
			s.want(0, "0=0 1=1 2=2 9=2 ")
		}
		if x, y := a.Status(), b.Status(); x.Hash != y.Hash || y.Differs != nil {
			t.Errorf("replicas differ:\n%+v\n%+v", x, y)
		}
	})
}

// A lagging replica does not wait for files that the others have already compacted.
func TestCopyDoesNotWaitForCompactedFiles(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a, b := newSingle(t, vfs.NewMem()), newSingle(t, vfs.NewMem())
		b.manager.options.Fetch = func(_ context.Context, _ ID, name string, off int64) (io.ReadCloser, error) {
			return a.OpenFile(name, off)
		}
		b.manager.options.Replica = "b"
		var log []Entry
		add := func(data []byte) {
			t.Helper()
			if r := a.apply(data, 0); r.Outcome != Applied {
				t.Fatalf("got %+v", r)
			}
			log = append(log, Entry{Index: a.mu.applied, Term: 2, Data: data})
			if err := a.work(); err != nil {
				t.Fatal(err)
			}
		}
		for k := range int64(3) {
			add(pairs(batch.Upsert, k, k, 9, k))
			add(freezeCommand{after: a.mu.lastFreeze}.entry())
			add(a.commitOf(a.mu.frozen[0]).entry())
		}
		c, err := a.compact(t.Context(), a.mu.disks, &compactor{})
		if err != nil {
			t.Fatal(err)
		}
		add(c.entry())
		b.Apply(log)
		begin := time.Now()
		for len(b.mu.waiting) > 0 {
			if err := b.work(); err != nil {
				t.Fatal(err)
			}
		}
		if took := time.Since(begin); took > time.Second {
			t.Errorf("it took %s to take over 3 flushes whose files are gone", took)
		}
		if x, y := a.Status(), b.Status(); x.Hash != y.Hash || y.Differs != nil {
			t.Errorf("replicas differ:\n%+v\n%+v", x, y)
		}
	})
}

// A compaction waits for disk space, but never for memory.
func TestCompactionWaitsForCapacity(t *testing.T) {
	fsys := vfs.NewMem()
	s := newSingle(t, fsys)
	for k := range int64(fanIn) {
		s.apply(pairs(batch.Upsert, k, k), 0)
		s.flush(0)
	}
	due := func(want int, when string) {
		t.Helper()
		if got := len(s.dueCompaction(&s.mu.state)); got != want {
			t.Errorf("%s: %d rowsets are due, want %d", when, got, want)
		}
	}
	due(fanIn, "with capacity")
	most := s.manager.budget.Limit()
	s.manager.budget.Lend(most)
	due(fanIn, "while reads take all memory")
	s.manager.budget.Lend(-most)
	s.manager.budget.Add(budget.Share{Rows: most})
	due(fanIn, "while rows take all memory")
	fsys.SetTotal(1)
	due(0, "on a full disk")
	fsys.SetTotal(1 << 40)
	due(fanIn, "with capacity again")
}

// A follower can copy outputs before the leader has executed their Compact, and inputs after it.
func TestLeaderServesFilesAroundACompaction(t *testing.T) {
	s := withDeadRow(t)
	serves := func(id uint64) {
		t.Helper()
		if _, err := s.OpenFile(manifest.ParquetName(id), 0); err != nil {
			t.Error(err)
		}
	}
	input := s.mu.disks[0].ID
	s.manager.options.Reached = func(p Point) {
		if p == Renamed {
			serves(s.mu.applied)
		}
	}
	s.compactAll()
	serves(input)
}

// The thresholds of package policy that tests of whole tablets have to reach.
const (
	fanIn         = 8
	mergeAtLeast  = 4
	rowBytesMin   = 32
	scannedHeight = 3
	seeksMin      = 1 << 13
)
