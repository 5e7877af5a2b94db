package live

// The listings of sleeping tablets on this node's disk, so that a restart does not open them again.

import (
	"context"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/connector/iceberg"
	"nyala/internal/wait"
	"nyala/store/vfs"
)

// sweepEvery is how long the listings of dropped tables, ranges and columns may stay on disk.
const sweepEvery = time.Minute

// SaveIn makes the server save listings in a directory of its own. It must be called before the first
// request. Those of another release are not used, because it may generate other files.
func (s *Server) SaveIn(fsys vfs.FS, dir, release string) {
	s.saved.fs, s.saved.dir, s.saved.release = fsys, dir, release
}

// listPage returns the listings of a page's tablets. It lists only those that are not saved.
func (s *Server) listPage(ctx context.Context, of *present, p page, q listingRequest) ([]*listing, error) {
	view, file, cleared := of.View, fileOf(of.Table, q.Version, p.number), s.saved.cleared.Load()
	known := s.saved.read(view, file)
	out, complete := make([]*listing, len(p.tablets)), true
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(listedAtOnce)
	for i, t := range p.tablets {
		if saved := known[t.Tablet]; saved.Of == t {
			out[i] = &saved.Listing
			continue
		}
		q := q
		q.Tablet, q.Closed, complete = t.Tablet, t.Closed, false
		g.Go(func() (err error) { out[i], err = s.listAnywhere(ctx, q); return err })
	}
	if err := g.Wait(); err != nil || complete {
		return out, err
	}
	for i, t := range p.tablets {
		known[t.Tablet] = savedListing{t, *out[i]}
	}
	if err := s.saved.write(view, file, known, cleared); err != nil {
		s.reader.Logger.Warn("listings for engines not saved, so their tablets will be opened again", "error", err)
	}
	return out, nil
}

// discardListing deletes the saved listings that name a file which no replica has. Without it, a
// listing that is wrong for any reason would fail all queries until its tablet wakes.
func (s *Server) discardListing(n name) error {
	view := s.reader.Node.Catalog()
	table, exists := view.TableByID(n.table)
	t, ok := view.Tablet(n.tablet)
	if !exists || !ok || t.Table != n.table || t.Asleep == nil || table.Schema.Range == nil {
		return nil
	}
	uri, file := n.uri(bucketOf(view.Cluster)), fileOf(table, n.version, pageOf(table, t.Low))
	l := s.saved.read(view, file)[t.ID].Listing
	if !slices.ContainsFunc(slices.Concat(l.RowSets, l.Runs, l.Deletes), func(f iceberg.File) bool { return f.Path == uri }) {
		return nil
	}
	defer s.Forget()
	return s.saved.remove(func(f pageFile) bool { return f == file })
}

// Purge is Forget, and also deletes the saved listings, whose bounds are values of rows.
func (s *Server) Purge() error {
	defer s.Forget()
	return s.saved.clear()
}

// Run deletes the saved listings of dropped tables and ranges, and of earlier columns, until ctx is
// done.
func (s *Server) Run(ctx context.Context) {
	for wait.Sleep(ctx, sweepEvery) {
		view := s.reader.Node.Catalog()
		err := s.saved.remove(func(f pageFile) bool {
			t, ok := view.TableByID(f.table)
			if !ok {
				return f.table < view.NextTable
			}
			return t.Schema.Range == nil || f != fileOf(t, t.Schema.Version, f.from>>pageBits)
		})
		if err != nil {
			s.reader.Logger.Warn("old listings for engines not deleted yet", "error", err)
		}
	}
}
