package lake

// The search for files that are lost or damaged at the destination.

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"golang.org/x/sync/errgroup"

	"nyala/connector/export/place"
	"nyala/connector/internal/lakecommit"
	"nyala/connector/read"
	"nyala/store/batch"
)

// listFiles returns the names of all files in the folders of the table.
func (a *attempt) listFiles(ctx context.Context) (map[string]bool, error) {
	found := map[string]bool{}
	for _, dir := range []string{metadataDir, dataDir} {
		names, err := a.Place.List(ctx, dir)
		if err != nil {
			return nil, err
		}
		for _, name := range names {
			found[dir+name] = true
		}
		a.progress()
	}
	return found, nil
}

// findLostFiles has the export's tablets rewritten if they lack a file, while the table still has
// their rows. A lost file of an archived range is an error, and stays one after a release: the
// export then needs another destination.
func (a *attempt) findLostFiles(ctx context.Context) error {
	lostForGood := func(name string) error {
		return fmt.Errorf("%w, so no range is dropped: restore %s; if it is lost, export to another destination",
			errMissing, a.Place.URI(name))
	}

	// A lost page may have had files of any tablet, also of an archived one.
	if len(a.last.lostPages) > 0 {
		if a.last.Archive || a.KeepDropped {
			return lostForGood(a.last.lostPages[0])
		}
		a.repairAll()
	}

	found, err := a.listFiles(ctx)
	if err != nil {
		return err
	}
	for _, f := range sortedValues(a.last.pagedFiles()) {
		for _, l := range f.withDeletes() {
			switch {
			case found[l.Name]:
			case slices.Contains(a.archived, f.Tablet):
				return lostForGood(l.Name)
			case !a.purged[f.Tablet]:
				a.purged[f.Tablet] = true
				a.done.RepairedTablets++
			}
		}
	}
	return nil
}

// repairAll has all tablets written again from the table.
func (a *attempt) repairAll() {
	for _, t := range a.snapshot.Tablets {
		a.purged[t.ID] = true
	}
	a.done.RepairedTablets = len(a.snapshot.Tablets)
}

// findLostManifests has the pages written again that lack a manifest, or have one of another size. Later
// snapshots would otherwise keep listing it.
func (a *attempt) findLostManifests(ctx context.Context) error {
	isLost := make([]bool, len(a.last.pages))
	var checks errgroup.Group
	checks.SetLimit(readsAtOnce)
	for i, p := range a.last.pages {
		checks.Go(func() (err error) {
			isLost[i], err = p.lacksManifest(ctx, a.Place)
			return err
		})
	}
	if err := checks.Wait(); err != nil {
		return err
	}

	for i, p := range a.last.pages {
		a.lostManifests[p.name] = isLost[i]
	}
	return nil
}

func (p *page) lacksManifest(ctx context.Context, in place.Place) (bool, error) {
	for name, listed := range p.Manifests {
		r, size, err := in.Open(ctx, name)
		if errors.Is(err, fs.ErrNotExist) {
			return true, nil
		} else if err != nil {
			return false, err
		}
		if err := r.Close(); err != nil || size != listed.Size() {
			return true, err
		}
	}
	return false, nil
}

// findDamagedRanges reads all rows of the ranges that this export releases, and has a tablet rewritten if
// that fails. It is the last time that the table can replace a damaged file.
func (a *attempt) findDamagedRanges(ctx context.Context) error {
	for _, t := range a.snapshot.Tablets {
		isReleased := t.Low < a.Known.Below // by an earlier export, which has read it
		isRewritten := a.purged[t.ID] || a.rewritesAll()
		if a.stageOf(t) != stageDue || isReleased || isRewritten {
			continue
		}

		if err := a.readAll(ctx, a.last.Tablets[t.ID]); isRepairable(err) {
			a.purged[t.ID] = true
			a.done.RepairedTablets++
		} else if err != nil {
			return fmt.Errorf("tablet %d: %w", t.ID, err)
		}
	}
	return nil
}

// readAll reads the data files and delete files of some generations, which verifies their checksums and
// their numbers of rows.
func (a *attempt) readAll(ctx context.Context, generations []generation) error {
	for _, g := range generations {
		s := newSearch(g)
		if err := a.readDeletes(ctx, s); err != nil {
			return err
		}
		in := a.liveRows(ctx, nil, s)
		if err := errors.Join(read.Each(in, func(*batch.Batch) error { return nil }), in.Close()); err != nil {
			return err
		}
	}
	return nil
}

// checkIntact fails unless the destination has the commit, and all files of its snapshot. The destination
// may have been exchanged during the export, or another program may have removed a file.
func (a *attempt) checkIntact(ctx context.Context) error {
	found, err := a.listFiles(ctx)
	if err != nil {
		return err
	}
	if found[lakecommit.Name(a.next.Number+1)] { // its writer removes the files that it does not need
		return errConcurrentExport
	}

	commit := a.pending[len(a.pending)-1]
	needed := []string{claimName, lakecommit.Name(commit.number), a.listName(), metadataDir + a.prefix + stateSuffix}
	for _, name := range slices.AppendSeq(needed, maps.Keys(a.next.used())) {
		if !found[name] {
			return fmt.Errorf("the destination has changed during the export: %s is missing", a.Place.URI(name))
		}
	}

	stored, err := place.Read(ctx, a.Place, lakecommit.Name(commit.number))
	if err == nil && !bytes.Equal(stored, commit.metadata) {
		return fmt.Errorf("the destination has changed during the export: %s was replaced", a.Place.URI(lakecommit.Name(commit.number)))
	}
	return err
}
