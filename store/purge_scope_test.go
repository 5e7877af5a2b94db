package store

import (
	"math/rand/v2"
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/disk"
	"nyala/store/schema"
	"nyala/store/vfs"
)

func pairKeys(key int64) [][]byte { return [][]byte{schema.AppendKeyInt(nil, key, 8)} }

// search returns the purge of a key, with the exemption as of now.
func (s *single) search(key int64) Erase {
	e, err := s.Exempt(s.tb.Context(), pairKeys(key))
	if err != nil {
		s.tb.Fatal(err)
	}
	return Erase{Keys: pairKeys(key), AsOf: deletion.EndOfTime, Purge: deletion.EndOfTime, Exempt: e}
}

func (s *single) rewrite(disks []*disk.RowSet) {
	c, err := s.compact(s.tb.Context(), disks, &compactor{})
	if err == nil {
		s.apply(c.entry(), 0)
		err = s.work()
	}
	if err != nil {
		s.tb.Fatal(err)
	}
}

func (s *single) finishPurge() (rewritten int) {
	for s.flush(s.mu.purge.At); s.mu.purging(); rewritten++ {
		s.rewrite(s.mu.pickPurged())
	}
	return rewritten
}

func TestPurgeRewritesOnlyFilesWithItsKeys(t *testing.T) {
	mem := vfs.NewMem()
	s := newSingle(t, mem)
	for _, key := range []int64{1, 2, 1, 3, 4} {
		s.apply(pairs(batch.Upsert, 0, 0, key, key, 9, 9), 0)
		s.flush(0)
	}
	for _, c := range []struct{ key, files int }{{1, 2}, {3, 1}} {
		s.apply(s.search(int64(c.key)).Entry(), 0)
		s.flush(0)
		s = newSingle(t, mem)
		if before, got := s.PurgeBytes(), s.finishPurge(); got != c.files || before == 0 || s.PurgeBytes() != 0 {
			t.Errorf("key %d: rewrote %d files of %d bytes, want %d", c.key, got, before, c.files)
		}
	}
	s.want(0, "0=0 2=2 4=4 9=9 ")
}

// Searches, purges, flushes and compactions overlap in any order, and purges are sent twice.
func TestOverlappingPurgesLeaveNoKey(t *testing.T) {
	const keys = 6
	for seed := range uint64(40) {
		random, s := rand.New(rand.NewPCG(seed, 0)), newSingle(t, vfs.NewMem())
		for range keys {
			s.apply(pairs(batch.Upsert, random.Int64N(keys), 1, keys, 1), 0)
			s.flush(0)
		}
		var purged [][]byte
		searched := []Erase{s.search(0)}
		for range 10 {
			switch random.IntN(6) {
			case 0, 1:
				searched = append(searched, s.search(random.Int64N(keys)))
			case 2, 3:
				e := searched[random.IntN(len(searched))]
				s.apply(e.Entry(), 0)
				purged = append(purged, e.Keys...)
			case 4:
				s.flush(s.mu.purge.At)
			case 5:
				s.rewrite(s.mu.disks[random.IntN(len(s.mu.disks)):][:1])
			}
		}
		s.finishPurge()
		for _, d := range s.mu.disks {
			if found, err := d.HasAnyOf(t.Context(), purged); found || err != nil {
				t.Fatalf("seed %d: rowset %d still has a purged key: %v", seed, d.ID, err)
			}
		}
	}
}

// The purge of row 2 drops the newer version of the deleted row 1. The older one is then a remnant.
func TestRemnantsIncludeOlderVersionsOfDroppedRows(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	for _, rows := range [][]int64{{7, 0, 8, 0}, {1, 0, 3, 0}, {1, 1, 2, 0}} {
		s.apply(pairs(batch.Upsert, rows...), 0)
		s.flush(0)
	}
	s.apply(pairs(batch.Delete, 1, 0), 0)
	if got := s.Remnants(); got.Horizon != 0 {
		t.Fatalf("got the remnants %+v within the history", got)
	}
	s.apply(s.search(2).Entry(), 0)
	s.finishPurge()
	s.apply(pairs(batch.Delete, 7, 0), 0)
	s.flush(0)
	remnants := s.Remnants()
	if got := s.rows(ScanOptions{Dead: true}); got != "7=0 1=0 " || len(remnants.Exempt.RowSets) != 1 {
		t.Fatalf("got the dead rows %q, and the remnants %+v", got, remnants)
	}
	s.apply(Erase{Purge: remnants.Horizon}.Entry(), 0)
	s.finishPurge()
	if got := s.rows(ScanOptions{Dead: true}); got != "7=0 " || s.Horizon() != remnants.Horizon {
		t.Errorf("got the dead rows %q and the horizon %d, want the history since %d", got, s.Horizon(), remnants.Horizon)
	}
}
