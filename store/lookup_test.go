package store

import (
	"syscall"
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/disk"
	"nyala/store/vfs"
)

// A key has dead versions in two chunks of a file. A write reads the deletions of only the last, and the
// next write does not search the file.
func TestWriteIgnoresOldVersionsOfItsKey(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	fsys := vfs.NewFaulty(vfs.NewMem())
	s := newSingle(t, fsys)
	for i := range int64(rowsOfChunk + 10) {
		s.apply(pairs(batch.Upsert, 1, i), 0)
	}
	s.apply(pairs(batch.Delete, 1, 0), 0)
	s.apply(pairs(batch.Upsert, 2, 0), 0)
	s.flush(0)
	s.apply(pairs(batch.Insert, 1, 7, 1, 8), 0)
	isCached := func(d *disk.RowSet, row int) bool { return d.HasCachedDeletions(row, row+1, deletion.EndOfTime) }
	if d := s.mu.disks[0]; isCached(d, 0) || !isCached(d, rowsOfChunk) {
		t.Error("the write did not read just the deletions of the newest versions")
	}
	s.want(0, "1=7 2=0 ")
	s.manager.budget.SetAside(0, 0)
	fsys.Add(vfs.Rule{Op: vfs.OpRead, Err: syscall.EIO})
	if err := s.apply(pairs(batch.Upsert, 1, 9), 0).Err(); err != nil {
		t.Errorf("a key in memory was searched in the files: %v", s.Err())
	}
}
