package store

// Finds the dead rows and the delete markers of a key.

import (
	"fmt"
	"slices"

	"github.com/cespare/xxhash/v2"

	"nyala/store/batch"
	"nyala/store/schema"
)

// traceSearch finds what deletes have left of keys. It ignores what a flush or a compaction may have
// dropped, so its results are the same on all replicas. Its user holds turn.
type traceSearch struct {
	*Tablet
	after Timestamp // earlier deletes are ignored; at least the horizon

	times chunkTimes // of the chunk that was read last
	disk  *diskRowSet
	chunk uint32
}

// deleteTrace is the result for one key. Its times are 0 if nothing was found.
type deleteTrace struct {
	alive      bool      // the key has a live row, and the other fields are meaningless
	marked     Timestamp // its newest marker
	rowDeleted Timestamp // when the newest row that readers could see was deleted
	inMemory   cell      // that row, unless it is onDisk
	onDisk     storedRow
}

// deletedUntil returns an element of Deletes.Until.
func (s *traceSearch) deletedUntil(key []byte) (Timestamp, error) {
	trace := s.inMemory(key)
	if !trace.alive {
		if err := s.onDisk(key, &trace); err != nil {
			return 0, err
		}
	}
	if trace.alive {
		return 0, nil
	}
	return max(trace.marked, trace.rowDeleted, s.mu.deletesForgotten()), nil
}

// inMemory searches the MemRowSets, newest first.
func (s *traceSearch) inMemory(key []byte) (trace deleteTrace) {
	hash := xxhash.Sum64(key)
	s.inMemRowSet(s.mu.mem, hash, key, &trace)
	for _, f := range slices.Backward(s.mu.frozen) {
		s.inMemRowSet(f.memRowSet, hash, key, &trace)
	}
	return trace
}

func (s *traceSearch) inMemRowSet(m *memRowSet, hash uint64, key []byte, trace *deleteTrace) {
	if m.rows == 0 {
		return
	}
	if row1 := m.findMarker(hash, key, s.after); row1 != 0 {
		trace.marked = max(trace.marked, m.markers.rows.at(row1-1))
	}
	m.buildIndex()
	row1 := m.find(hash, key)
	for row1 != 0 && m.deletions.at(row1-1) == m.insertTime(row1-1) { // a flush drops such a row
		row1 = m.previousOf(row1 - 1)
	}
	if row1 == 0 {
		return
	}
	if deleted := m.deletions.at(row1 - 1); deleted == 0 {
		trace.alive = true
	} else if deleted > max(s.after, trace.rowDeleted) {
		trace.rowDeleted, trace.inMemory = deleted, m.cell(row1-1)
	}
}

// onDisk adds what the files have to a trace.
func (s *traceSearch) onDisk(key []byte, trace *deleteTrace) error {
	for _, d := range s.mu.newestFirst {
		if trace.alive || !d.covers(key) {
			continue
		}
		if err := s.inDiskRowSet(d, key, trace); err != nil {
			return fmt.Errorf("rowset %s: find a deleted row: %w", rowSetName(d.id), err)
		}
	}
	return nil
}

func (s *traceSearch) inDiskRowSet(d *diskRowSet, key []byte, trace *deleteTrace) error {
	first, count, err := d.Lookup(key)
	if err != nil || count == 0 {
		return err
	}
	dead := d.deadAt(endOfTime)
	if _, alive := dead.liveAmong(uint32(first), uint32(count)); alive || dead.err != nil {
		trace.alive = true
		return dead.err
	}
	inserted, err := d.AppendInsertTimes(nil, first, first+count)
	if err != nil {
		return err
	}
	for i := range count {
		row := uint32(first + i)
		switch deleted, err := s.deleteTime(d, row); {
		case err != nil:
			return err
		case deleted <= s.after:
			continue
		case deleted == inserted[i]:
			trace.marked = max(trace.marked, deleted)
		case deleted > trace.rowDeleted:
			trace.rowDeleted, trace.inMemory, trace.onDisk = deleted, cell{}, storedRow{disk: d, row: row}
		}
	}
	return nil
}

func (s *traceSearch) deleteTime(d *diskRowSet, row uint32) (Timestamp, error) {
	if chunk := row / chunkRows; s.disk != d || s.chunk != chunk {
		if err := s.times.load(d, 0, chunk); err != nil {
			return 0, err
		}
		s.disk, s.chunk = d, chunk
	}
	if at := s.times.at(row); at != 0 {
		return at, nil
	}
	return d.recent.at(row), nil
}

// version returns that of the deleted row, in a table with a version column.
func (trace *deleteTrace) version(s *schema.Schema) (batch.Version, error) {
	if trace.alive || trace.rowDeleted == 0 {
		return batch.NoVersion, nil
	}
	if d := trace.onDisk.disk; d != nil {
		versions, err := d.readVersions([]uint32{trace.onDisk.row})
		if err != nil {
			return batch.NoVersion, err
		}
		return versions[0], nil
	}
	position := s.VersionColumn()
	if v := trace.inMemory.value(position, &s.Columns[position]); !v.Null {
		return batch.VersionOf(v.Int), nil
	}
	return batch.NoVersion, nil
}
