package store

// Estimates how much a scan will read from cold storage.

import (
	"fmt"

	"nyala/store/internal/disk"
	"nyala/store/rowset"
)

// HasColdFiles reports whether the scan may read cold storage.
func (s *Scanner) HasColdFiles() bool { return s.cold != nil }

// ColdBytes returns the size of the cold pages that the scan reads if it runs to its end, and no
// predicate skips any. It needs ScanOptions.CountsCold. It may read blocks of keys, but no pages.
func (s *Scanner) ColdBytes() (total int64, _ error) {
	for _, d := range s.coldDisks {
		bytes, err := s.coldBytesOf(d, 0, int(d.Rows), s.filter)
		if err != nil {
			return 0, err
		}
		total += bytes
	}
	return total, nil
}

// ColdBytes is Scanner.ColdBytes for a piece of List. It is not safe for concurrent use.
func (p *PieceScan) ColdBytes(piece *Piece) (int64, error) {
	if piece.disk == nil || !piece.disk.IsCold() {
		return 0, nil
	}
	return p.whole.coldBytesOf(piece.disk, piece.First, piece.Next, p.filterFor(piece))
}

func (s *Scanner) coldBytesOf(d *disk.RowSet, first, next int, filter *rowset.Filter) (int64, error) {
	rows := rowset.Spans{}.Add(first, next)
	if !s.keys.All() {
		located, err := s.locate(d)
		if err != nil {
			return 0, err
		}
		rows = rows.Intersect(located)
	}
	file, err := d.Load()
	if err != nil {
		return 0, fmt.Errorf("store: rowset %d: %w", d.ID, err)
	}
	return file.StoredBytes(s.fetch, filter, rows), nil
}

// holdCold holds and returns those of some rowsets that are cold.
func holdCold(disks []*disk.RowSet) (held []*disk.RowSet) {
	for _, d := range disks {
		if d.IsCold() {
			held = append(held, d.Hold())
		}
	}
	return held
}
