package store

import (
	"math/rand/v2"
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

// However many scans there are, their compactions end, and stay within the size of any other.
func TestCompactionsForScansEnd(t *testing.T) {
	const flushes, flushRows = 60, 32
	for _, tenants := range []bool{false, true} {
		l, rng := newTabletHistory(1<<20), rand.New(rand.NewPCG(1, 2))
		for flush := range int64(flushes) {
			keys := make([]int64, flushRows)
			for i := range keys {
				keys[i] = rng.Int64()
				if tenants {
					keys[i] = int64(i)<<32 + flush*100 + rng.Int64N(400)
				}
			}
			l.add(keys)
			l.settle()
		}
		for l.written = 0; l.written < 2*flushes*flushRows; {
			for i, d := range l.disks {
				d.ID = uint64(i)
				d.Seeks.Store(1 << 40)
			}
			ids := testPolicy.shapeOf(l.disks).pickScanned(l.disks)
			if ids == nil {
				break
			}
			l.compact((&state{disks: l.disks}).rowSets(ids))
		}
		height := l.settle()
		if tenants && l.written > 0 || !tenants && height >= scannedHeight || l.largest > fanIn*testPolicy.fileBytes {
			t.Errorf("tenants %v: got height %d after rewriting %d rows, at most %d bytes at a time", tenants, height, l.written, l.largest)
		}
	}
}
