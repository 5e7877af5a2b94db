package store

// Deletes of all rows with a row key, in a table with qualifier columns.
//
// Such a family delete is a merge whose qualifier is zero, and whose cell versions delete
// batch.AllQualifiers. It marks the rows of its row key deleted, up to its version. It then stays in
// the cell versions of its own key, as a delete marker or in the row that has this qualifier. Every
// write looks there first. So flushes, copies, purges and rebuilds need no new kind of state.

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// familyDeletes has, by encoded row key, the version up to which its rows are deleted.
type familyDeletes map[string]batch.Version

// applyFamilyDeletes deletes the stored rows that the entry's family deletes cover. It returns those
// deletes together with the earlier ones of the entry's row keys.
func (t *Tablet) applyFamilyDeletes(cells *cellMerge, keys *batch.Keys, at Timestamp) (familyDeletes, error) {
	all, err := t.storedFamilyDeletes(cells, keys, at)
	if err != nil {
		return nil, err
	}

	// Only the entry's own deletes can cover stored rows, because every write has respected the
	// earlier ones. A duplicate or a rejected row deletes nothing.
	entry := cells.entry
	own := familyDeletes{}
	for i := range entry.Batch.Rows {
		if entry.Op(i) != batch.Merge || t.scratch.isDuplicate(entry, i) || t.scratch.verdicts.rejects(i) {
			continue
		}
		if version := batch.FamilyDelete(cells.value(cell{&entry.Batch, i}, cells.cellVersions)); version != batch.NoVersion {
			rowKey := string(cells.schema.RowKey(keys.At(i)))
			own[rowKey] = max(own[rowKey], version)
			all[rowKey] = max(all[rowKey], version)
		}
	}

	// The row keys are sorted, because LocateRowKeys needs that, and Apply must not depend on the
	// order of a map.
	s := &t.mu.state
	rowKeys := slices.Sorted(maps.Keys(own))
	for _, rowKey := range rowKeys {
		s.mem.families.remove(rowKey, own[rowKey], func(row uint32) { s.mem.Deletions.Set(row, at) })
		for _, frozen := range s.frozen {
			frozen.families.remove(rowKey, own[rowKey], func(row uint32) { t.mu.deleteRow(storedRow{frozen: frozen, row: row}, at, nil) })
		}
	}

	for _, rowSet := range s.searched {
		err := t.untilRead(func() error { // another attempt skips the rows that are deleted already
			rows, err := rowSet.LocateRowKeys(rowKeys)
			if err != nil || len(rows) == 0 {
				return err
			}
			return t.mu.deleteFamiliesOnDisk(rowSet, rows, own, at)
		})
		if err != nil {
			return nil, fmt.Errorf("rowset %d: read the rows of a family delete: %w", rowSet.ID, err)
		}
	}
	return all, nil
}

// storedFamilyDeletes returns the earlier family deletes of the entry's row keys. Each is in the
// cell versions of the key that has the zero qualifier.
func (t *Tablet) storedFamilyDeletes(cells *cellMerge, keys *batch.Keys, at Timestamp) (familyDeletes, error) {
	table := cells.schema
	deletes := familyDeletes{}

	// A lookup takes a batch, so each distinct row key becomes a row with the zero qualifier.
	zeros := batch.NewBuilder(table.Columns, 0)
	for i := range keys.Len() {
		rowKey := table.RowKey(keys.At(i))
		if _, seen := deletes[string(rowKey)]; seen {
			continue
		}
		deletes[string(rowKey)] = batch.NoVersion
		for position := range table.Columns {
			value := schema.Null
			if slices.Contains(table.QualifierColumns(), position) {
				value = schema.ZeroQualifier(table.Columns[position].Type)
			} else if slices.Contains(table.Key, position) {
				value = cells.value(cell{&cells.entry.Batch, i}, position)
			}
			zeros.Columns[position].AppendValue(value)
		}
	}
	rows := zeros.View()
	zeroKeys := batch.NewKeys(table)
	zeroKeys.Append(&rows, 0, rows.Rows)

	// A lookup overwrites the scratch space, where the entry still needs the results for its own
	// keys.
	ofEntry := t.scratch
	t.scratch = scratch{}
	defer func() { t.scratch = ofEntry }()
	t.scratch.hash(zeroKeys)
	if err := t.findOlder(&rows, zeroKeys); err != nil {
		return nil, err
	}
	found, err := t.findMerged(zeroKeys, table.Columns[cells.cellVersions:][:1], at)
	for i, row := range found {
		deletes[string(table.RowKey(zeroKeys.At(i)))] = batch.FamilyDelete(cells.value(row.stored, cells.cellVersions))
	}
	return deletes, err
}

func (s *state) deleteFamiliesOnDisk(d *disk.RowSet, rows rowset.Spans, deletes familyDeletes, at Timestamp) error {
	table := s.schema
	columns := []schema.Column{table.Columns[table.VersionColumn()]}
	for _, position := range table.Key {
		columns = append(columns, table.Columns[position])
	}
	dead := d.DeadAt(at)
	keys := batch.NewKeys(table)
	err := d.EachBatch(rowset.ScanOptions{Columns: columns, Only: rows, Mask: dead.Mask}, func(b *rowset.ScanBatch) {
		keys.Reset()
		keys.Append(&b.Batch, 0, b.Rows)
		for i, row := range b.Numbers {
			if dead.Err == nil && b.Columns[0].Version(i) <= deletes[string(table.RowKey(keys.At(i)))] {
				s.deleteRow(storedRow{disk: d, row: row}, at, keys.At(i))
			}
		}
	})
	return cmp.Or(err, dead.Err)
}

// familyRows lists the rows of a MemRowSet by row key, including some dead ones. Guarded by turn.
type familyRows struct {
	byRowKey map[string][]versionedRow
	bytes    int64
}

type versionedRow struct {
	row     uint32
	version batch.Version
}

// Estimates of the memory of familyRows, with spare capacity.
const (
	familyBytes       = 64
	versionedRowBytes = 24
)

// add lists a row under its row key.
func (f *familyRows) add(rowKey []byte, row uint32, version batch.Version) {
	if f.byRowKey == nil {
		f.byRowKey = map[string][]versionedRow{}
	}
	rows, listed := f.byRowKey[string(rowKey)]
	if !listed {
		f.bytes += familyBytes + int64(len(rowKey))
	}
	f.byRowKey[string(rowKey)] = append(rows, versionedRow{row: row, version: version})
	f.bytes += versionedRowBytes
}

// remove visits and forgets the rows of a row key up to a version.
func (f *familyRows) remove(rowKey string, upTo batch.Version, visit func(row uint32)) {
	if rows := f.byRowKey[rowKey]; rows != nil {
		f.byRowKey[rowKey] = slices.DeleteFunc(rows, func(r versionedRow) bool {
			if r.version <= upTo {
				visit(r.row)
			}
			return r.version <= upTo
		})
	}
}
