package store

// Applies writes cell by cell, in a table with cell versions.

import (
	"maps"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/schema"
)

// cellMerge is resolve and completion for such a table. It merges the rows that an entry has for a key
// into the stored one, and puts the result in the place of the last. The others are never visible.
//
// A row without cells becomes a delete marker. It keeps its cell versions, because a single version
// could not say which of the cells that arrive later are deleted. So the stored row of a key is its
// live row, or else its newest marker.
//
// A cell's version belongs to the column that has its value. Once that column is dropped, the version
// neither keeps the row alive nor holds back a later column with the same cell. The stored row shows
// this without any column id in its JSON: the cell is listed, but no current column has a value for it.
type cellMerge struct {
	entry   *batch.Parsed
	schema  *schema.Schema
	columns map[string]int // positions, by cell
	rows    []*mergedRow   // by row of the entry; shared by those with the same key

	version, cellVersions int // positions of these columns
}

// mergedRow is the row of one key.
type mergedRow struct {
	first    int    // the entry's first row with the key
	last     int    // the last one that had an effect, or -1
	inMem    uint32 // the live row's number in the MemRowSet plus one, or 0
	alive    bool   // the key had a live row before the entry
	exists   bool   // it has one after the rows so far
	pruned   bool   // it has lost the versions of dropped columns, so that even an outdated write replaces it
	stored   cell   // that row or the marker; zero if there is neither
	versions batch.CellVersions
	written  map[int]int // by column: the row of the entry that has its value, unless stored has

	familyDeleted batch.Version // up to which a family delete covers it (qualifiers.go)
}

// cellVersionsMax bounds the cell versions of a row. Beyond it, cells without a column are forgotten.
const cellVersionsMax = 10_000

// mergeCells applies the rows that write has just appended, and counts them in r. It returns the
// memory of the merged rows.
func (t *Tablet) mergeCells(p *batch.Parsed, r *Result, keys *batch.Keys) (bytes int64, err error) {
	m, x, s := t.mu.mem, &t.scratch, t.mu.schema
	c := &cellMerge{entry: p, schema: s, columns: map[string]int{}, version: s.VersionColumn(), cellVersions: s.CellVersionsColumn()}
	for i := range s.Columns {
		if cell := s.Columns[i].Cell; cell != "" {
			c.columns[cell] = i
		}
	}
	var families familyDeletes
	if s.Qualifiers > 0 {
		if families, err = t.applyFamilyDeletes(c, keys, r.Timestamp); err != nil {
			return 0, err
		}
	}
	if c.rows, err = t.findMerged(keys, s.Columns, r.Timestamp); err != nil {
		return 0, err
	}
	for i, row := range c.rows {
		if row.first == i {
			c.readVersions(row)
			row.familyDeleted = families[string(s.RowKey(keys.At(i)))]
		}
		switch op := p.Op(i); {
		case x.isDuplicate(p, i):
			r.Dropped++
		case op.Ignores(row.exists), x.verdicts.rejects(i):
			x.ignore(p, i)
		case c.apply(row, i, op) || row.pruned:
			row.last, row.exists, row.pruned = i, len(row.versions.Cells) > 0, false
			r.Rows++
		default:
			x.ignore(p, i)
			r.Outdated++
		}
	}
	t.indexMerged(c, keys, r.Timestamp)
	return m.rewriteLast(s, p.Header.Semantics, c.appendRow)
}

// findMerged returns the stored row of each key, after findOlder. It has at least the given columns.
func (t *Tablet) findMerged(keys *batch.Keys, columns []schema.Column, at Timestamp) (rows []*mergedRow, _ error) {
	m, x, byKey := t.mu.mem, &t.scratch, map[string]*mergedRow{}
	onDisk := make([]storedRow, keys.Len())
	for i := range onDisk {
		row := byKey[string(keys.At(i))]
		if row == nil {
			row = &mergedRow{first: i, last: -1, written: map[int]int{}}
			byKey[string(keys.At(i))] = row
			switch old := m.find(x.hashes[i], keys.At(i)); {
			case old != 0 && m.alive(old-1, at):
				row.alive, row.inMem, row.stored = true, old, m.cell(old-1)
			case old != 0 || len(x.older) == 0 || !x.older[i].alive(at):
				row.stored = t.mu.newestMarker(x.hashes[i], keys.At(i))
			case x.older[i].frozen != nil:
				row.alive, row.stored = true, x.older[i].frozen.cell(x.older[i].row)
			default:
				row.alive, onDisk[i] = true, x.older[i]
			}
		}
		rows = append(rows, row)
	}
	unknown := func(i int, _ *diskRowSet) bool {
		return rows[i].first == i && !rows[i].alive && rows[i].stored.rows == nil
	}
	newest := make([]Timestamp, len(onDisk))
	err := t.eachMarkerOnDisk(keys, batch.NoVersion, unknown, func(i int, d *diskRowSet, marker diskMarker) {
		if newest[i] < marker.at {
			onDisk[i], newest[i] = storedRow{disk: d, row: marker.row}, marker.at
		}
	})
	if err != nil {
		return nil, err
	}
	read, err := readStored(onDisk, columns)
	for i, row := range rows {
		if onDisk[i].disk != nil {
			row.stored = read[onDisk[i]]
		}
	}
	return rows, err
}

