package store

// Truncation, which deletes all rows of a tablet.

import "nyala/store/batch"

// truncate applies a validated entry that empties the tablet, unless its record is a duplicate. The
// effect is that of deleting each row: earlier snapshots still see the rows, and compactions drop
// them once they leave the history.
func (t *Tablet) truncate(p *batch.Parsed, r Result) (Result, error) {
	if p.Segments[0].Next <= t.scratch.floors[0] {
		r.Dropped = 1
		return r, nil
	}
	if !p.Scope.All() {
		return t.truncateScope(&p.Scope, r)
	}
	s, at := &t.mu.state, r.Timestamp
	before := s.mem.footprint()
	s.mem.deletions.setAll(s.mem.rows, at)
	s.mem.bytes.Add(s.mem.footprint() - before)
	for _, f := range s.frozen {
		for row := range f.rows {
			t.deleteRow(storedRow{frozen: f, row: row}, at, nil)
		}
	}
	for _, d := range s.disks {
		before := d.deletions.bytes.Load()
		d.deletions.setAll(uint32(d.rows), at)
		t.scratch.resident += d.deletions.bytes.Load() - before
		if d.compacting && d.truncated == 0 {
			d.truncated = at
		}
	}
	return r, nil
}

// setAll marks the live rows in [0, rows) as deleted at t.
func (d *deletions) setAll(rows uint32, t Timestamp) {
	for row := uint32(0); row < rows && d.count.Load() < int64(rows); row++ {
		d.set(row, t)
	}
}
