package store

// Creates the files of a new tablet from an Image.

import (
	"context"
	"fmt"
	"io"
	"path"

	"golang.org/x/sync/errgroup"

	"nyala/offsets"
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
	f := &manifestFile{fs: fsys, name: path.Join(dir, manifestName)}
	if _, err := fsys.Stat(f.name); err == nil {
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
	if err := f.install(from, from.appendTo(nil)); err != nil {
		return err
	}
	return f.close()
}

// manifest returns the new tablet's first manifest, which is the same on all replicas.
func (o *ImportOptions) manifest(ctx context.Context) (*manifest, error) {
	m, err := o.read(ctx, o.Image.Head)
	if err != nil {
		return nil, err
	}
	rest, err := o.read(ctx, o.Image.RowSets)
	if err != nil {
		return nil, err
	}
	if m.deletionFiles != rest.deletionFiles {
		return nil, fmt.Errorf("store: objects %s and %s are from different manifests: %w", o.Image.Head.Hash, o.Image.RowSets.Hash,
			rowset.ErrCorrupt)
	}

	// The ledger is rebuilt, because its sources may get new names. It has only the given fences.
	ledger := &offsets.Ledger{}
	for s, next := range m.ledger.All() {
		ledger.Advance(offsets.Segment{Source: o.Rename(s), Start: next, Range: offsets.Range{First: next, Next: next}})
		for _, r := range m.ledger.Rejections(s, offsets.Range{Next: next}) {
			ledger.Reject(o.Rename(s), r)
		}
	}
	for _, f := range o.Fences {
		ledger.RaiseFloor(f)
	}

	m.tablet = uint64(o.ID)
	m.rowsets = rest.rowsets
	m.ledger = ledger
	m.wakes = 0

	// Rowsets are named after log indexes, and Commits up to m.committed count as executed.
	m.durable, err = o.Seed(max(m.durable.Index, m.committed))
	return m, err
}

func (o *ImportOptions) read(ctx context.Context, part Object) (*manifest, error) {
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
	return parseManifest(data)
}

// placeCold moves the cold rowsets of m to the new directory, or makes them local. They never keep their
// objects, which the original tablet may delete.
func (o *ImportOptions) placeCold(ctx context.Context, m *manifest) error {
	for i := range m.rowsets {
		r := &m.rowsets[i]
		if !r.isCold() {
			continue
		}
		if o.ColdDirectory == "" {
			o.Copied(r.cold.stub.size)
			r.cold = nil
			continue
		}
		r.cold = &coldCopy{directory: o.ColdDirectory, stub: r.cold.stub}
		for _, f := range r.coldFiles(o.ColdDirectory) {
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
func (o *ImportOptions) copyFiles(ctx context.Context, fsys vfs.FS, dir string, of *manifest) error {
	if err := vfs.MakeDir(fsys, dir); err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(importsAtOnce)
	for name, want := range of.files() {
		g.Go(func() error {
			final := path.Join(dir, name)
			fetch := func(ctx context.Context, _ string, off int64) (io.ReadCloser, error) {
				return o.Open(ctx, want.object(), off)
			}
			_, err := fsys.Stat(final)
			if isMissing(err) {
				if err = download(ctx, fsys, fetch, name, want, final+fetchSuffix); err == nil {
					err = fsys.Rename(final+fetchSuffix, final)
				}
			}
			if err == nil {
				o.Copied(want.size)
			}
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return err
	}
	return fsys.SyncDir(dir)
}
