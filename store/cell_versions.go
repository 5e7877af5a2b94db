package store

// Applies writes cell by cell, in a table with cell versions.

import (
	"maps"
	"slices"
	"strings"

	"nyala/store/batch"
	"nyala/store/internal/celltext"
	"nyala/store/internal/disk"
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
			c.columns[name] = i
			c.cells = append(c.cells, cellColumn{name: name, position: i, id: s.Columns[i].ID})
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

// mergeCells applies the rows that write has just appended, and counts them in result. It returns
// the memory of the merged rows.
func (t *Tablet) mergeCells(entry *batch.Parsed, result *Result, keys *batch.Keys, marksAll bool) (bytes int64, err error) {
	scratch := &t.scratch
	table := t.mu.schema
	if scratch.cells == nil || scratch.cells.of != table {
		scratch.cells = newCellColumns(table)
	}
	merge := &cellMerge{
		entry: entry, writes: batch.NewCellWrites(table, &entry.Batch), schema: table, cellColumns: scratch.cells,
		sources: make([]cell, len(table.Columns)), expiry: expiryOf(entry, table), marksAll: marksAll,
	}

	// These versions keep out the records that are older than a row that left no marker.
	if merge.deleted, err = t.deletedVersions(entry, keys); err != nil {
		return 0, err
	}

	// Family deletes come before findMerged, so that it does not take the rows that they cover for
	// alive.
	var families familyDeletes
	if table.Qualifiers > 0 {
		if families, err = t.applyFamilyDeletes(merge, keys, result.Timestamp); err != nil {
			return 0, err
		}
	}
	if merge.rows, err = t.findMerged(keys, table.Columns, result.Timestamp); err != nil {
		return 0, err
	}

	// The rows with one key share a mergedRow, so each sees the effect of those before it. Their
	// effects reach the MemRowSet only after the loop.
	for i, row := range merge.rows {
		if row.first == i {
			merge.readVersions(row)
			row.familyDeleted = families[string(table.RowKey(keys.At(i)))]
		}
		if scratch.isDuplicate(entry, i) {
			result.Dropped++
			continue
		}

		// An expired row is deleted first, so that the operation finds its key absent.
		fromThisEntry := row.exists && row.last >= 0
		merge.expire(row, i)
		survived := row.exists

		// A conditional write succeeds only if all its cells do, so it is rejected if any is
		// outdated.
		switch op := entry.Op(i); {
		case op.Ignores(row.exists), scratch.verdicts.rejects(i),
			scratch.verdicts.ifIgnored[i] != nil && merge.isPartlyOutdated(row, i, op):
			scratch.ignore(entry, i)
		default:
			prunes := row.pruned && scratch.verdicts.ifIgnored[i] == nil // a conditional write needs an effect of its own
			if changed := merge.apply(row, i, op); changed || prunes {
				row.last = i
				row.exists = row.cells() > 0
				row.pruned = false
				result.Rows++
			} else {
				scratch.ignore(entry, i)
				result.Outdated++
			}

			// indexMerged records only the deletes that had an effect.
			if op == batch.Delete && !row.exists && row.last < 0 {
				scratch.noteDelete(result.Timestamp, keyDelete{})
			}
		}

		// No file gets a row that one entry both writes and deletes, or lets expire.
		if fromThisEntry && (!survived || !row.exists) {
			scratch.deletes.Unseen = result.Timestamp
		}
	}

	t.indexMerged(merge, keys, result.Timestamp)
	bytes, err = t.rewriteRuns(entry.Header.Semantics, merge.appendRun)
	if entry.Has(batch.Merge) { // the sender sizes its next entry by this, whose rows may not be sparse
		result.Next += t.entryMemory.dense
	}
	return bytes, err
}

// findMerged returns a mergedRow for each key, with the key's live row or else its newest marker.
// That stored row has at least the given columns. It follows findOlder.
func (t *Tablet) findMerged(keys *batch.Keys, columns []schema.Column, at Timestamp) (rows []*mergedRow, _ error) {
	active := t.mu.mem
	scratch := &t.scratch
	byKey := map[string]*mergedRow{}
	onDisk := make([]storedRow, keys.Len())

	// Each key is located once. If it has a row in the active MemRowSet, its older rows are dead.
	// Rows in files are only noted, so that they can be read together.
	for i := range onDisk {
		row := byKey[string(keys.At(i))]
		if row == nil {
			row = &mergedRow{first: i, last: -1}
			byKey[string(keys.At(i))] = row
			switch inMem := active.Find(scratch.hashes[i], keys.At(i)); {
			case inMem != 0 && active.Alive(inMem-1, at):
				row.alive = true
				row.inMem = inMem
				row.stored = cellIn(active, inMem-1)
			case inMem != 0 || len(scratch.older) == 0 || !scratch.older[i].alive(at):
				row.stored = t.mu.newestMarker(scratch.hashes[i], keys.At(i))
			case scratch.older[i].frozen != nil:
				row.alive = true
				row.stored = cellIn(scratch.older[i].frozen.memRowSet, scratch.older[i].row)
			default:
				row.alive = true
				onDisk[i] = scratch.older[i]
			}
		}
		rows = append(rows, row)
	}

	// A key with neither a live row nor a marker in memory may have markers in several files. The
	// newest has the deletes that count.
	unknown := func(i int, _ *disk.RowSet) bool {
		return rows[i].first == i && !rows[i].alive && rows[i].stored.rows == nil
	}
	newest := make([]Timestamp, len(onDisk))
	err := t.eachMarkerOnDisk(keys, batch.NoVersion, unknown, func(i int, rowSet *disk.RowSet, marker disk.Marker) {
		if newest[i] < marker.At {
			onDisk[i], newest[i] = storedRow{disk: rowSet, row: marker.Row}, marker.At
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
	rows := &c.entry.Batch
	own := cell{&c.entry.Batch, i}
	version := c.value(own, c.version)
	versions := row.versions

	// A write that brings no version must win, so it gets one above all versions of the row.
	if rows.Find(c.version, c.schema.Columns[c.version].ID).IsKept(i) {
		row.touchAll()
		version = schema.Value{Int: versions.Next()}
	}

	// A delete without a version cannot be compared with the cells, so it removes them all.
	if version.Null && op == batch.Delete {
		if row.exists && c.marksAll {
			row.deleteAtOwnVersion()
		} else if row.exists {
			row.forget()
		}
		return row.exists
	}

	// A late write must not revive a deleted row, backdate the expiry time, or undo a family
	// delete.
	write := c.writes.Of(i, op, version.Int)
	if len(write.Cells) > 0 && c.isBelowDeletedRow(row, i, version.Int) {
		return false
	}
	c.keepTime(row, i, write)
	covered := row.familyDeleted != batch.NoVersion && batch.VersionOf(version.Int) <= row.familyDeleted
	if _, isFamilyDelete := write.Deleted[batch.AllQualifiers]; covered && !isFamilyDelete && op != batch.Remember {
		return false
	}

	// Apply sees only the touched cells. The values are not copied yet: appendCells takes them from
	// the rows that the changes name.
	row.touchNamed(write.Cells)
	row.touchNamed(write.Deleted)
	changed := versions.Apply(write, func(cell string) bool {
		column, ok := c.columns[cell]
		if ok {
			row.changes = append(row.changes, cellChange{cell, own})
		}
		return !ok || !c.value(own, column).Null // a row that is copied without a column still exists
	})

	// Cells without a column could otherwise make the row grow without a limit.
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
func (t *Tablet) indexMerged(merge *cellMerge, keys *batch.Keys, at Timestamp) {
	active := t.mu.mem
	scratch := &t.scratch
	first := active.Rows - uint32(len(merge.rows))
	active.LockIndex()
	defer active.UnlockIndex()
	for i, row := range merge.rows {
		number := first + uint32(i)

		// Only the last row that had an effect on a key receives the merged cells.
		if row.last != i {
			active.Deletions.Set(number, at)
			continue
		}

		if row.inMem != 0 {
			active.Deletions.Set(row.inMem-1, at)
		} else if row.alive {
			t.mu.deleteRow(scratch.older[row.first], at, keys.At(i))
		}

		// A row with cells becomes the key's live row. Later family deletes find it by its row key.
		if row.cells() > 0 {
			slot, inMem := active.Slot(scratch.hashes[i], keys.At(i))
			active.SetNewest(slot, scratch.hashes[i], number, inMem)
			if merge.schema.Qualifiers > 0 {
				active.families.add(merge.schema.RowKey(keys.At(i)), number, batch.VersionOf(row.highest()))
			}
			continue
		}

		// A row without cells is deleted. It stays as a marker if it has the versions of deleted cells.
		active.Deletions.Set(number, at)
		if len(row.versions.Deleted) > 0 {
			active.SetPrevious(number, active.AddMarker(number, scratch.hashes[i], at)) // for traceSearch.ownMarker
		}
		if merge.entry.Op(i) != batch.Remember {
			// The earlier semantics also count a marker that only carries on a family delete.
			uncovered := row.forgotten && merge.entry.Header.Semantics >= batch.FourthSemantics
			scratch.noteDelete(at, keyDelete{hadRow: row.alive, marked: active.MarkerTimes.Has(number) && !uncovered})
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
		k := &rows.Columns[column.position]
		from := c.sources[column.position]
		if values := column.in(from); values != nil {
			k.Pad(end - 1)
			k.AppendCell(values, from.row)
		} else {
			k.Pad(end)
		}
	}
}
