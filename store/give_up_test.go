package store

import (
	"errors"
	"testing"

	"nyala/store/batch"
)

// A replica has ignored a rowset, and has flushed a second row for one of its keys. It then loses power before
// its catalog has stored the decision. So it opens with both rows, and learns of the decision only later.
func TestRowSetThatWasGivenUpAfterOpeningIsNotRead(t *testing.T) {
	first := newThreeColdRows(t)
	lost := first.mu.disks[0]
	decision := func(ID) []string { return []string{lost.Locations()[0]} }
	first.mu.givenUp = []givenUpRowSet{{id: lost.ID}}
	first.mu.setSearched()
	first.apply(pairs(batch.Upsert, 1, 11), 200)
	first.flush(0)

	s := openColdSingle(t, first.fs, pairSchema(), first.bucket)
	s.manager.options.GivenUp = decision
	if scan, err := s.Scan(ScanOptions{}); !errors.Is(err, ErrColdUnavailable) {
		scan.Close()
		t.Errorf("a scan has the rows %q", s.rows(ScanOptions{}))
	}
	if _, err := s.Pin(); !errors.Is(err, ErrColdUnavailable) {
		t.Errorf("a backup got %v, want %v", err, ErrColdUnavailable)
	}
}
