package store

// Connects a Scanner to the merge of an ordered scan.

import (
	"cmp"
	"fmt"
	"io"

	"nyala/store/internal/deletion"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/internal/mem"
	"nyala/store/internal/ordered"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// MergeBytes is the default memory limit of an ordered scan.
const MergeBytes = 64 << 20

// order makes s return rows in key order, using at most about o.Memory bytes.
func (s *Scanner) order(t *Tablet, table *schema.Schema, o *ScanOptions) (err error) {
	options := ordered.Options{
		Table: table, Columns: s.columns, Memory: cmp.Or(o.Memory, MergeBytes), Limit: o.Limit, Descending: o.Descending, Short: s.short,
		Temporary: ordered.Temporary{FS: t.fs, Dir: t.dir, Numbers: &t.manager.temporaries, Tablet: uint64(t.spec.ID), Log: t.log},
	}
	mems := make([]ordered.MemRows, len(s.mems))
	for i, view := range s.mems {
		mems[i] = ordered.MemRows{Batches: view.batches, Deletions: view.deletions}
	}
	if s.merge, err = ordered.NewScan(orderedReader{s}, &options, mems, s.disks); err != nil {
		return err
	}

	// The merge owns the rowsets now. It may open a file many times, so the rows that have the scan's
	// keys are remembered.
	s.mems, s.disks = nil, nil
	s.fetch = s.merge.Fetched()
	s.located = map[*disk.RowSet]rowset.Spans{}
	return nil
}

// orderedReader implements ordered.Reader. It keeps those methods out of the Scanner's own API.
type orderedReader struct{ s *Scanner }

// ScanFile implements ordered.Reader.
func (r orderedReader) ScanFile(d *disk.RowSet, o rowset.ScanOptions) (ordered.FileScan, error) {
	scan, err := r.s.scanDisk(d, o)
	if err != nil {
		return nil, err
	}
	return scan, nil
}

// ScanRows implements ordered.Reader. It uses the cache as a get does.
func (r orderedReader) ScanRows(d *disk.RowSet, rows rowset.Spans) (ordered.FileScan, error) {
	r.s.steps.Add(1)
	file, err := d.Load()
	if err != nil {
		return nil, fmt.Errorf("store: rowset %s: %w", manifest.RowSetName(d.ID), err)
	}
	scan, err := file.Scan(rowset.ScanOptions{Columns: r.s.fetch, Fields: r.s.fields, Only: rows, Cached: true})
	if err != nil {
		return nil, err
	}
	return scan, nil
}

// RowsWithKeys implements ordered.Reader.
func (r orderedReader) RowsWithKeys(d *disk.RowSet) (first, end int, _ error) {
	if r.s.keys.All() {
		return 0, int(d.Rows), nil
	}
	located, err := r.s.locate(d)
	if err != nil || len(located) == 0 {
		return 0, 0, cmp.Or(err, io.EOF)
	}
	first, end = located.Bounds()
	return first, end, nil
}

// Select implements ordered.Reader.
func (r orderedReader) Select(b *mem.Batch, dead *deletion.Vector) []uint64 {
	if r.s.choose(b, dead) == 0 {
		return nil
	}
	return r.s.selection
}

// IsTrying implements ordered.Reader.
func (r orderedReader) IsTrying() bool { return r.s.trying }
