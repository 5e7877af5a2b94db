package store

// Applies writes cell by cell, in a table with cell versions.

import (
	"maps"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/internal/celltext"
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
	entry  *batch.Parsed
	writes *batch.CellWrites
	schema *schema.Schema
	*cellColumns
	rows    []*mergedRow // by row of the entry; shared by those with the same key
	sources []cell       // by column: scratch of appendCells

	storedBytes int // of the stored cell versions, which are about as long as the new ones

	expiry   *expiryCheck    // nil if no row can expire
	marksAll bool            // as in Tablet.write
	deleted  []batch.Version // the result of deletedVersions
}

// cellColumns has the positions of a schema's columns.
type cellColumns struct {
	of      *schema.Schema
	columns map[string]int // by cell
	cells   []cellColumn   // in the order of their names
	others  []int          // the key and the two below

	version, cellVersions int
}

type cellColumn struct {
	name     string
	position int
	id       schema.ColumnID
}

func newCellColumns(s *schema.Schema) *cellColumns {
	c := &cellColumns{of: s, columns: map[string]int{}, version: s.VersionColumn(), cellVersions: s.CellVersionsColumn()}
	for i := range s.Columns {
		if name := s.Columns[i].Cell; name != "" {
			c.columns[name], c.cells = i, append(c.cells, cellColumn{name, i, s.Columns[i].ID})
		} else {
			c.others = append(c.others, i)
		}
	}
	slices.SortFunc(c.cells, func(a, b cellColumn) int { return strings.Compare(a.name, b.name) })
	return c
}

// in returns the column of a batch if a row has a value in it, and otherwise nil.
func (c cellColumn) in(at cell) *batch.Column {
	if at.rows != nil {
		if k := at.rows.Find(c.position, c.id); k != nil && !k.IsNull(at.row) {
			return k
		}
	}
	return nil
}

// cellVersionsMax bounds the cell versions of a row. Beyond it, cells without a column are forgotten.
const cellVersionsMax = 10_000

// mergeCells applies the rows that write has just appended, and counts them in r. It returns the
// memory of the merged rows.
func (t *Tablet) mergeCells(p *batch.Parsed, r *Result, keys *batch.Keys, marksAll bool) (bytes int64, err error) {
	x, s := &t.scratch, t.mu.schema
	if x.cells == nil || x.cells.of != s {
		x.cells = newCellColumns(s)
	}
	c := &cellMerge{entry: p, writes: batch.NewCellWrites(s, &p.Batch), schema: s, cellColumns: x.cells,
		sources: make([]cell, len(s.Columns)), expiry: expiryOf(p, s), marksAll: marksAll}
	if c.deleted, err = t.deletedVersions(p, keys); err != nil {
		return 0, err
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
		if x.isDuplicate(p, i) {
			r.Dropped++
			continue
		}
		unseen := row.exists && row.last >= 0
		c.expire(row, i)
		survived := row.exists
		switch op := p.Op(i); {
		case op.Ignores(row.exists), x.verdicts.rejects(i), x.verdicts.ifIgnored[i] != nil && c.isPartlyOutdated(row, i, op):
			x.ignore(p, i)
		default:
			prunes := row.pruned && x.verdicts.ifIgnored[i] == nil // a conditional write needs an effect of its own
			if changed := c.apply(row, i, op); changed || prunes {
				row.last, row.exists, row.pruned = i, row.cells() > 0, false
				r.Rows++
			} else {
				x.ignore(p, i)
				r.Outdated++
			}
			if op == batch.Delete && !row.exists && row.last < 0 {
				x.deletes.note(r.Timestamp, keyDelete{})
			}
		}
		if unseen && (!survived || !row.exists) {
			x.deletes.unseen = r.Timestamp
		}
	}
	t.indexMerged(c, keys, r.Timestamp)
	bytes, err = t.rewriteRuns(p.Header.Semantics, c.appendRun)
	if p.Has(batch.Merge) { // the sender sizes its next entry by this, whose rows may not be sparse
		r.Next += t.entryMemory.dense
	}
	return bytes, err
}

