package store

import (
	"math/rand/v2"
	"testing"

	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

func TestLateRowLeavesADroppedColumnInColdFiles(t *testing.T) {
	old := geoSchema()
	s, next := openColdSingle(t, vfs.NewMem(), old, newBucket()), old.Next()
	s.apply(geoRow(old, 1, "cold@example.com", 7), 100)
	s.flush(0)
	s.offload()
	next.DropField(&next.Columns[1], 0)
	s.apply(geoRow(old, 2, "late@example.com", 8), 110)
	s.apply(SchemaEntry(next), 200)
	s.flush(0)
	s.apply(CloseEntry(0), 0)
	if s.CompactionDue() {
		t.Error("the cold file would be rewritten")
	}
	if s.Purged() != 0 {
		t.Error("nyala tablet compact would skip the tablet")
	}
}

// A tablet may have moved when it was one file short of a compaction.
func TestLateRowsCombineOnlyTheirOwnFiles(t *testing.T) {
	const rowBytes, bulkRows, days = 1 << 10, 4000, 200
	for _, bulkFiles := range []int{1, heightDue - 1} {
		rng, l := rand.New(rand.NewPCG(1, 2)), newTabletHistory(rowBytes)
		add := func(rows int) {
			keys := make([]int64, rows)
			for i := range keys {
				keys[i] = rng.Int64()
			}
			l.add(keys)
		}
		offload := func() {
			for _, d := range l.disks {
				d.Cold = &manifest.ColdCopy{}
			}
		}
		for range bulkFiles {
			add(bulkRows)
		}
		offload()
		for day := range days {
			add(1 + day%3)
			if height := l.settle(); height > heightMax {
				t.Fatalf("%d large files: got the height %d on day %d, want at most %d", bulkFiles, height, day, heightMax)
			}
			offload()
		}
		if l.written >= bulkRows {
			t.Errorf("%d large files: %d late rows have rewritten %d rows", bulkFiles, 2*days, l.written)
		}
	}
}
