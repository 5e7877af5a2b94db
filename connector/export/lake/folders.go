package lake

// The Scheduler's steps for an export with format: parquet, whose files package folders writes.

import (
	"context"
	"fmt"
	"math"
	"path"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export"
	"nyala/connector/export/place"
	"nyala/connector/internal/job/folders"
)

// areFoldersDue reports whether the schedule calls for a run. A folder does not wait for the interval,
// because the jobs that read it would wait too.
func (s *Scheduler) areFoldersDue(j *job, last *api.ExportRun) bool {
	if last.Timestamp < s.Now().Truncate(j.Every).UnixMicro() {
		return true
	}
	return s.CompleteThrough != nil && s.CompleteThrough(j.Table) >= j.nextDue.Load()
}

// exportFolders writes the folders that are due. With eager, changes do not wait.
func (s *Scheduler) exportFolders(ctx context.Context, j *job, p place.Place, eager bool) (*api.ExportRun, error) {
	return s.withFolders(ctx, j, p, func(ctx context.Context, o folders.Options) (*folders.Result, error) {
		o.Eager = eager
		return folders.Export(ctx, o)
	})
}

// purgeFolders purges the folders of a current or a former export.
func (s *Scheduler) purgeFolders(ctx context.Context, j *job, p place.Place, purge *Purge) (*api.ExportRun, error) {
	selected := &folders.Selection{Columns: purge.Columns, Rows: purge.rowsOf, ByValue: purge.DropsDeleted != nil}
	return s.withFolders(ctx, j, p, func(ctx context.Context, o folders.Options) (done *folders.Result, err error) {
		var outOfReach []string
		if j.formerOf != "" {
			o.Export.Table = j.formerOf
			outOfReach, err = folders.PurgeFormer(ctx, o, selected)
		} else {
			done, outOfReach, err = folders.Purge(ctx, o, selected)
		}

		for _, what := range outOfReach {
			if err := purge.cannotReach(what); err != nil {
				return done, err
			}
		}
		return done, err
	})
}

// withFolders connects a call of package folders to the catalog, and stops it if it stalls.
func (s *Scheduler) withFolders(ctx context.Context, j *job, p place.Place,
	call func(context.Context, folders.Options) (*folders.Result, error)) (*api.ExportRun, error) {
	began := time.Now()
	o, err := s.folderOptions(ctx, j, p)
	if err != nil {
		return nil, err
	}

	var done *folders.Result
	err = whileAdvancing(ctx, func(ctx context.Context, advance func()) (err error) {
		o.Progress = advance
		done, err = call(ctx, o)
		return err
	})
	if done == nil {
		return nil, err
	}

	j.nextDue.Store(done.NextDue)
	if done.WrittenBytes > 0 {
		s.Logger.Info("export done", "table", j.Table, "metadata", done.Metadata, "rows", done.Rows,
			"written_rows", done.WrittenRows, "written_bytes", done.WrittenBytes, "took", time.Since(began))
	}
	return &done.ExportRun, err
}

func (s *Scheduler) folderOptions(ctx context.Context, j *job, p place.Place) (folders.Options, error) {
	table := j.table()
	known, err := s.known(ctx, table, j.Location())
	if err != nil {
		return folders.Options{}, err
	}
	o := folders.Options{Source: s.Source, Export: j.Export, Place: p, DueBelow: math.MinInt64, CreateTemp: s.CreateTemp}

	// Folders that outlive the table's ranges are an archive, for which retention waits.
	isArchive := false
	if s.Retention != nil && j.By != "" {
		o.DueBelow, isArchive = s.Retention(table)
	}
	if s.Added != nil {
		o.Added = s.Added(j.Location())
	}

	o.Probe = func(ctx context.Context) error {
		for _, dir := range []string{"", table} {
			if _, err := place.Read(ctx, p, path.Join(dir, claimName)); err == nil {
				return mixedFormats(p.URI(dir), "an Iceberg export")
			}
		}

		to, options, err := s.destinationOf(j)
		if err != nil {
			return err
		}
		_, err = place.Probe(ctx, to, options, place.Guarantees{Exclusive: true, Fenced: true})
		return err
	}

	// A volume that is not mounted looks like a new destination. Starting over there would leave the real
	// folders out of the next purge, so that needs the operator's release, as for an archive.
	known.Archive = known.UUID != ""
	o.Check = func(id string, at int64) error { return checkCopy(table, known, id, at) }
	o.Note = func(ctx context.Context, of *export.Snapshot, state folders.State) error {
		if s.Note == nil {
			return nil
		}

		// A range that has become due during the run waits for the next one, which lists its folders.
		return s.Note(ctx, of, catalog.NoteExport{Table: known.Table, Location: j.Location(), Node: j.Node, UUID: state.ID,
			At: catalog.Micros(state.At), Archive: isArchive, Below: min(state.FinalBelow, o.DueBelow)})
	}
	return o, nil
}

// checkOutsideFolders rejects a new Iceberg export in the destination of former Parquet folders. A node
// may lack the right to list the directory above the table, so an error is not a reason to reject it.
func (s *Scheduler) checkOutsideFolders(ctx context.Context, j *job) error {
	location, o, err := s.destinationOf(j)
	if err != nil {
		return err
	}

	for _, to := range []string{location, location[:max(0, strings.LastIndex(location, "/"))]} {
		p, err := place.Open(to, o)
		if err != nil {
			continue
		}
		found, _ := folders.Exists(ctx, p)
		p.Close()
		if found {
			return mixedFormats(to, "an export with format: parquet")
		}
	}
	return nil
}

func mixedFormats(location, what string) error {
	return fmt.Errorf("%s has the files of %s, and readers would find the rows of both: export to another destination", location, what)
}

// hasFolders reports whether an export has format: parquet. Only its destination tells that of a former one.
func hasFolders(ctx context.Context, j *job, p place.Place) (bool, error) {
	if j.formerOf != "" {
		return folders.Exists(ctx, p)
	}
	return j.Format == configs.FormatParquet, nil
}
