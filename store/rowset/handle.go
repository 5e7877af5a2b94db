package rowset

// Handle, the owner of a DiskRowSet's two files, and what a manifest records to create one.

import (
	"errors"

	"nyala/store/internal/cache"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Handle reads a DiskRowSet. It holds a few hundred bytes, whatever the size of the files. It opens
// them at the first read, and keeps everything that it reads in the Cache, or not at all. It is safe
// for concurrent use.
type Handle struct {
	fsys    vfs.FS
	parquet *sharedFile
	keys    keysFile
	loaded  cache.Slot[RowSet]
	pages   cachedPages
}

// HandleOptions describes the files of a Handle. Files that differ count as damaged.
type HandleOptions struct {
	Rows                    int
	ParquetSize, KeysSize   int64
	Checksum                uint32    // from the Summary
	Cache                   *Cache    // may be nil
	OtherParquet, OtherKeys OtherCopy // the fallbacks for unreadable bytes; may be nil

	// Unreadable is set if most bytes of the files come from another machine. It returns the error for those
	// that have failed their checks in all copies.
	Unreadable func(name string, cause error) error
	ReadAhead  *ReadAhead // for such files; may be nil
}

// NewHandle returns a Handle for base.parquet and base.keys. It performs no I/O.
func NewHandle(fsys vfs.FS, base string, o HandleOptions) *Handle {
	parquet := newShared(fsys, base+ParquetSuffix, o.ParquetSize, o.OtherParquet)
	keys := newShared(fsys, base+KeysSuffix, o.KeysSize, o.OtherKeys)
	parquet.unreadable, keys.unreadable = o.Unreadable, o.Unreadable
	parquet.readAhead = o.ReadAhead
	return &Handle{fsys: fsys, parquet: parquet, pages: cachedPages{Cache: o.Cache},
		keys: keysFile{sharedFile: keys, cache: o.Cache, rows: o.Rows, checksum: o.Checksum, parquet: parquet}}
}

// openFooters opens files that no manifest describes. The caller closes the RowSet.
func openFooters(fsys vfs.FS, base string) (*RowSet, error) {
	f, err := openShared(fsys, base+KeysSuffix)
	if err != nil {
		return nil, err
	}
	footer, err := readKeyFooter(f.read, f.size)
	if err != nil {
		return nil, errors.Join(f.named(err), f.close())
	}
	h := &Handle{fsys: fsys, keys: keysFile{sharedFile: f, rows: footer.rows, checksum: footer.checksum}}
	if h.parquet, err = openShared(fsys, base+ParquetSuffix); err != nil {
		return nil, errors.Join(err, f.close())
	}
	h.keys.parquet = h.parquet
	r, err := h.load(footer, false)
	if err != nil {
		return nil, errors.Join(err, h.Close())
	}
	return r, nil
}

// Close closes the files, and removes all their entries from the Cache. Scans in progress fail.
func (h *Handle) Close() error {
	err := errors.Join(h.parquet.close(), h.keys.close()) // first; see keep
	h.loaded.Drop()
	h.pages.slots.Drop()
	h.keys.drop()
	return err
}

// Renew must be called after a damaged file was replaced under its name. Open scans continue with
// the new file. The other file may still be damaged.
func (h *Handle) Renew() error {
	return errors.Join(h.parquet.renew(h.fsys), h.keys.renew(h.fsys))
}

// Format returns the format of the files. It reads only the footer of the key file.
func (h *Handle) Format() (Format, error) {
	footer, err := h.keys.loadFooter(forRead)
	if err != nil {
		return 0, h.keys.named(err)
	}
	return footer.format, nil
}

// Loaded returns the result of Load if it is cached, and otherwise nil.
func (h *Handle) Loaded() *RowSet { return h.loaded.Get() }

// Load reads the footers of both files, unless they are cached. The RowSet is valid until h is
// closed. The caller must not close it.
func (h *Handle) Load() (*RowSet, error) {
	if r := h.Loaded(); r != nil {
		return r, nil
	}
	footer, err := h.keys.loadFooter(forRead)
	if err != nil {
		return nil, h.keys.named(err)
	}
	r, err := h.load(footer, true)
	if err != nil {
		return nil, err
	}
	return keep(h.keys.cache, h.parquet, &h.loaded, r, r.footerBytes()), nil
}

// load keeps all metadata in memory, unless the file is wide and byChunk is set.
func (h *Handle) load(footer *keyFooter, byChunk bool) (*RowSet, error) {
	tail, sums, err := h.keys.readPageSums(footer)
	if err != nil {
		return nil, h.keys.named(err)
	}
	r := &RowSet{handle: h, keys: &h.keys, footer: footer}
	err = h.parquet.fromAnyCopy(func(read readFunc) error {
		r.parquet = &parquetFile{sharedFile: h.parquet, tail: tail, sums: sums, cache: &h.pages, format: footer.format,
			wide: byChunk, entry: func() cache.Parent { return h.loaded.Parent(r) }}
		return r.parquet.load(read)
	})
	if p := r.parquet; err == nil && (p.rows != footer.rows || p.size != footer.parquet) {
		err = corrupt("got its end at %d with %d rows, want it at %d with %d according to the keys file",
			p.size, p.rows, footer.parquet, footer.rows)
	}
	return r, h.parquet.named(err)
}

// ColumnRange bounds the values of an integer column.
type ColumnRange struct {
	ID              schema.ColumnID
	Least, Greatest int64
}

// Summary is what a manifest records about a DiskRowSet. It depends only on the files.
type Summary struct {
	Least, Greatest         []byte // encoded keys
	FirstInsert, LastInsert int64
	SchemaVersion           uint32
	// Ranges has each integer key column of at least 4 bytes, in key order, and then the version
	// column, if there is one.
	Ranges   []ColumnRange
	RowBytes int64  // RowSet.RowBytes of all columns
	Checksum uint32 // CRC32C of the key file's footer, which chains to every other byte
}

// Summarize reads the footers of base.parquet and base.keys.
func Summarize(fsys vfs.FS, base string) (s Summary, rows int, err error) {
	r, err := openFooters(fsys, base)
	if err != nil {
		return Summary{}, 0, err
	}
	f := r.footer
	own := r.Schema()
	s = Summary{Least: f.lo, Greatest: f.hi, FirstInsert: f.firstInsert, LastInsert: f.lastInsert, SchemaVersion: own.Version,
		RowBytes: r.RowBytes(own.Columns), Checksum: f.checksum}
	addRange := func(column int) {
		least, greatest := r.Range(column)
		s.Ranges = append(s.Ranges, ColumnRange{own.Columns[column].ID, least, greatest})
	}
	for _, k := range own.Key {
		if t := own.Columns[k].Type; t.Integral() && t.Width() >= 4 {
			addRange(k)
		}
	}
	if v := own.VersionColumn(); v >= 0 {
		addRange(v)
	}
	return s, f.rows, r.Close()
}