// findMerged returns the stored row of each key, after findOlder. It has at least the given columns.
func (t *Tablet) findMerged(keys *batch.Keys, columns []schema.Column, at Timestamp) (rows []*mergedRow, _ error) {
	m, x, byKey := t.mu.mem, &t.scratch, map[string]*mergedRow{}
	onDisk := make([]storedRow, keys.Len())
	for i := range onDisk {
		row := byKey[string(keys.At(i))]
		if row == nil {
			row = &mergedRow{first: i, last: -1}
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
	read, err := t.readStored(onDisk, columns)
	for i, row := range rows {
		if onDisk[i].disk != nil {
			row.stored = read[onDisk[i]]
		}
	}
	return rows, err
}

// readVersions parses the cell versions of the stored row, without those of dropped columns.
func (c *cellMerge) readVersions(row *mergedRow) {
	text := c.value(row.stored, c.cellVersions)
	c.storedBytes += len(text.Bytes)
	row.parse(text)
	before := row.cells()
	row.exists = before > 0
	if c.entry.Header.Semantics < batch.SecondSemantics || c.countValues(row) == before {
		return
	}
	row.touchAll()
	//nyala:allow order each cell is tested by itself
	maps.DeleteFunc(row.versions.Cells, func(name string, _ int64) bool {
		column, ok := c.columns[name]
		return !ok || c.value(row.stored, column).Null
	})
	row.pruned = row.cells() < before
}

// countValues counts the untouched cells of a row, up to the first that has no value.
func (c *cellMerge) countValues(row *mergedRow) (n int) {
	for i := 0; i < len(c.cells) && n < len(row.untouched); i++ {
		if c.cells[i].name == row.untouched[n].Name && c.cells[i].in(row.stored) != nil {
			n++
		}
	}
	return n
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
		row.touchAll()
		version = schema.Value{Int: versions.Next()}
	}
	if version.Null && op == batch.Delete {
		if row.exists && c.marksAll {
			row.deleteAtOwnVersion()
		} else if row.exists {
			row.forget()
		}
		return row.exists
	}
	w := c.writes.Of(i, op, version.Int)
	if len(w.Cells) > 0 && c.isBelowDeletedRow(row, i, version.Int) {
		return false
	}
	c.keepTime(row, i, w)
	covered := row.familyDeleted != batch.NoVersion && batch.VersionOf(version.Int) <= row.familyDeleted
	if _, isFamilyDelete := w.Deleted[batch.AllQualifiers]; covered && !isFamilyDelete && op != batch.Remember {
		return false
	}
	row.touchNamed(w.Cells)
	row.touchNamed(w.Deleted)
	changed := versions.Apply(w, func(cell string) bool {
		column, ok := c.columns[cell]
		if ok {
			row.changes = append(row.changes, cellChange{cell, own})
		}
		return !ok || !c.value(own, column).Null // a row that is copied without a column still exists
	})
	if row.cells()+len(versions.Deleted) > cellVersionsMax {
		row.touchAll()
		c.forgetForeign(versions.Cells)
		c.forgetForeign(versions.Deleted)
	}
	return changed || op == batch.Remember // which renews the marker
}

// isBelowDeletedRow reports whether row i of the entry is older than a row that was deleted without a marker.
func (c *cellMerge) isBelowDeletedRow(row *mergedRow, i int, version int64) bool {
	if c.deleted == nil || row.exists {
		return false
	}
	// The earlier semantics take any marker of the key for that of the deleted row.
	hasMarker := row.stored.rows != nil || row.last >= 0
	if hasMarker && c.entry.Header.Semantics < batch.FourthSemantics {
		return false
	}
	return batch.VersionOf(version) < c.deleted[i]
}

// isPartlyOutdated reports whether any cell that row i of the entry writes or deletes has a higher version.
func (c *cellMerge) isPartlyOutdated(row *mergedRow, i int, op batch.Op) bool {
	versions := c.entry.Batch.Find(c.version, c.schema.Columns[c.version].ID)
	if versions.IsKept(i) || versions.IsNull(i) {
		return false
	}
	version := versions.Value(i).Int
	row.touchAll()
	if op == batch.Delete {
		return version < row.highest()
	}
	cells := celltext.SortedNames(c.writes.Of(i, op, version).Cells)
	return slices.ContainsFunc(cells, func(cell string) bool { return row.versions.Outdates(cell, version) })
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
		if row.last == i && row.cells() > 0 {
			slot, old := m.index.find(m.keys, x.hashes[i], keys.At(i))
			m.setNewest(slot, x.hashes[i], number, old)
			if c.schema.Qualifiers > 0 {
				m.families.add(c.schema.RowKey(keys.At(i)), versionedRow{number, batch.VersionOf(row.highest())})
			}
			continue
		}
		m.deletions.set(number, at)
		if row.last == i && len(row.versions.Deleted) > 0 {
			m.setPrevious(number, m.addMarker(number, x.hashes[i], at)) // for traceSearch.ownMarker
		}
		if row.last == i && c.entry.Op(i) != batch.Remember {
			// The earlier semantics also count a marker that only carries on a family delete.
			uncovered := row.forgotten && c.entry.Header.Semantics >= batch.FourthSemantics
			x.deletes.note(at, keyDelete{hadRow: row.alive, marked: m.markers.rows.has(number) && !uncovered})
		}
	}
}

