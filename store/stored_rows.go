package store

// Reads the rows that an entry replaces from their files.

import (
	"fmt"
	"io"
	"slices"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/internal/gather"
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
		case old != 0 && m.alive(old-1, at):
			live[i] = m.cell(old - 1)
		case old != 0 || len(x.older) == 0 || !x.older[i].alive(at):
		case x.older[i].frozen != nil:
			live[i] = x.older[i].frozen.cell(x.older[i].row)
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
	wanted := map[*diskRowSet][]uint32{}
	total := 0
	var disks []*diskRowSet
	for _, source := range stored {
		if source.disk == nil {
			continue
		}
		if wanted[source.disk] == nil {
			disks = append(disks, source.disk)
		}
		wanted[source.disk] = append(wanted[source.disk], source.row)
	}
	for _, disk := range disks {
		slices.Sort(wanted[disk])
		wanted[disk] = slices.Compact(wanted[disk])
		total += len(wanted[disk])
		t.handle(int64(len(wanted[disk])) * int64(disk.Summary.RowBytes))
	}

	read := make(map[storedRow]cell, total)
	if len(columns) > 2*groupColumns() {
		for _, disk := range disks {
			if err := t.readWide(disk, wanted[disk], columns, read); err != nil {
				return nil, fmt.Errorf("rowset %d: read rows for a partial update: %w", disk.ID, err)
			}
		}
		return read, nil
	}

	// The first pass starts the reads of all files, so that the disk serves them together. Rows leave
	// wanted once they are read, so the second pass, or a retry for cold storage, reads only the rest.
	for _, wait := range []bool{false, true} {
		for _, disk := range disks {
			keep := func(b *rowset.ScanBatch) {
				rows, _ := t.retain(&b.Batch, capacityOf(&b.Batch))
				for i, row := range b.Numbers {
					read[storedRow{disk: disk, row: row}] = cell{rows, i}
				}
				done, _ := slices.BinarySearch(wanted[disk], b.Numbers[b.Rows-1]+1)
				wanted[disk] = wanted[disk][done:]
			}
			if err := t.untilRead(func() error { return disk.readRows(wanted[disk], columns, wait, keep) }); err != nil {
				return nil, fmt.Errorf("rowset %d: read rows for a partial update: %w", disk.ID, err)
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
func (t *Tablet) readWide(d *diskRowSet, rows []uint32, columns []schema.Column, read map[storedRow]cell) error {
	for most := len(rows); len(rows) > 0; {
		joined := &batch.Batch{Rows: min(len(rows), most), Columns: make([]batch.Column, 0, len(columns))}
		for group := range slices.Chunk(columns, groupColumns()) {
			var part *batch.Batch
			err := t.untilRead(func() (err error) {
				part, err = d.readFirstRows(rows[:joined.Rows], group)
				return err
			})
			if err != nil {
				return err
			}
			part, _ = t.retain(part, capacityOf(part))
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

// readFirstRows returns one batch with the first of the rows that have these strictly ascending numbers, up
// to about completedBytes.
func (d *diskRowSet) readFirstRows(rows []uint32, columns []schema.Column) (*batch.Batch, error) {
	scan, err := d.scanRows(rows, columns)
	if err != nil {
		return nil, err
	}
	defer scan.Close()
	var parts []*batch.Batch
	var refs []batch.Ref
	for bytes := int64(0); bytes < completedBytes && len(refs) < len(rows); {
		b, err := scan.Next()
		if err != nil {
			return nil, err
		}
		for row := range uint32(b.Rows) {
			refs = append(refs, batch.Ref{Batch: uint32(len(parts)), Row: row})
		}
		parts = append(parts, &b.Batch)
		bytes += capacityOf(&b.Batch)
	}
	if len(parts) == 1 {
		return parts[0], nil
	}
	return gather.Rows(columns, parts, refs), nil
}

// capacityOf returns the memory of a scan's batch, whose buffers may have been allocated for larger values.
func capacityOf(b *batch.Batch) int64 {
	n := b.MemoryBytes()
	for i := range b.Columns {
		n += int64(cap(b.Columns[i].Values) - len(b.Columns[i].Values))
	}
	return n
}

// readRows uses the page cache for up to cachedRowsMax rows, as of a direct write. It also does for less than
// one row in scatteredShare of a file, such as late events, each of which would decode a page of each column. More
// rows than that share the cost of their pages, and would only displace those that gets need.
const (
	cachedRowsMax  = 32
	scatteredShare = 256
)

// readRows reads the rows with these strictly ascending numbers, including dead ones. Without wait,
// it stops at the first page that is not in memory, and prefetches the rest.
func (d *diskRowSet) readRows(rows []uint32, columns []schema.Column, wait bool, visit func(*rowset.ScanBatch)) error {
	if len(rows) == 0 {
		return nil
	}
	scan, err := d.scanRows(rows, columns)
	if err != nil {
		return err
	}
	defer scan.Close()
	next := scan.TryNext
	if wait {
		next = scan.Next
	}
	for {
		switch b, err := next(); err {
		case nil:
			visit(b)
		case rowset.ErrNotCached:
			scan.Prefetch()
			return nil
		case io.EOF:
			return nil
		default:
			return err
		}
	}
}

// scanRows starts a scan of the rows with these strictly ascending numbers.
func (d *diskRowSet) scanRows(rows []uint32, columns []schema.Column) (*rowset.Scan, error) {
	isFew := len(rows) <= max(cachedRowsMax, int(d.Rows/scatteredShare))
	o := rowset.ScanOptions{Columns: columns, Cached: isFew, CachedDictionaries: true}
	for _, row := range rows {
		o.Only = o.Only.Add(int(row), int(row)+1)
	}
	file, err := d.Load()
	if err != nil {
		return nil, err
	}
	return file.Scan(o)
}
