package store

// Scans one DiskRowSet, without its dead rows.

import (
	"cmp"
	"fmt"
	"io"
	"slices"

	"nyala/store/internal/manifest"
	"nyala/store/rowset"
)

// diskScan is a scan of a DiskRowSet that fails if its deletions cannot be read.
type diskScan struct {
	*rowset.Scan
	atStart, atEnd deadCursor // see Scanner.mask
	markers        markerCursor
}

// emptyScan has no rows, so no use of it changes it.
var emptyScan = &diskScan{Scan: new(rowset.Scan)}

func (s *diskScan) Next() (*rowset.ScanBatch, error)    { return s.checked(s.Scan.Next()) }
func (s *diskScan) TryNext() (*rowset.ScanBatch, error) { return s.checked(s.Scan.TryNext()) }

func (s *diskScan) checked(b *rowset.ScanBatch, err error) (*rowset.ScanBatch, error) {
	if failed := cmp.Or(s.atStart.err, s.atEnd.err, s.markers.err); failed != nil {
		return nil, failed
	}
	return b, err
}

// dropRowSets removes the DiskRowSets that the scan does not need.
func (s *Scanner) dropRowSets(needless func(*diskRowSet) bool) {
	s.disks = slices.DeleteFunc(s.disks, func(d *diskRowSet) bool {
		if !needless(d) {
			return false
		}
		d.release()
		return true
	})
}

// seesNothingOf reports whether the times in the manifest exclude all rows of d.
func (s *Scanner) seesNothingOf(d *diskRowSet) bool {
	switch {
	case d.Summary.FirstInsert > s.at || d.Summary.LastInsert <= s.after:
		return true
	case s.markers:
		return !d.mayHaveMarkers(s.after)
	case s.dead || s.deletedBy != 0:
		return !d.anyDeadBy(s.end())
	}
	return d.stored == int64(d.Rows) && d.storedUpTo() <= s.at
}

// countFromManifest returns the result of a counting scan of d, or 0 if that needs its files.
func (s *Scanner) countFromManifest(d *diskRowSet) int {
	allLive := s.counts && s.keys.All() && !s.dead && s.deletedBy == 0
	if !allLive || d.Summary.FirstInsert <= s.after || max(d.Summary.LastInsert, d.storedUpTo()) > s.at {
		return 0
	}
	return int(int64(d.Rows) - d.deletedBy(s.at))
}

// shortScanRows is the number of rows per file up to which a range or a limit uses the page cache.
const shortScanRows = 1024

// scanDisk starts a scan of the part of a file that o.First, o.Next and o.Rows select. Within
// TryNext, it returns rowset.ErrNotCached instead of waiting for the disk.
func (s *Scanner) scanDisk(disk *diskRowSet, o rowset.ScanOptions) (_ *diskScan, err error) {
	o.Columns = s.fetch
	o.Fields = s.fields
	o.Where = s.filter
	o.At, o.After = s.at, s.after
	o.Cached = s.short

	// The keys, or else the floors of a recurring search, narrow the rows before any page is read.
	// Only a few rows use the page cache, because more would displace the pages that gets need.
	first, next := 0, int(disk.Rows)
	if !s.keys.All() {
		if o.Only, err = s.locate(disk); err != nil {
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
		if o.Only, o.Cached, err = s.searchFloors(disk); err != nil {
			return nil, err
		}
		if len(o.Only) == 0 {
			return emptyScan, nil
		}
	}

	// The reads of footers, deletions and indexes cannot stop halfway, so TryNext gives up before
	// them. The seeks are counted after that, or the call of Next would count them again.
	mayPrune := s.keys.Keys == nil && s.merge != nil && next-first > shortScanRows // which reads indexes from the file
	if s.trying && (!o.Cached || mayPrune || !s.isCached(disk, first, next)) {
		return nil, rowset.ErrNotCached
	}
	if o.Cached && s.keys.Keys == nil && !s.keys.All() {
		disk.seeks.Add(int64(len(s.fetch)))
	}

	// A mask cannot return an error. The cursors keep theirs, and the scan checks them after each
	// batch.
	scan := &diskScan{atStart: *disk.deadAt(s.at), atEnd: *disk.deadAt(s.end()), markers: markerCursor{disk: disk}}
	o.Mask = func(first int, selection []uint64) {
		s.steps.Add(1)
		if s.markers {
			s.mask(first, selection, nil, scan.markers.mask)
		} else {
			s.mask(first, selection, scan.atStart.mask, scan.atEnd.mask)
		}
	}

	file, err := disk.Load()
	if err == nil {
		scan.Scan, err = file.Scan(o)
	}
	if err != nil {
		return nil, fmt.Errorf("store: rowset %s: %w", manifest.RowSetName(disk.ID), err)
	}
	return scan, nil
}

// isCached reports whether the footers of d, and the deletions of the rows [first, next), are in the
// cache.
func (s *Scanner) isCached(d *diskRowSet, first, next int) bool {
	for chunk := first / chunkRows; chunk*chunkRows < next; chunk++ {
		if d.cachedDead(uint32(chunk), s.at) == nil {
			return false
		}
	}
	return !s.markers && s.deletedBy == 0 && d.Loaded() != nil
}

// eachBatch scans the rowset to its end.
func (d *diskRowSet) eachBatch(o rowset.ScanOptions, visit func(*rowset.ScanBatch)) error {
	file, err := d.Load()
	if err != nil {
		return err
	}
	scan, err := file.Scan(o)
	if err != nil {
		return err
	}
	defer scan.Close()
	for {
		b, err := scan.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil {
			return err
		}
		visit(b)
	}
}
