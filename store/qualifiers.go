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
	"nyala/store/rowset"
	"nyala/store/schema"
)

// familyDeletes has, by encoded row key, the version up to which its rows are deleted.
type familyDeletes map[string]batch.Version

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

func (f *familyRows) add(rowKey []byte, r versionedRow) {
	if f.byRowKey == nil {
		f.byRowKey = map[string][]versionedRow{}
	}
	rows, listed := f.byRowKey[string(rowKey)]
	if !listed {
		f.bytes += familyBytes + int64(len(rowKey))
	}
	f.byRowKey[string(rowKey)] = append(rows, r)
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

// applyFamilyDeletes deletes the stored rows that the entry's family deletes cover. It returns those
// deletes together with the earlier ones of the entry's row keys.
func (t *Tablet) applyFamilyDeletes(c *cellMerge, keys *batch.Keys, at Timestamp) (familyDeletes, error) {
	all, err := t.storedFamilyDeletes(c, keys, at)
	if err != nil {
		return nil, err
	}
	p, own := c.entry, familyDeletes{}
	for i := range p.Batch.Rows {
		if p.Op(i) != batch.Merge || t.scratch.isDuplicate(p, i) || t.scratch.verdicts.rejects(i) {
			continue
		}
		if version := batch.FamilyDelete(c.value(cell{&p.Batch, i}, c.cellVersions)); version != batch.NoVersion {
			rowKey := string(c.schema.RowKey(keys.At(i)))
			own[rowKey], all[rowKey] = max(own[rowKey], version), max(all[rowKey], version)
		}
	}
	s, rowKeys := &t.mu.state, slices.Sorted(maps.Keys(own))
	for _, rowKey := range rowKeys {
		s.mem.families.remove(rowKey, own[rowKey], func(row uint32) { s.mem.deletions.set(row, at) })
		for _, f := range s.frozen {
			f.families.remove(rowKey, own[rowKey], func(row uint32) { t.deleteRow(storedRow{frozen: f, row: row}, at, nil) })
		}
	}
	for _, d := range s.searched {
		err := t.untilRead(func() error { // another attempt skips the rows that are deleted already
			rows, err := d.locateRowKeys(rowKeys)
			if err != nil || len(rows) == 0 {
				return err
			}
			return t.deleteFamiliesOnDisk(d, rows, own, at)
		})
		if err != nil {
			return nil, fmt.Errorf("rowset %d: read the rows of a family delete: %w", d.id, err)
		}
	}
	return all, nil
}

// storedFamilyDeletes looks up the zero qualifier of each row key of the entry.
func (t *Tablet) storedFamilyDeletes(c *cellMerge, keys *batch.Keys, at Timestamp) (familyDeletes, error) {
	s, deletes := c.schema, familyDeletes{}
	zeros := batch.NewBuilder(s.Columns, 0)
	for i := range keys.Len() {
		rowKey := s.RowKey(keys.At(i))
		if _, seen := deletes[string(rowKey)]; seen {
			continue
		}
		deletes[string(rowKey)] = batch.NoVersion
		for position := range s.Columns {
			v := schema.Null
			if slices.Contains(s.QualifierColumns(), position) {
				v = schema.ZeroQualifier(s.Columns[position].Type)
			} else if slices.Contains(s.Key, position) {
				v = c.value(cell{&c.entry.Batch, i}, position)
			}
			zeros.Columns[position].AppendValue(v)
		}
	}
	rows, zeroKeys := zeros.View(), batch.NewKeys(s)
	zeroKeys.Append(&rows, 0, rows.Rows)

	ofEntry := t.scratch // which still needs its own lookups
	t.scratch = scratch{}
	defer func() { t.scratch = ofEntry }()
	t.scratch.hash(zeroKeys)
	if err := t.findOlder(&rows, zeroKeys); err != nil {
		return nil, err
	}
	found, err := t.findMerged(zeroKeys, s.Columns[c.cellVersions:][:1], at)
	for i, row := range found {
		deletes[string(s.RowKey(zeroKeys.At(i)))] = batch.FamilyDelete(c.value(row.stored, c.cellVersions))
	}
	return deletes, err
}

// locateRowKeys returns the rows that have one of the ascending row keys, unless all rows are dead.
func (d *diskRowSet) locateRowKeys(rowKeys []string) (rows rowset.Spans, _ error) {
	for _, rowKey := range rowKeys {
		set := rowset.KeySet{From: []byte(rowKey), To: rowset.AfterPrefix([]byte(rowKey))}
		if !d.hasLiveRows() || !set.Overlaps(d.summary.Least, d.summary.Greatest) {
			continue
		}
		found, err := d.Locate(&set)
		if err != nil {
			return nil, err
		}
		if len(found) > 0 {
			rows = rows.Add(found.Bounds())
		}
	}
	return rows, nil
}

func (t *Tablet) deleteFamiliesOnDisk(d *diskRowSet, rows rowset.Spans, deletes familyDeletes, at Timestamp) error {
	s := t.mu.schema
	columns := []schema.Column{s.Columns[s.VersionColumn()]}
	for _, position := range s.Key {
		columns = append(columns, s.Columns[position])
	}
	dead, keys := d.deadAt(at), batch.NewKeys(s)
	err := d.eachBatch(rowset.ScanOptions{Columns: columns, Only: rows, Mask: dead.mask}, func(b *rowset.ScanBatch) {
		keys.Reset()
		keys.Append(&b.Batch, 0, b.Rows)
		for i, row := range b.Numbers {
			if dead.err == nil && b.Columns[0].Version(i) <= deletes[string(s.RowKey(keys.At(i)))] {
				t.deleteRow(storedRow{disk: d, row: row}, at, keys.At(i))
			}
		}
	})
	return cmp.Or(err, dead.err)
}
