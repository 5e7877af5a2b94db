package store

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// A manual compaction combines all small files into one on every replica, and drops expired rows. A
// second one has nothing to do.
func TestManualCompaction(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: 1000 * time.Hour})
		defer g.close()
		leader := g.managers[0]
		g.write(1, 1, 2, 2)
		want := func(what string, c FileChange, err error, done bool, before, after Files) {
			t.Helper()
			c.Before.Bytes, c.After.Bytes = 0, 0
			if err != nil || c != (FileChange{before, after, done}) {
				t.Errorf("%s: got %+v, %v; want %v, %+v, %+v", what, c, err, done, before, after)
			}
		}
		c, err := leader.FlushAll(t.Context(), 3)
		want("flush", c, err, true, Files{}, Files{RowSets: 1})
		c, err = leader.FlushAll(t.Context(), 3)
		want("flush of nothing", c, err, false, Files{RowSets: 1}, Files{RowSets: 1})
		g.write(1, 10, 3, 3)
		c, err = leader.CompactAll(t.Context(), 3)
		want("merge", c, err, true, Files{RowSets: 1, DeadRows: 1}, Files{RowSets: 1, DeadRows: 1})
		time.Sleep(2 * time.Hour) // the old row leaves the history
		c, err = leader.CompactAll(t.Context(), 3)
		want("after the history", c, err, true, Files{RowSets: 1, DeadRows: 1}, Files{RowSets: 1})
		c, err = leader.CompactAll(t.Context(), 3)
		want("nothing to do", c, err, false, Files{RowSets: 1}, Files{RowSets: 1})
		g.equal(1)
	})
}

// A manual compaction reports a lack of disk space to its caller.
func TestManualCompactionReportsLackOfCapacity(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		fsys := vfs.NewMem()
		s := newSingle(t, fsys)
		s.apply(pairs(batch.Upsert, 1, 1), 0)
		s.flush(0)
		s.apply(pairs(batch.Upsert, 2, 2), 0)
		s.flush(0)
		fsys.SetTotal(1)
		eligible := map[uint64]bool{s.mu.disks[0].ID: true, s.mu.disks[1].ID: true}
		if _, err := s.compactNext(t.Context(), eligible, &compactor{}); !errors.Is(err, ErrNoRoom) {
			t.Errorf("got %v, want ErrNoRoom", err)
		}
	})
}