// readVersions parses the cell versions of the stored row, without those of dropped columns.
func (c *cellMerge) readVersions(row *mergedRow) {
	row.versions, _ = batch.ParseCellVersions(c.value(row.stored, c.cellVersions))
	cells := row.versions.Cells
	row.exists = len(cells) > 0
	if c.entry.Header.Semantics < batch.SecondSemantics {
		return
	}
	row.versions.Cells = make(map[string]int64, len(cells))
	for i := range c.schema.Columns {
		name := c.schema.Columns[i].Cell
		if version, listed := cells[name]; listed && name != "" && !c.value(row.stored, i).Null {
			row.versions.Cells[name] = version
		}
	}
	row.pruned = len(row.versions.Cells) < len(cells)
}

func (c *cellMerge) value(at cell, column int) schema.Value {
	if at.rows != nil {
		if k := at.rows.Find(column, c.schema.Columns[column].ID); k != nil {
			return k.Value(at.row)
		}
	}
	return schema.Null
}

// apply merges row i of the entry, and reports whether it has an effect.
func (c *cellMerge) apply(row *mergedRow, i int, op batch.Op) bool {
	b, own := &c.entry.Batch, cell{&c.entry.Batch, i}
	version, versions := c.value(own, c.version), row.versions
	if b.Find(c.version, c.schema.Columns[c.version].ID).IsKept(i) {
		version = schema.Value{Int: versions.Next()}
	}
	if version.Null && op == batch.Delete {
		if row.exists {
			clear(versions.Cells)
			maps.DeleteFunc(versions.Deleted, func(name string, _ int64) bool { return name != batch.AllQualifiers })
		}
		return row.exists
	}
	w := batch.CellWrite(c.schema, b, i, op, version.Int)
	covered := row.familyDeleted != batch.NoVersion && batch.VersionOf(version.Int) <= row.familyDeleted
	if _, isFamilyDelete := w.Deleted[batch.AllQualifiers]; covered && !isFamilyDelete && op != batch.Remember {
		return false
	}
	changed := versions.Apply(w, func(cell string) bool {
		column, ok := c.columns[cell]
		if ok {
			row.written[column] = i
		}
		return !ok || !c.value(own, column).Null // a row that is copied without a column still exists
	})
	if len(versions.Cells)+len(versions.Deleted) > cellVersionsMax {
		c.forgetForeign(versions.Cells)
		c.forgetForeign(versions.Deleted)
	}
	return changed || op == batch.Remember // which renews the marker
}

// forgetForeign removes the cells that have no column.
func (c *cellMerge) forgetForeign(versions map[string]int64) {
	for _, name := range slices.Sorted(maps.Keys(versions)) {
		if _, ok := c.columns[name]; !ok && !strings.HasSuffix(name, batch.AllCells) {
			delete(versions, name)
		}
	}
}

// indexMerged replaces the stored rows in the index and the deletion vectors.
func (t *Tablet) indexMerged(c *cellMerge, keys *batch.Keys, at Timestamp) {
	m, x := t.mu.mem, &t.scratch
	base := m.rows - uint32(len(c.rows))
	m.lookups.Lock()
	defer m.lookups.Unlock()
	for i, row := range c.rows {
		number := base + uint32(i)
		switch {
		case row.last != i:
		case row.inMem != 0:
			m.deletions.set(row.inMem-1, at)
		case row.alive:
			t.deleteRow(x.older[row.first], at, keys.At(i))
		}
		if row.last == i && len(row.versions.Cells) > 0 {
			slot, old := m.index.find(m.keys, x.hashes[i], keys.At(i))
			m.setNewest(slot, x.hashes[i], number, old)
			if c.schema.Qualifiers > 0 {
				m.families.add(c.schema.RowKey(keys.At(i)), versionedRow{number, batch.VersionOf(row.versions.Highest())})
			}
			continue
		}
		m.deletions.set(number, at)
		if row.last == i && len(row.versions.Deleted) > 0 {
			m.addMarker(number, x.hashes[i], at)
		}
	}
}

// appendRow appends what row i of the entry has become.
func (c *cellMerge) appendRow(rows *batch.Builder, i int) {
	row := c.rows[i]
	for p := range c.schema.Columns {
		column, v := &c.schema.Columns[p], schema.Null
		_, exists := row.versions.Cells[column.Cell]
		from, written := row.written[p]
		switch {
		case column.IsVersion && row.last == i:
			v = schema.Value{Int: row.versions.Highest()}
		case column.IsCellVersions && row.last == i:
			v = row.versions.Value()
		case column.Cell == "":
			v = c.value(cell{&c.entry.Batch, i}, p)
		case row.last != i || !exists:
		case written:
			v = c.value(cell{&c.entry.Batch, from}, p)
		default:
			v = c.value(row.stored, p)
		}
		rows.Columns[p].AppendValue(v)
	}
}
