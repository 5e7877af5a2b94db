package store

// What a scan sees of a MemRowSet, and the spill files that it holds meanwhile.

import (
	"slices"
	"sort"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/internal/mem"
	"nyala/store/internal/spill"
)

// memView is a MemRowSet as of the start of the scan.
type memView struct {
	batches   []mem.Batch
	deletions *deletion.Vector
	of        *memRowSet
}

// newestVersion returns the highest schema version of the batches.
func (m memView) newestVersion() (version uint32) {
	for _, b := range m.batches {
		version = max(version, b.Version)
	}
	return version
}

// insertedIn returns the batches of m with insert times in [first, last].
func (m memView) insertedIn(first, last Timestamp) memView {
	for len(m.batches) > 0 && m.batches[0].InsertTime < first {
		m.batches = m.batches[1:]
	}
	for n := len(m.batches); n > 0 && m.batches[n-1].InsertTime > last; n-- {
		m.batches = m.batches[:n-1]
	}
	return m
}

// rows iterates over the rows that were ever visible.
func (m memView) rows(yield func(batch.Ref) bool) {
	for i, b := range m.batches {
		for row := range uint32(b.Rows.Rows) {
			if m.deletions.At(b.First+row) != b.InsertTime && !yield(batch.Ref{Batch: uint32(i), Row: row}) {
				return
			}
		}
	}
}

// endAt returns the number of rows that were inserted by a time.
func (m *memView) endAt(at Timestamp) uint32 {
	if n := sort.Search(len(m.batches), func(i int) bool { return m.batches[i].InsertTime > at }); n > 0 {
		return m.batches[n-1].End()
	}
	return 0
}

// narrow leaves only these ascending rows in the view. It keeps copies of the batches that have such rows,
// because other scans share the originals.
func (m *memView) narrow(rows []uint32) {
	visible := m.batches
	m.batches = nil
	for len(rows) > 0 {
		visible = visible[mem.BatchOf(visible, rows[0]):]
		narrowed := visible[0]
		n, _ := slices.BinarySearch(rows, narrowed.End())
		narrowed.Only, rows = rows[:n], rows[n:]
		m.batches = append(m.batches, narrowed)
	}
}

// spillFiles are the files of several MemRowSets.
type spillFiles []*spill.File

// holdSpillFiles holds the files of a reader's MemRowSets. It fails if one of these has been flushed since
// the snapshot.
func holdSpillFiles(mems ...memView) (held spillFiles, ok bool) {
	for _, m := range mems {
		f := m.of.spill.Load()
		if f == nil {
			continue
		}
		if !f.TryHold() {
			held.release()
			return nil, false
		}
		held = append(held, f)
	}
	return held, true
}

// err returns the first error of a read in any of the files.
func (files spillFiles) err() error {
	for _, f := range files {
		if err := f.Err(); err != nil {
			return err
		}
	}
	return nil
}

// release releases each file.
func (files spillFiles) release() {
	for _, f := range files {
		f.Release()
	}
}
