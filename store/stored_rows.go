package store

// Reads the rows that an entry replaces from their files.

import (
	"fmt"
	"slices"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// findLive returns the live row of each key of an entry that is not resolved yet, or a zero cell. A row
// in a file is found only if it is in read. The result reuses the memory of live, which may be nil.
func (t *Tablet) findLive(keys *batch.Keys, at Timestamp, read map[storedRow]cell, live []cell) []cell {
	m := t.mu.mem
	x := &t.scratch
	live = zeroed(live, keys.Len())
	for i, old := range x.findNewest(m, keys) {
		switch {
		case old != 0 && m.Alive(old-1, at):
			live[i] = cellIn(m, old-1)
		case old != 0 || len(x.older) == 0 || !x.older[i].alive(at):
		case x.older[i].frozen != nil:
			live[i] = cellIn(x.older[i].frozen.memRowSet, x.older[i].row)
		default:
			live[i] = read[x.older[i]]
		}
	}
	return live
}

// readStored reads some columns of those rows that are in files. stored may be in any order, and
// may repeat rows. It reads each page once.
func (t *Tablet) readStored(stored []storedRow, columns []schema.Column) (map[storedRow]cell, error) {
	// A scan needs the distinct rows of one file in ascending order. The files are also listed in a
	// slice, because Apply must not depend on the order of a map.
	wanted := map[*disk.RowSet][]uint32{}
	total := 0
	var disks []*disk.RowSet
	for _, source := range stored {
		if source.disk == nil {
			continue
		}
		if wanted[source.disk] == nil {
			disks = append(disks, source.disk)
		}
		wanted[source.disk] = append(wanted[source.disk], source.row)
	}
	for _, rowSet := range disks {
		slices.Sort(wanted[rowSet])
		wanted[rowSet] = slices.Compact(wanted[rowSet])
		total += len(wanted[rowSet])
		t.handle(int64(len(wanted[rowSet])) * int64(rowSet.Summary.RowBytes))
	}

	read := make(map[storedRow]cell, total)
	if len(columns) > 2*groupColumns() {
		for _, rowSet := range disks {
			if err := t.readWide(rowSet, wanted[rowSet], columns, read); err != nil {
				return nil, fmt.Errorf("rowset %d: read rows for a partial update: %w", rowSet.ID, err)
			}
		}
		return read, nil
	}

	// The first pass starts the reads of all files, so that the disk serves them together. Rows leave
	// wanted once they are read, so the second pass, or a retry for cold storage, reads only the rest.
	for _, wait := range []bool{false, true} {
		for _, rowSet := range disks {
			keep := func(b *rowset.ScanBatch) {
				rows, _ := t.retain(&b.Batch, disk.CapacityOf(&b.Batch))
				for i, row := range b.Numbers {
					read[storedRow{disk: rowSet, row: row}] = cell{rows, i}
				}
				done, _ := slices.BinarySearch(wanted[rowSet], b.Numbers[b.Rows-1]+1)
				wanted[rowSet] = wanted[rowSet][done:]
			}
			if err := t.untilRead(func() error { return rowSet.ReadRows(wanted[rowSet], columns, wait, keep) }); err != nil {
				return nil, fmt.Errorf("rowset %d: read rows for a partial update: %w", rowSet.ID, err)
			}
		}
	}
	return read, nil
}

// groupColumns returns the number of columns that readWide reads at a time, which is less in tests.
func groupColumns() int {
	if assert.Invariants {
		return 2
	}
	return 32
}

// readWide is readStored for many columns of one file. A scan of all would hold a page of each, which can be
// more than the node's memory. So it reads a few rows in groups of columns, and joins these.
func (t *Tablet) readWide(d *disk.RowSet, rows []uint32, columns []schema.Column, read map[storedRow]cell) error {
	for most := len(rows); len(rows) > 0; {
		joined := &batch.Batch{Rows: min(len(rows), most), Columns: make([]batch.Column, 0, len(columns))}
		for group := range slices.Chunk(columns, groupColumns()) {
			var part *batch.Batch
			err := t.untilRead(func() (err error) {
				part, err = d.ReadFirstRows(rows[:joined.Rows], group, completedBytes)
				return err
			})
			if err != nil {
				return err
			}
			part, _ = t.retain(part, disk.CapacityOf(part))
			joined.Rows = part.Rows // earlier columns may be longer
			joined.Columns = append(joined.Columns, part.Columns...)
		}
		for i, row := range rows[:joined.Rows] {
			read[storedRow{disk: d, row: row}] = cell{joined, i}
		}
		rows = rows[joined.Rows:]
		most = joined.Rows + joined.Rows/4 + 1
	}
	return nil
}
