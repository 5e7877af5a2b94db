package coldmanifest

// Reads the live rows of a tablet from cold storage alone.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"

	"nyala/connector/export/place"
	"nyala/connector/internal/parquetout"
	"nyala/store"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// groupBytes bounds the memory of WriteRows.
const groupBytes = 32 << 20

// Directories lists the tablets' directories in a location, which is the directory of a table or of one
// tablet. The latter is listed as "".
func Directories(ctx context.Context, p place.Place) ([]string, error) {
	entries, err := place.Walk(ctx, p, "", 1)
	var directories []string
	for _, e := range entries {
		dir, name := path.Split(e.Name)
		if name == Name || store.IsColdFile(name) {
			directories = append(directories, path.Join(dir))
		}
	}
	slices.Sort(directories)
	return slices.Compact(directories), err
}

// Tablet is a manifest that was read from cold storage.
type Tablet struct {
	*Manifest
	schema *schema.Schema
	place  place.Place
	dir    string
}

// Read reads the manifest in a tablet's directory.
func Read(ctx context.Context, p place.Place, dir string) (*Tablet, error) {
	name := path.Join(dir, Name)
	content, err := place.Read(ctx, p, name)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("%s is missing, so it is unknown which rows of the objects beside it were deleted or replaced", p.URI(name))
	} else if err != nil {
		return nil, err
	}
	m, s, err := parse(content)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", p.URI(name), err)
	}
	return &Tablet{m, s, p, dir}, nil
}

// Location returns where an object of the tablet is.
func (t *Tablet) Location(o store.NamedObject) string { return t.place.URI(path.Join(t.dir, o.Name)) }

// WriteRows writes the live rows of a rowset as a Parquet file with the manifest's columns. The same
// rowset always gives the same bytes. It downloads the objects to the directory temp.
func (t *Tablet) WriteRows(ctx context.Context, stored store.StoredRowSet, temp string, to io.Writer) error {
	mask, err := stored.Mask()
	if err != nil {
		return err
	}
	base := filepath.Join(temp, "rowset")
	if err := t.download(ctx, stored.Parquet, base+rowset.ParquetSuffix); err != nil {
		return err
	}
	if err := t.download(ctx, stored.Keys, base+rowset.KeysSuffix); err != nil {
		return err
	}

	file, err := rowset.Open(vfs.OS(), base)
	if err != nil {
		return err
	}
	defer file.Close()
	scan, err := file.Scan(rowset.ScanOptions{Columns: t.schema.Columns, Mask: mask})
	if err != nil {
		return err
	}
	defer scan.Close()

	out, err := parquetout.NewWriter(to, t.schema.Columns, parquetout.Options{Snappy: true, GroupBytes: groupBytes})
	if err != nil {
		return err
	}
	for {
		b, err := scan.Next()
		if err == io.EOF {
			_, err = out.Finish()
			return err
		} else if err != nil {
			return err
		}
		if err := out.Append(&b.Batch, nil); err != nil {
			return err
		}
	}
}

// download copies an object to a file, and compares it with its hash.
func (t *Tablet) download(ctx context.Context, o store.NamedObject, name string) error {
	if !store.IsColdFile(o.Name) {
		return fmt.Errorf("the manifest refers to %q, which is not the name of an object", o.Name)
	}
	in, err := place.Stream(ctx, t.place, path.Join(t.dir, o.Name), 0)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(name)
	if err != nil {
		return err
	}
	if _, err = io.Copy(out, o.Verified(in)); err != nil {
		err = fmt.Errorf("%s: %w", t.Location(o), err)
	}
	return errors.Join(err, out.Close())
}
