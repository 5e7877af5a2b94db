package disk

// Lets the search for expired rows skip the pages whose only matches are dead.

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
	"unsafe"

	"nyala/store/internal/cache"
	"nyala/store/rowset"
	"nyala/store/schema"
)

const (
	floorRows = 1024 // the rows of a block; a small page has as many timestamps
	// floorsCachedMax is the number of a file's blocks up to which a search uses the page cache. The delete
	// of the rows that it finds reads the same pages, and so does the next search.
	floorsCachedMax = 64
)

// liveFloors bounds a time column in each block of a DiskRowSet, without the rows that were dead at a time.
// It is immutable.
//
// The statistics of a page never change, so a page whose earliest row has expired would be read by each
// later search. The floors start from those statistics, and rise whenever a search reads a block. A file
// gains no rows, and a dead row stays dead, so they hold for all later times. Writes therefore need not
// update them, and after an eviction or a restart they only cost one slow search.
//
// A list of the keys that expire soon would instead grow with the rate of expiry, and have to follow
// every write.
type liveFloors struct {
	column schema.ColumnID
	kind   schema.Kind
	at     Timestamp
	blocks []rowset.Floor
}

// FloorSearch is the predicate of a recurring scan: a time column is below a bound, or is null.
type FloorSearch struct {
	Column schema.Column
	Below  int64
	Nulls  bool
}

// In returns the blocks of d with a match that was not dead at a time, and whether they are few. It
// increments steps as it reads.
func (q *FloorSearch) In(d *RowSet, at Timestamp, steps *atomic.Int64) (rows rowset.Spans, few bool, err error) {
	cached := d.floors.Get()
	f := cached
	if f == nil || f.column != q.Column.ID || f.kind != q.Column.Type.Kind || f.at > at {
		if f, err = floorsOfPages(d, &q.Column); err != nil {
			return nil, false, err
		}
	}
	rows, few = q.candidates(d, f.blocks)
	if len(rows) > 0 {
		if f, err = q.raiseFloors(d, f, at, steps, rowset.ScanOptions{Only: rows, Cached: few}); err != nil {
			return nil, false, err
		}
		rows, few = q.candidates(d, f.blocks)
	}
	if f != cached {
		size := int64(unsafe.Sizeof(*f)) + int64(cap(f.blocks))*int64(unsafe.Sizeof(rowset.Floor{}))
		d.floors.Put(d.source.Cache.Shared(), f, size, cache.Index)
	}
	return rows, few, nil
}

func (q *FloorSearch) mayMatch(f rowset.Floor) bool { return f.Least < q.Below || (q.Nulls && f.Nulls) }

// candidates returns the blocks of d that may have a match, and whether they are few.
func (q *FloorSearch) candidates(d *RowSet, blocks []rowset.Floor) (rows rowset.Spans, few bool) {
	n := 0
	for i, f := range blocks {
		if q.mayMatch(f) {
			rows = rows.Add(i*floorRows, min((i+1)*floorRows, int(d.Rows)))
			n++
		}
	}
	return rows, n <= floorsCachedMax
}

func floorsOfPages(d *RowSet, column *schema.Column) (*liveFloors, error) {
	file, err := d.Load()
	if err != nil {
		return nil, err
	}
	blocks, err := file.Floors(column, floorRows)
	return &liveFloors{column: column.ID, kind: column.Type.Kind, blocks: blocks}, err
}

// raiseFloors reads the candidate blocks, which o selects. It includes the rows that were inserted after
// the time of the scan, because later scans see them.
func (q *FloorSearch) raiseFloors(d *RowSet, old *liveFloors, at Timestamp, steps *atomic.Int64,
	o rowset.ScanOptions) (*liveFloors, error) {
	next := &liveFloors{column: old.column, kind: old.kind, at: at, blocks: slices.Clone(old.blocks)}
	for i, f := range next.blocks {
		if q.mayMatch(f) {
			next.blocks[i] = rowset.Floor{Least: math.MaxInt64}
		}
	}
	dead := d.DeadAt(at)
	o.Columns = []schema.Column{q.Column}
	o.Mask = func(first int, selection []uint64) {
		steps.Add(1)
		dead.Mask(first, selection)
	}
	err := d.EachBatch(o, func(b *rowset.ScanBatch) {
		values := &b.Columns[0]
		for i, row := range b.Numbers {
			f := &next.blocks[row/floorRows]
			if values.IsNull(i) {
				f.Nulls = true
			} else {
				f.Least = min(f.Least, values.Int(i))
			}
		}
	})
	return next, cmp.Or(dead.Err, err)
}
