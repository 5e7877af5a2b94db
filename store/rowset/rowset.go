package rowset

// RowSet, an open DiskRowSet, and File, an export, which need not be on a file system.

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"math"
	"sync/atomic"

	"nyala/offsets/assert"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// RowSet is an open DiskRowSet. It is immutable and safe for concurrent use. It keeps the Parquet
// footer and indexes in memory, and the key file until that is evicted. See MemoryBytes.
type RowSet struct {
	base    string
	parquet *parquetFile
	keys    atomic.Pointer[keysFile]
}

// Open opens base.parquet and base.keys. It verifies the entire key file, and everything in the
// Parquet file except the pages, which are verified as they are read. Errors for damaged files wrap
// ErrCorrupt.
func Open(fsys vfs.FS, base string) (*RowSet, error) { return openRowSet(fsys, base, nil) }

// OpenKnown is like Open, but also checks the key file's size and Hash. The key file holds
// checksums for the entire Parquet file, so each page can later be verified without being read now.
func OpenKnown(fsys vfs.FS, base string, size int64, sum Hash) (*RowSet, error) {
	return openRowSet(fsys, base, func(k *keysFile) error {
		if k.size != size || k.sum != sum {
			return corrupt("rowset: %s: got %d bytes of hash %s, want %d of %s", k.name, k.size, k.sum, size, sum)
		}
		return nil
	})
}

func openRowSet(fsys vfs.FS, base string, known func(*keysFile) error) (*RowSet, error) {
	k, err := openKeys(fsys, base+KeysSuffix)
	if err != nil {
		return nil, err
	}
	if known != nil {
		err = known(k)
	}
	var p *parquetFile
	if err == nil {
		p, err = openParquet(fsys, base+ParquetSuffix, k.tail, k.sums)
	}
	if err != nil {
		return nil, errors.Join(err, k.close())
	}
	r := &RowSet{base: base, parquet: p}
	r.keys.Store(k)
	if p.rows != k.rows || p.size != k.parquet {
		return nil, errors.Join(corrupt("rowset: %s: got its end at %d with %d rows, want it at %d with %d according to the keys file",
			p.name, p.size, p.rows, k.parquet, k.rows), r.Close())
	}
	return r, nil
}

// Close closes both files. Scans in progress fail.
func (r *RowSet) Close() error {
	r.parquet.cache.drop(true)
	return errors.Join(r.parquet.close(), r.keys.Load().close())
}

// Rows returns the number of rows. They are numbered from 0, by key and insert time.
func (r *RowSet) Rows() int { return r.keys.Load().rows }

// Schema returns the schema that the rows were written with.
func (r *RowSet) Schema() *schema.Schema { return r.parquet.schema }

// Bounds returns the minimum and maximum encoded keys.
func (r *RowSet) Bounds() (least, greatest []byte) {
	k := r.keys.Load()
	return k.lo, k.hi
}

// Range returns the minimum and maximum of a non-nullable integer column, or the full int64 range
// if they are unknown.
func (r *RowSet) Range(column int) (least, greatest int64) {
	least, greatest = math.MaxInt64, math.MinInt64
	t := r.parquet.schema.Columns[column].Type
	for i := range r.parquet.groups {
		x := r.parquet.groups[i].chunks[r.parquet.columns[column].first].index
		if x == nil {
			return math.MinInt64, math.MaxInt64
		}
		for p := range x.MinValues {
			if x.NullPages[p] {
				return math.MinInt64, math.MaxInt64
			}
			least, greatest = min(least, plainOrdinal(t, x.MinValues[p])), max(greatest, plainOrdinal(t, x.MaxValues[p]))
		}
	}
	return least, greatest
}

// Births returns the minimum and maximum insert times.
func (r *RowSet) Births() (least, greatest int64) {
	b := r.keys.Load().insertTimes
	return b.least(), b.greatest()
}

// Birth returns the insert time of a row. The keys must not be evicted.
func (r *RowSet) Birth(row int) int64 {
	k := r.keys.Load()
	assert.That(k.blocks != nil, "rowset: %s: insert times are evicted", k.name)
	return k.insertTimes.at(row)
}

// MemoryBytes estimates the memory of an open RowSet.
func (r *RowSet) MemoryBytes() int64 {
	return r.keys.Load().memoryBytes() + 2*(r.parquet.size-r.parquet.tail)
}

// MayContain reports whether the Bloom filter may contain a key with this hash. It returns true if
// the filter is evicted.
func (r *RowSet) MayContain(hash uint64) bool { return r.keys.Load().mayContain(hash) }

// Lookup returns the rows [row, row+count) that have the encoded key, by ascending insert time.
// count is 0 if there are none.
func (r *RowSet) Lookup(key []byte) (row, count int, err error) {
	k := r.keys.Load()
	if !k.mayContain(schema.HashBytes(key)) {
		return 0, 0, nil
	}
	blocks := newBlockReader()
	defer blocks.free()
	row, count, block, err := k.lookup(key, 0, blocks)
	if err != nil {
		return 0, 0, fmt.Errorf("rowset: %s: block %d: %w", k.name, block, err)
	}
	return row, count, nil
}

// LookupAll appends a Hit for each key that is present and not marked in skip. The keys must be
// ascending, and hashes must come from AppendHashes. It performs no I/O unless the RowSet is
// evicted. An absent key costs a few nanoseconds.
func (r *RowSet) LookupAll(keys *batch.Keys, hashes []uint64, skip []bool, hits []Hit) ([]Hit, error) {
	assert.That(len(hashes) == keys.Len() && len(skip) == keys.Len(), "rowset: %d hashes and %d marks of %d keys",
		len(hashes), len(skip), keys.Len())
	return r.keys.Load().lookupAll(keys, hashes, skip, hits)
}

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
		insertTimes, err := r.keys.Load().allInsertTimes()
		if err != nil {
			s.Close()
			return nil, err
		}
		s.insertTimes = func(first int, selection []uint64) { insertTimes.within(after, at, first, selection) }
	}
	return s, nil
}

// File is a standalone Parquet file that this package wrote, such as an export.
type File struct{ parquet *parquetFile }

// OpenFile opens a file that a Stream wrote. Its pages are checked by their own CRCs.
func OpenFile(fsys vfs.FS, name string) (*File, error) {
	p, err := openParquet(fsys, name, 0, nil)
	if err != nil {
		return nil, err
	}
	return &File{p}, nil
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
	p := &parquetFile{sharedFile: &sharedFile{name: name, size: size, first: r}}
	if err := p.load(); err != nil {
		return nil, errors.Join(fmt.Errorf("rowset: %s: %w", name, err), r.Close())
	}
	return &File{p}, nil
}
