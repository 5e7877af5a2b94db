package store

// Creates the files of a new tablet from an Image.

import (
	"context"
	"fmt"
	"io"
	"path"

	"golang.org/x/sync/errgroup"

	"nyala/offsets"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// importsAtOnce is the number of files that one Import copies concurrently.
const importsAtOnce = 3

// ImportOptions describe a new tablet, and where its rows come from.
type ImportOptions struct {
	ID     ID
	Image  Image // Files is not needed
	Open   func(ctx context.Context, o Object, off int64) (io.ReadCloser, error)
	Seed   func(index uint64) (Durable, error) // starts the tablet's log after an index
	Rename func(offsets.Source) offsets.Source // for the ledger
	Fences []offsets.SettingsFloor             // replace those of the ledger
	Copied func(bytes int64)                   // called for each complete file

	// ColdDirectory is where the image's cold rowsets get their objects. If it is "", they become local.
	ColdDirectory string
	// PutCold creates such an object. It must be set on one replica, and may be nil on the others.
	PutCold func(context.Context, ColdFile) error
}

// Import writes a tablet that is not open. It writes the manifest last, and never replaces one, so a
// repeated call resumes, and cannot undo what the tablet has applied since.
func (m *Manager) Import(ctx context.Context, o ImportOptions) error {
	dir := m.dirOf(o.ID)
	fsys := m.options.FS
	if _, err := fsys.Stat(path.Join(dir, manifest.FileName)); err == nil {
		o.Copied(o.Image.Bytes)
		return fsys.SyncDir(dir)
	} else if !isMissing(err) {
		return err
	}
	m.stopSweeps(o.ID)
	from, err := o.manifest(ctx)
	if err != nil {
		return err
	}
	if err := o.placeCold(ctx, from); err != nil {
		return err
	}
	if err := o.copyFiles(ctx, fsys, dir, from); err != nil {
		return err
	}
	return manifest.Install(fsys, dir, from, from.AppendTo(nil))
}

// manifest returns the new tablet's first manifest, which is the same on all replicas.
func (o *ImportOptions) manifest(ctx context.Context) (*manifest.Manifest, error) {
	m, err := o.read(ctx, o.Image.Head)
	if err != nil {
		return nil, err
	}
	rest, err := o.read(ctx, o.Image.RowSets)
	if err != nil {
		return nil, err
	}
	if m.DeletionFiles != rest.DeletionFiles {
		return nil, fmt.Errorf("store: objects %s and %s are from different manifests: %w", o.Image.Head.Hash, o.Image.RowSets.Hash,
			rowset.ErrCorrupt)
	}

	// The ledger is rebuilt, because its sources may get new names. It has only the given fences.
	ledger := &offsets.Ledger{}
	for s, next := range m.Ledger.All() {
		ledger.Advance(offsets.Segment{Source: o.Rename(s), Start: next, Range: offsets.Range{First: next, Next: next}})
		for _, r := range m.Ledger.Rejections(s, offsets.Range{Next: next}) {
			ledger.Reject(o.Rename(s), r)
		}
	}
	for _, f := range o.Fences {
		ledger.RaiseFloor(f)
	}

	m.Tablet = uint64(o.ID)
	m.RowSets = rest.RowSets
	m.Ledger = ledger
	m.Wakes = 0

	// Rowsets are named after log indexes, and Commits up to m.committed count as executed.
	durable, err := o.Seed(max(m.Durable.Index, m.Committed))
	m.Durable = manifest.Durable(durable)
	return m, err
}

func (o *ImportOptions) read(ctx context.Context, part Object) (*manifest.Manifest, error) {
	in, err := o.Open(ctx, part, 0)
	if err != nil {
		return nil, err
	}
	defer in.Close()
	data, err := io.ReadAll(io.LimitReader(in, part.Size+1))
	if err != nil {
		return nil, err
	}
	if objectOf(data) != part {
		return nil, fmt.Errorf("store: object %s has another hash: %w", part.Hash, rowset.ErrCorrupt)
	}
	return manifest.Parse(data)
}

// placeCold moves the cold rowsets of m to the new directory, or makes them local. They never keep their
// objects, which the original tablet may delete.
func (o *ImportOptions) placeCold(ctx context.Context, m *manifest.Manifest) error {
	for i := range m.RowSets {
		r := &m.RowSets[i]
		if !r.IsCold() {
			continue
		}
		if o.ColdDirectory == "" {
			o.Copied(r.Cold.Stub.Size)
			r.Cold = nil
			continue
		}
		r.Cold = &manifest.ColdCopy{Directory: o.ColdDirectory, Stub: r.Cold.Stub}
		for _, f := range coldFilesOf(r.Added, o.ColdDirectory) {
			if o.PutCold != nil {
				if err := o.PutCold(ctx, f); err != nil {
					return err
				}
			}
			o.Copied(f.Size)
		}
	}
	return nil
}

// copyFiles durably copies the files that dir lacks. A file gets its name once it is verified and
// synced.
func (o *ImportOptions) copyFiles(ctx context.Context, fsys vfs.FS, dir string, of *manifest.Manifest) error {
	if err := vfs.MakeDir(fsys, dir); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(importsAtOnce)
	for name, want := range of.Files() {
		g.Go(func() error {
			final := path.Join(dir, name)
			fetch := func(ctx context.Context, _ string, off int64) (io.ReadCloser, error) {
				return o.Open(ctx, objectOfFile(want), off)
			}
			_, err := fsys.Stat(final)
			if isMissing(err) {
				if err = download(ctx, fsys, fetch, name, want, final+disk.FetchSuffix); err == nil {
					err = fsys.Rename(final+disk.FetchSuffix, final)
				}
			}
			if err == nil {
				o.Copied(want.Size)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
