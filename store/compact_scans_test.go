package store

import (
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/schema"
	"nyala/store/vfs"
)

func TestShortScansPayForACompaction(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	for k := range int64(scannedHeight) {
		s.apply(pairs(batch.Upsert, k, 1, 10+k, 1, 20+k, 1), 0)
		s.flush(0)
	}
	s.apply(pairs(batch.Upsert, 100, 1), 0)
	s.flush(0)
	s.apply(pairs(batch.Upsert, 101, 1), 0) // so that the tablet is not final
	dueAfter := func(o ScanOptions) []*disk.RowSet {
		o.Columns = []schema.ColumnID{1, 2}
		for range 30 {
			eachScanned(t, s.Tablet, o, func(*batch.Batch) {})
		}
		return s.dueCompaction(&s.mu.state)
	}
	short := ScanOptions{Ordered: true, Limit: 3, From: pairKeys(10)[0], To: pairKeys(20)[0]}
	s.mu.disks[0].Seeks.Store(seeksMin - 10)
	for name, o := range map[string]ScanOptions{"gets": {Keys: pairKeys(10)}, "full scans": {}, "other keys": {From: pairKeys(99)[0]}} {
		if due := dueAfter(o); len(due) > 0 {
			t.Errorf("after %s, %d files are due", name, len(due))
		}
	}
	due := dueAfter(short)
	if len(due) != scannedHeight {
		t.Fatalf("after short scans, %d files are due, want the %d that overlap", len(due), scannedHeight)
	}
	s.rewrite(due)
	if due := dueAfter(short); len(due) > 0 || len(s.mu.disks) != 2 {
		t.Errorf("after the compaction, %d of %d files are due", len(due), len(s.mu.disks))
	}
}
