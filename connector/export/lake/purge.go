package lake

// Purges, which remove rows from all files and snapshots of an export.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/export/place"
	"nyala/connector/internal/job/icebergcatalog"
	"nyala/connector/read"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// Purge selects rows that the table has deleted, or dropped with their range. The export rewrites
// each tablet that has one, and expires all earlier snapshots.
type Purge struct {
	Columns []schema.Column                     // those that Select needs
	Select  func(b *batch.Batch, rows []uint64) // clears the bits of the rows that stay; nil selects none
	Tablets []uint64                            // rewritten in any case, for earlier versions that do not match
	// DropsDeleted reports whether a tablet must lose all its deleted rows, because any of them may be an
	// earlier version of a selected row. nil means that none must.
	DropsDeleted func(tablet uint64) bool
	// OutOfReach is told of files that may keep selected rows. If it is nil, they are an error.
	OutOfReach func(what string)
}

// dropsDeleted is DropsDeleted for a p that may be nil.
func (p *Purge) dropsDeleted(tablet uint64) bool {
	return p != nil && p.DropsDeleted != nil && p.DropsDeleted(tablet)
}

// rowsOf returns a bitmap of the selected rows. p may be nil.
func (p *Purge) rowsOf(b *batch.Batch) []uint64 {
	rows := batch.SelectAll(nil, b.Rows)
	if p == nil || p.Select == nil {
		clear(rows)
	} else {
		p.Select(rowset.Fill(b, p.Columns), rows)
	}
	return rows
}

var errSelected = errors.New("the files have a selected row")

// findPurged sets a.purged. A tablet with a missing or damaged file counts, too.
func (a *attempt) findPurged(ctx context.Context) error {
	if a.Purge == nil || a.Purge.Select == nil || a.last.Schema < a.snapshot.FirstSchema { // a rebuild replaces all files
		return nil
	}
	for id, generations := range a.last.Tablets {
		exported, err := sum(generations...), errSelected
		losesDeleted := exported.alive() < exported.rows && a.Purge.dropsDeleted(id)
		if !losesDeleted && !slices.Contains(a.Purge.Tablets, id) {
			in := a.readExported(ctx, a.Purge.Columns, generations...)
			err = errors.Join(read.Each(in, func(b *batch.Batch) error {
				if batch.CountBits(a.Purge.rowsOf(b)) > 0 {
					return errSelected
				}
				return nil
			}), in.Close())
		}
		a.purged[id] = errors.Is(err, errSelected) || errors.Is(err, fs.ErrNotExist) || errors.Is(err, rowset.ErrCorrupt)
		if err != nil && !a.purged[id] {
			return fmt.Errorf("tablet %d: %w", id, err)
		}
	}
	return nil
}

// Purge purges the export with the given location.
func (s *Scheduler) Purge(ctx context.Context, location string, purge *Purge) error {
	_, err := s.runNow(ctx, location, s.purging(purge))
	return err
}

// PurgeFormer purges an archive that a table no longer exports to, and changes nothing else in it.
// e has the table's name of that time.
func (s *Scheduler) PurgeFormer(ctx context.Context, table string, e configs.Export, purge *Purge) error {
	_, err := s.withDestination(ctx, &job{Export: e, formerOf: table}, s.purging(purge))
	return err
}

// purging exports an Iceberg table twice: the first manifest still has the bounds of the files that it removes, and a
// failed attempt may have left files of two numbers.
func (s *Scheduler) purging(purge *Purge) step {
	return func(ctx context.Context, j *job, p place.Place) (*api.ExportRun, error) {
		if isParquet, err := hasFolders(ctx, j, p); err != nil {
			return nil, err
		} else if isParquet {
			return s.purgeFolders(ctx, j, p, purge)
		}

		if done, err := s.exportWith(ctx, j, p, purge); err != nil {
			return done, err
		}
		done, err := s.exportWith(ctx, j, p, &Purge{})
		if err != nil {
			return done, err
		}
		return done, purge.reportForeignFiles(ctx, p)
	}
}

// reportForeignFiles reports the data files and manifests that an engine has written, for example with a
// DELETE through a catalog. The export has undone that commit, but the files may have copies of its rows.
func (p *Purge) reportForeignFiles(ctx context.Context, in place.Place) error {
	const depthMax = 8 // an engine's folders for partitions, or for hashes of names
	for _, dir := range []string{dataDir, metadataDir, icebergcatalog.Dir} {
		entries, err := place.Walk(ctx, in, dir, depthMax)
		if err != nil {
			return err
		}
		for _, e := range entries {
			hasValues := slices.Contains([]string{".parquet", ".orc", ".avro"}, path.Ext(e.Name))
			if hasValues && !ownPattern.MatchString(e.Name) {
				return p.cannotReach(fmt.Sprintf("the Parquet and Avro files without -nyala- in their names, which another program has "+
					"written into the export, such as %s", in.URI(dir+e.Name)))
			}
		}
	}
	return nil
}

// cannotReach reports files that may keep selected rows.
func (p *Purge) cannotReach(what string) error {
	if p.OutOfReach == nil {
		return errors.New("the purge cannot reach " + what)
	}
	p.OutOfReach(what)
	return nil
}
