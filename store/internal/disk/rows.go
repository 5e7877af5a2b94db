package disk

// Reads the values of rows from a DiskRowSet.

import (
	"fmt"
	"io"

	"nyala/store/batch"
	"nyala/store/internal/gather"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// EachBatch scans the rowset to its end.
func (d *RowSet) EachBatch(o rowset.ScanOptions, visit func(*rowset.ScanBatch)) error {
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

// ReadRows uses the page cache for up to cachedRowsMax rows, as of a direct write. It also does for less than
// one row in scatteredShare of a file, such as late events, each of which would decode a page of each column. More
// rows than that share the cost of their pages, and would only displace those that gets need.
const (
	cachedRowsMax  = 32
	scatteredShare = 256
)

// ReadRows reads the rows with these strictly ascending numbers, including dead ones. Without wait,
// it stops at the first page that is not in memory, and prefetches the rest.
func (d *RowSet) ReadRows(rows []uint32, columns []schema.Column, wait bool, visit func(*rowset.ScanBatch)) error {
	if len(rows) == 0 {
		return nil
	}
	scan, err := d.scanRows(rows, columns)
	if err != nil {
		return err
	}
	defer scan.Close()
	next := scan.TryNext
	if wait {
		next = scan.Next
	}
	for {
		switch b, err := next(); err {
		case nil:
			visit(b)
		case rowset.ErrNotCached:
			scan.Prefetch()
			return nil
		case io.EOF:
			return nil
		default:
			return err
		}
	}
}

// scanRows starts a scan of the rows with these strictly ascending numbers.
func (d *RowSet) scanRows(rows []uint32, columns []schema.Column) (*rowset.Scan, error) {
	isFew := len(rows) <= max(cachedRowsMax, int(d.Rows/scatteredShare))
	o := rowset.ScanOptions{Columns: columns, Cached: isFew, CachedDictionaries: true}
	for _, row := range rows {
		o.Only = o.Only.Add(int(row), int(row)+1)
	}
	file, err := d.Load()
	if err != nil {
		return nil, err
	}
	return file.Scan(o)
}

// ReadFirstRows returns one batch with the first of the rows that have these strictly ascending numbers, up
// to about bytesMax.
func (d *RowSet) ReadFirstRows(rows []uint32, columns []schema.Column, bytesMax int64) (*batch.Batch, error) {
	scan, err := d.scanRows(rows, columns)
	if err != nil {
		return nil, err
	}
	defer scan.Close()
	var parts []*batch.Batch
	var refs []batch.Ref
	for bytes := int64(0); bytes < bytesMax && len(refs) < len(rows); {
		b, err := scan.Next()
		if err != nil {
			return nil, err
		}
		for row := range uint32(b.Rows) {
			refs = append(refs, batch.Ref{Batch: uint32(len(parts)), Row: row})
		}
		parts = append(parts, &b.Batch)
		bytes += CapacityOf(&b.Batch)
	}
	if len(parts) == 1 {
		return parts[0], nil
	}
	return gather.Rows(columns, parts, refs), nil
}

// CapacityOf returns the memory of a scan's batch, whose buffers may have been allocated for larger values.
func CapacityOf(b *batch.Batch) int64 {
	n := b.MemoryBytes()
	for i := range b.Columns {
		n += int64(cap(b.Columns[i].Values) - len(b.Columns[i].Values))
	}
	return n
}

// ReadVersions returns the versions of the rows with these strictly ascending numbers.
func (d *RowSet) ReadVersions(rows []uint32) ([]batch.Version, error) {
	file, err := d.Load()
	if err != nil {
		return nil, err
	}
	s := file.Schema()
	versions := make([]batch.Version, 0, len(rows))
	err = d.ReadRows(rows, []schema.Column{s.Columns[s.VersionColumn()]}, true, func(b *rowset.ScanBatch) {
		for i := range b.Rows {
			versions = append(versions, b.Columns[0].Version(i))
		}
	})
	if err != nil {
		return nil, fmt.Errorf("rowset %d: read versions: %w", d.ID, err)
	}
	return versions, nil
}

// RowBytes returns the mean size of a row of these columns, or of all if the footer is unreadable.
func (d *RowSet) RowBytes(columns []schema.Column) int64 {
	if file, err := d.Load(); err == nil {
		return file.RowBytes(columns)
	}
	return d.Summary.RowBytes
}
