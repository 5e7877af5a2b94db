package store

import (
	"testing"

	"nyala/store/batch"
	"nyala/store/vfs"
)

func TestReservationOutlastsARestart(t *testing.T) {
	fsys := vfs.NewMem()
	s := newSingle(t, fsys)
	s.apply(ReserveEntry(100, 600), 0)
	if r := s.apply(pairs(batch.Upsert, 1, 1), 200); r.Timestamp != 200 {
		t.Errorf("got timestamp %d in the term of the reservation, want the leader's 200", r.Timestamp)
	}
	if !s.Promise(2, 600) || s.Promise(2, 601) || s.Promise(3, 100) {
		t.Error("want promises only up to the end of the reservation, and only in its term")
	}
	s.flush(0)
	s = newSingle(t, fsys)
	entry := pairs(batch.Upsert, 1, 2)
	batch.Stamp(entry, 300)
	if r, err := ParseResult(s.Apply([]Entry{{Index: 9, Term: 3, Data: entry}})[0]); err != nil || r.Timestamp != 601 {
		t.Errorf("got timestamp %d and %v in a later term, want 601, after the reservation", r.Timestamp, err)
	}
}
