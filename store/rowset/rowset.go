package rowset

// RowSet, an open DiskRowSet, and File, an export, which need not be on a file system.

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"strings"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// RowSet is a DiskRowSet whose footers are in memory. It reads everything else through its Handle.
// It is immutable and safe for concurrent use.
type RowSet struct {
	handle  *Handle
	parquet *parquetFile
	keys    *keysFile
	footer  *keyFooter
}

// Open opens base.parquet and base.keys, for tools that have no manifest. It verifies the entire
// key file, and everything in the Parquet file except the pages, which are verified as they are
// read. Errors for damaged files wrap ErrCorrupt. The RowSet has no Cache.
func Open(fsys vfs.FS, base string) (*RowSet, error) {
	r, err := openFooters(fsys, base)
	if err != nil {
		return nil, err
	}
	if err := r.keys.verifySums(nil); err != nil {
		return nil, errors.Join(r.keys.named(err), r.Close())
	}
	return r, nil
}

// Close closes both files of a RowSet from Open. Scans in progress fail.
func (r *RowSet) Close() error { return r.handle.Close() }

func (r *RowSet) base() string { return strings.TrimSuffix(r.keys.name, KeysSuffix) }

// blocks returns a reader of the key blocks.
func (r *RowSet) blocks(a access) blockReader {
	return blockReader{file: r.keys, footer: r.footer, access: a}
}

// Rows returns the number of rows. They are numbered from 0, by key and insert time.
func (r *RowSet) Rows() int { return r.footer.rows }

// Schema returns the schema that the rows were written with.
func (r *RowSet) Schema() *schema.Schema { return r.parquet.schema }

// Range returns the minimum and maximum of a non-nullable integer column, or the full int64 range
// if they are unknown or unreadable.
func (r *RowSet) Range(column int) (least, greatest int64) {
	least, greatest = math.MaxInt64, math.MinInt64
	own := &r.parquet.columns[column]
	for g := range r.parquet.groups {
		c, err := r.parquet.chunk(&r.parquet.groups[g], own.first, streaming)
		if err != nil {
			return math.MinInt64, math.MaxInt64
		}
		lo, hi, ok := c.chunkBounds(own)
		if !ok {
			return math.MinInt64, math.MaxInt64
		}
		least, greatest = min(least, plainOrdinal(own.Type, lo)), max(greatest, plainOrdinal(own.Type, hi))
	}
	return least, greatest
}

// Births returns the minimum and maximum insert times.
func (r *RowSet) Births() (least, greatest int64) { return r.footer.firstInsert, r.footer.lastInsert }

// Scan starts a scan, which the caller must close.
func (r *RowSet) Scan(o ScanOptions) (*Scan, error) {
	s, err := newScan(r.parquet, o)
	if err != nil {
		return nil, err
	}
	after, at := o.After, o.At
	after = cmp.Or(after, math.MinInt64)
	at = cmp.Or(at, math.MaxInt64)
	switch least, greatest := r.Births(); {
	case least > at || greatest <= after:
		s.todo = nil
	case greatest > at || least <= after:
		s.insertTimes = &timeFilter{keys: r.keys, first: after + 1, last: at}
	}
	return s, nil
}

// File is a standalone Parquet file that this package wrote, such as an export.
type File struct{ parquet *parquetFile }

// OpenFile opens a file that a Stream wrote. Its pages are checked by their own CRCs.
func OpenFile(fsys vfs.FS, name string) (*File, error) {
	f, err := openShared(fsys, name)
	if err != nil {
		return nil, err
	}
	return openParquet(f)
}

// Close closes the file.
func (f *File) Close() error { return f.parquet.close() }

// Rows returns the number of rows.
func (f *File) Rows() int { return f.parquet.rows }

// Schema returns the schema that the rows were written with.
func (f *File) Schema() *schema.Schema { return f.parquet.schema }

// Footer returns the footer's key-value metadata.
func (f *File) Footer() []Pair { return f.parquet.footer }

// Scan starts a scan, which the caller must close. At and After must be 0, because a standalone
// file has no insert times.
func (f *File) Scan(o ScanOptions) (*Scan, error) {
	if o.At != 0 || o.After != 0 {
		return nil, fmt.Errorf("rowset: %s: cannot scan as of a time: an exported file does not record when its rows were written",
			f.parquet.name)
	}
	return newScan(f.parquet, o)
}

// ReaderAt is the minimal interface for reading a file.
type ReaderAt interface {
	io.ReaderAt
	io.Closer
}

// OpenReader is like OpenFile for the size bytes of r. name is used in errors. On failure it closes
// r, and otherwise the File owns it.
func OpenReader(name string, r ReaderAt, size int64) (*File, error) {
	return openParquet(sharedOf(name, size, r))
}
