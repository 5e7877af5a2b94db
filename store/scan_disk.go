package store

// Scans one DiskRowSet, without its dead rows.

import (
	"cmp"
	"fmt"
	"math"
	"slices"

	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// diskScan is a scan of a DiskRowSet that fails if its deletions cannot be read.
type diskScan struct {
	*rowset.Scan
	atStart, atEnd disk.DeadCursor // see Scanner.mask
	markers        disk.MarkerCursor
}

// emptyScan has no rows, so no use of it changes it.
var emptyScan = &diskScan{Scan: new(rowset.Scan)}

func (s *diskScan) Next() (*rowset.ScanBatch, error)    { return s.checked(s.Scan.Next()) }
func (s *diskScan) TryNext() (*rowset.ScanBatch, error) { return s.checked(s.Scan.TryNext()) }

func (s *diskScan) checked(b *rowset.ScanBatch, err error) (*rowset.ScanBatch, error) {
	if failed := cmp.Or(s.atStart.Err, s.atEnd.Err, s.markers.Err); failed != nil {
		return nil, failed
	}
	return b, err
}

// dropRowSets removes the DiskRowSets that the scan does not need.
func (s *Scanner) dropRowSets(needless func(*disk.RowSet) bool) {
	s.disks = slices.DeleteFunc(s.disks, func(d *disk.RowSet) bool {
		if !needless(d) {
			return false
		}
		d.Release()
		return true
	})
}

// seesNothingOf reports whether the times in the manifest exclude all rows of d.
func (s *Scanner) seesNothingOf(d *disk.RowSet) bool {
	switch {
	case d.Summary.FirstInsert > s.at || d.Summary.LastInsert <= s.after:
		return true
	case s.markers:
		return !d.MayHaveMarkers(s.after)
	case s.dead || s.deletedBy != 0:
		return !d.AnyDeadBy(s.end())
	}
	return d.RunsDeleteAllBy(s.at)
}

// countFromManifest returns the result of a counting scan of d, or 0 if that needs its files.
func (s *Scanner) countFromManifest(d *disk.RowSet) int {
	allLive := s.counts && s.keys.All() && !s.dead && s.deletedBy == 0
	if !allLive || d.Summary.FirstInsert <= s.after || max(d.Summary.LastInsert, d.StoredUpTo()) > s.at {
		return 0
	}
	return int(int64(d.Rows) - d.DeletedBy(s.at))
}

// shortScanRows is the number of rows per file up to which a range or a limit uses the page cache.
const shortScanRows = 1024

// scanDisk starts a scan of the part of a file that o.First, o.Next and o.Rows select. Within
// TryNext, it returns rowset.ErrNotCached instead of waiting for the disk.
func (s *Scanner) scanDisk(rowSet *disk.RowSet, o rowset.ScanOptions) (_ *diskScan, err error) {
	o.Columns = s.fetch
	o.Fields = s.fields
	o.Where = s.filter
	o.At, o.After = s.at, s.after
	o.Cached = s.short

	// The keys, or else the floors of a recurring search, narrow the rows before any page is read.
	// Only a few rows use the page cache, because more would displace the pages that gets need.
	first, next := 0, int(rowSet.Rows)
	if !s.keys.All() {
		if o.Only, err = s.locate(rowSet); err != nil {
			return nil, err
		}
		if len(o.Only) == 0 {
			return emptyScan, nil
		}
		first, next = o.Only.Bounds()
		if next <= o.First {
			return emptyScan, nil
		}
		o.Cached = s.short || next-first <= shortScanRows
	} else if s.search != nil {
		if o.Only, o.Cached, err = s.searchFloors(rowSet); err != nil {
			return nil, err
		}
		if len(o.Only) == 0 {
			return emptyScan, nil
		}
	}

	// The reads of footers, deletions and indexes cannot stop halfway, so TryNext gives up before
	// them. The seeks are counted after that, or the call of Next would count them again.
	mayPrune := s.keys.Keys == nil && s.merge != nil && next-first > shortScanRows // which reads indexes from the file
	if s.trying && (!o.Cached || mayPrune || !s.isCached(rowSet, first, next)) {
		return nil, rowset.ErrNotCached
	}
	if o.Cached && s.keys.Keys == nil && !s.keys.All() {
		rowSet.Seeks.Add(int64(len(s.fetch)))
	}

	// A mask cannot return an error. The cursors keep theirs, and the scan checks them after each
	// batch.
	scan := &diskScan{atStart: *rowSet.DeadAt(s.at), atEnd: *rowSet.DeadAt(s.end()), markers: rowSet.Markers()}
	o.Mask = func(first int, selection []uint64) {
		s.step(first)
		if s.markers {
			s.mask(first, selection, nil, scan.markers.Mask)
		} else {
			s.mask(first, selection, scan.atStart.Mask, scan.atEnd.Mask)
		}
	}

	file, err := rowSet.Load()
	if err == nil {
		scan.Scan, err = file.Scan(o)
	}
	if err != nil {
		return nil, fmt.Errorf("store: rowset %s: %w", manifest.RowSetName(rowSet.ID), err)
	}
	return scan, nil
}

// isCached reports whether the footers of d, and the deletions of the rows [first, next), are in the
// cache.
func (s *Scanner) isCached(d *disk.RowSet, first, next int) bool {
	return d.HasCachedDeletions(first, next, s.at) && !s.markers && s.deletedBy == 0 && d.Loaded() != nil
}

// floorSearchOf returns nil unless floors can serve a scan.
func floorSearchOf(table *schema.Schema, o *ScanOptions) *disk.FloorSearch {
	if !o.Recurring || len(o.Where) != 1 || o.Ordered || o.Dead || o.Deleted || o.Markers {
		return nil
	}
	p := &o.Where[0]
	column := table.Columns[table.PositionOf(p.Column)]
	switch {
	case column.Type.Kind != schema.Timestamp && column.Type.Kind != schema.Date:
		return nil
	case p.Op == rowset.Less:
		return &disk.FloorSearch{Column: column, Below: p.Values[0].Int}
	case p.Op == rowset.IsNull:
		return &disk.FloorSearch{Column: column, Below: math.MinInt64, Nulls: true}
	}
	return nil
}

// searchFloors returns the blocks of d with a match that is not dead, and whether they are few.
func (s *Scanner) searchFloors(d *disk.RowSet) (rows rowset.Spans, few bool, err error) {
	if s.trying {
		return nil, false, rowset.ErrNotCached
	}
	return s.search.In(d, s.at, &s.steps)
}
