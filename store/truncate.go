package store

// Truncation, which deletes all rows of a tablet, or those in the scope of one source table.

import (
	"cmp"
	"fmt"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// truncate applies a validated entry that empties the tablet, unless its record is a duplicate. The
// effect is that of deleting each row: earlier snapshots still see the rows, and compactions drop
// them once they leave the history.
func (t *Tablet) truncate(p *batch.Parsed, r Result) (Result, error) {
	if p.Segments[0].Next <= t.scratch.floors[0] {
		r.Dropped = 1
		return r, nil
	}
	// It also covers the keys that have no row yet.
	t.scratch.deletes = manifest.DeleteRecord{Last: r.Timestamp, Traceless: r.Timestamp, Truncated: r.Timestamp}
	if !p.Scope.All() {
		return t.truncateScope(&p.Scope, r)
	}
	s := &t.mu.state
	at := r.Timestamp
	before := s.mem.footprint()
	s.mem.Deletions.SetAll(s.mem.Rows, at)
	s.mem.bytes.Add(s.mem.footprint() - before)
	for _, f := range s.frozen {
		for row := range f.Rows {
			t.mu.deleteRow(storedRow{frozen: f, row: row}, at, nil)
		}
	}
	for _, d := range s.searched {
		if d.HasLiveRows() {
			d.Recent.Truncate(at)
		}
	}
	return r, nil
}

// truncateScope marks the live rows of a scope deleted. It reads the scope's columns of all files.
// Every replica has the same live rows as of the entry, so all delete the same ones.
func (t *Tablet) truncateScope(scope *batch.Scope, r Result) (Result, error) {
	s := &t.mu.state
	at := r.Timestamp
	var columns []schema.Column
	for i := range scope.Columns {
		position := s.schema.PositionOf(scope.Columns[i].ID)
		if position < 0 {
			r.Outcome = Malformed
			return r, nil
		}
		columns = append(columns, s.schema.Columns[position])
	}
	for _, d := range s.searched {
		if err := t.untilRead(func() error { return t.mu.truncateDisk(d, scope, columns, at) }); err != nil {
			return r, fmt.Errorf("rowset %d: read rows to truncate: %w", d.ID, err)
		}
	}
	for _, f := range s.frozen {
		f.eachInScope(scope, columns, func(row uint32) { t.mu.deleteRow(storedRow{frozen: f, row: row}, at, nil) })
	}
	before := s.mem.footprint()
	s.mem.eachInScope(scope, columns, func(row uint32) { s.mem.Deletions.Set(row, at) })
	s.mem.bytes.Add(s.mem.footprint() - before)
	return r, nil
}

// truncateDisk also reads the keys if d is being compacted, because the compaction finds deleted
// rows by key.
func (s *state) truncateDisk(d *disk.RowSet, scope *batch.Scope, columns []schema.Column, at Timestamp) error {
	table := s.schema
	for _, position := range table.Key {
		if c := table.Columns[position]; d.IsCompacting() && scope.Column(c.ID) == nil {
			columns = append(slices.Clip(columns), c)
		}
	}
	dead := d.DeadAt(at)
	err := d.EachBatch(rowset.ScanOptions{Columns: columns, Mask: dead.Mask}, func(b *rowset.ScanBatch) {
		keys := batch.NewKeys(table)
		if d.IsCompacting() {
			keys.Append(rowset.Fill(&b.Batch, table.Columns), 0, b.Rows)
		}
		for i, row := range b.Numbers {
			switch {
			case dead.Err != nil, !scope.Covers(&b.Batch, i):
			case d.IsCompacting():
				s.deleteRow(storedRow{disk: d, row: row}, at, keys.At(i))
			default:
				s.deleteRow(storedRow{disk: d, row: row}, at, nil)
			}
		}
	})
	return cmp.Or(err, dead.Err)
}

// eachInScope visits the rows that a scope covers, including dead ones. columns are those of the scope.
func (m *memRowSet) eachInScope(scope *batch.Scope, columns []schema.Column, visit func(row uint32)) {
	for _, b := range m.Batches {
		rows := rowset.Fill(b.Rows, columns)
		for i := range rows.Rows {
			if scope.Covers(rows, i) {
				visit(b.First + uint32(i))
			}
		}
	}
}
