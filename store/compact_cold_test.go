package store

import (
	"testing"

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
