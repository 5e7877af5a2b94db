package disk

// Finds the rows of keys in a DiskRowSet.

import (
	"bytes"
	"context"

	"nyala/store/internal/deletion"
	"nyala/store/rowset"
)

// LiveRow returns the live row of a key, if there is one.
func (d *RowSet) LiveRow(key []byte) (row uint32, ok bool, err error) {
	if !d.covers(key) || !d.HasLiveRows() {
		return 0, false, nil
	}
	first, count, err := d.Lookup(key)
	if err != nil {
		return 0, false, err
	}
	dead := d.DeadAt(deletion.EndOfTime)
	row, ok = dead.LiveAmong(uint32(first), uint32(count))
	return row, ok, dead.Err
}

// LiveAmong returns the live one among the versions of a key, if there is one. That can only be the last:
// a write deletes the row that it replaces, and a key with a live row gets no delete marker.
func (c *DeadCursor) LiveAmong(first, count uint32) (row uint32, ok bool) {
	if count == 0 {
		return 0, false
	}
	row = first + count - 1
	return row, !c.Has(row)
}

// LiveSince returns the live row of a key, if it was inserted at or before asOf.
func (d *RowSet) LiveSince(key []byte, asOf Timestamp) (row uint32, ok bool, err error) {
	if d.Summary.FirstInsert > asOf {
		return 0, false, nil
	}
	row, ok, err = d.LiveRow(key)
	if err != nil || !ok || d.Summary.LastInsert <= asOf {
		return row, ok, err
	}
	inserted, err := d.AppendInsertTimes(nil, int(row), int(row)+1)
	return row, err == nil && inserted[0] <= asOf, err
}

// HasAnyOf reports whether d has a row of one of the keys, live or dead.
func (d *RowSet) HasAnyOf(ctx context.Context, keys [][]byte) (bool, error) {
	for _, key := range keys {
		if found, err := d.hasKey(key); err != nil || found {
			return true, err
		}
	}
	return false, ctx.Err()
}

// LocateRowKeys returns the rows that have one of the ascending row keys, unless all rows are dead.
func (d *RowSet) LocateRowKeys(rowKeys []string) (rows rowset.Spans, _ error) {
	for _, rowKey := range rowKeys {
		set := rowset.KeySet{From: []byte(rowKey), To: rowset.AfterPrefix([]byte(rowKey))}
		if !d.HasLiveRows() || !set.Overlaps(d.Summary.Least, d.Summary.Greatest) {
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

// covers reports whether a key is within the rowset's bounds.
func (d *RowSet) covers(key []byte) bool {
	return bytes.Compare(d.Summary.Least, key) <= 0 && bytes.Compare(key, d.Summary.Greatest) <= 0
}

func (d *RowSet) hasKey(key []byte) (bool, error) {
	if !d.covers(key) {
		return false, nil
	}
	_, count, err := d.Lookup(key)
	return count > 0, err
}

// VersionReader reads the rows that keys have had in DiskRowSets. It keeps the delete times of the chunk
// that it read last. The zero value is ready to use.
type VersionReader struct {
	times chunkTimes
	disk  *RowSet
	chunk uint32
}

// Each visits the rows and the markers that a key has in a file. deleted is 0 for the live row.
func (s *VersionReader) Each(d *RowSet, key []byte, visit func(row uint32, inserted, deleted Timestamp)) error {
	if !d.covers(key) {
		return nil
	}
	first, count, err := d.Lookup(key)
	if err != nil || count == 0 {
		return err
	}
	inserted, err := d.AppendInsertTimes(nil, first, first+count)
	if err != nil {
		return err
	}
	dead := d.DeadAt(deletion.EndOfTime)
	for i := range count {
		row := uint32(first + i)
		deleted := Timestamp(0)
		if dead.Has(row) {
			if deleted, err = s.deleteTime(d, row); err != nil {
				return err
			}
		}
		visit(row, inserted[i], deleted)
	}
	return dead.Err
}

func (s *VersionReader) deleteTime(d *RowSet, row uint32) (Timestamp, error) {
	if chunk := row / chunkRows; s.disk != d || s.chunk != chunk {
		if err := s.times.load(d, 0, chunk); err != nil {
			return 0, err
		}
		s.disk, s.chunk = d, chunk
	}
	if at := s.times.at(row); at != 0 {
		return at, nil
	}
	return d.Recent.At(row), nil
}
