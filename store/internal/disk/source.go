package disk

// Opens the DiskRowSets of a tablet.

import (
	"fmt"
	"io"
	"path"

	"nyala/store/batch"
	"nyala/store/internal/cold"
	"nyala/store/internal/keyrange"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Source opens and reads the files of a tablet.
type Source struct {
	FS        vfs.FS
	Dir       string
	Cache     *rowset.Cache
	Owner     *Directory
	OtherCopy func(name string) rowset.OtherCopy // returns nil without other replicas
	// OpenCold returns the file system of a cold rowset, and completes the options of its Handle.
	OpenCold func(*manifest.Listing, *rowset.HandleOptions) *cold.Files
}

// Open opens a rowset, which the caller must release. It reads nothing, unless the rowset has no
// summary yet. s is any version of the table's schema.
func (f *Source) Open(m manifest.Listing, s *schema.Schema) (*RowSet, error) {
	base := path.Join(f.Dir, manifest.BaseName(m.ID))
	if m.Summary == nil {
		summary, rows, err := rowset.Summarize(f.FS, base)
		if err != nil {
			return nil, fmt.Errorf("store: rowset %s: %w", manifest.RowSetName(m.ID), err)
		}
		if uint64(rows) != m.Rows {
			return nil, fmt.Errorf("store: %s: got %d rows, want %d: %w", base+rowset.ParquetSuffix, rows, m.Rows, rowset.ErrCorrupt)
		}
		m.Summary = &summary
	}
	files := &rowSetFiles{source: f, Ranges: keyrange.OfFile(s, m.Summary), VersionMax: versionMaxOf(s, m.Summary)}
	fsys := f.FS
	options := rowset.HandleOptions{
		Rows: int(m.Rows), ParquetSize: m.Parquet.Size, KeysSize: m.Keys.Size, Checksum: m.Summary.Checksum, Cache: f.Cache,
		OtherParquet: f.OtherCopy(manifest.ParquetName(m.ID)), OtherKeys: f.OtherCopy(manifest.KeysName(m.ID)),
	}
	if m.IsCold() {
		files.remote = f.OpenCold(&m, &options)
		fsys = files.remote
	}
	files.Handle = rowset.NewHandle(fsys, base, options)
	return files.newVersion(m), nil
}

// readAt fills b from a file.
func (f *Source) readAt(name string, b []byte, off int64) error {
	in, err := f.FS.Open(path.Join(f.Dir, name))
	if err != nil {
		return err
	}
	defer in.Close()
	switch n, err := in.ReadAt(b, off); {
	case n == len(b):
		return nil
	case err == io.EOF:
		return fmt.Errorf("got %d bytes, want %d: %w", n, len(b), rowset.ErrCorrupt)
	default:
		return err
	}
}

// versionMaxOf returns an upper bound of the versions in a file.
func versionMaxOf(s *schema.Schema, of *rowset.Summary) batch.Version {
	position := s.VersionColumn()
	if position < 0 {
		return batch.NoVersion
	}
	_, highest := keyrange.OfColumn(of, s.Columns[position].ID)
	return batch.VersionOf(highest)
}
