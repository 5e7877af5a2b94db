package store

// A truncation: all rows of the tablet die.

import "nyala/store/batch"

// truncate carries out a checked entry that empties the tablet, unless the ledger has seen its
// record. The rows die as if each was deleted: reads of the past see them, and compactions drop
// them after the table's history.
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
	s.mem.deaths.setAll(s.mem.rows, at)
	s.mem.bytes.Add(s.mem.footprint() - before)
	for _, f := range s.frozen {
		for row := range f.rows {
			t.kill(storedRow{frozen: f, row: row}, at, nil)
		}
	}
	for _, d := range s.disks {
		before := d.deaths.bytes.Load()
		d.deaths.setAll(uint32(d.rows), at)
		t.scratch.resident += d.deaths.bytes.Load() - before
		if d.leaving && d.truncated == 0 {
			d.truncated = at
		}
	}
	return r, nil
}

// setAll says that those of the first rows that were alive died at t.
func (d *deaths) setAll(rows uint32, t Timestamp) {
	for row := uint32(0); row < rows && d.count.Load() < int64(rows); row++ {
		d.set(row, t)
	}
}