// cellRunMax bounds how far a run takes its batch beyond completedBytes.
const cellRunMax = 256

// appendRun appends what the entry's rows from first on have become, up to one that has cells. Under
// the first semantics it appends one row, because the checksum of a flush covers where batches end.
func (c *cellMerge) appendRun(rows *batch.Builder, first int) (next int) {
	end := min(first+cellRunMax, len(c.rows))
	if c.entry.Header.Semantics < batch.SecondSemantics {
		end = first + 1
	}
	if first == 0 {
		rows.Columns[c.cellVersions].Grow(min(c.storedBytes, completedBytes))
	}
	for i := first; ; i++ {
		c.appendOthers(rows, i)
		if c.rows[i].last == i || i == end-1 {
			c.appendCells(rows, i)
			return i + 1
		}
	}
}

// appendOthers appends the key and the versions of row i.
func (c *cellMerge) appendOthers(rows *batch.Builder, i int) {
	row := c.rows[i]
	for _, p := range c.others {
		k := &rows.Columns[p]
		switch {
		case p == c.version && row.last == i:
			k.AppendInt(row.highest())
		case p == c.cellVersions && row.last == i:
			k.AppendScratch(celltext.Append(k.Scratch(), row.untouched, row.versions.Cells, row.versions.Deleted))
		default:
			k.AppendCell(c.entry.Batch.Find(p, k.ID), i)
		}
	}
}

// appendCells appends the cells of row i, after nulls for the other rows of its run.
func (c *cellMerge) appendCells(rows *batch.Builder, i int) {
	clear(c.sources)
	if row := c.rows[i]; row.last == i {
		for p := range c.sources {
			c.sources[p] = row.stored
		}
		for _, change := range row.changes {
			if _, exists := row.versions.Cells[change.name]; !exists {
				change.value = cell{}
			}
			if p, ok := c.columns[change.name]; ok {
				c.sources[p] = change.value
			}
		}
	}
	end := rows.Columns[c.version].Rows()
	for _, column := range c.cells {
		k, from := &rows.Columns[column.position], c.sources[column.position]
		if values := column.in(from); values != nil {
			k.Pad(end - 1)
			k.AppendCell(values, from.row)
		} else {
			k.Pad(end)
		}
	}
}
