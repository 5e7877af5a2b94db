package folders

// What a run reports.

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"nyala/connector/api"
)

// Result describes an export after a run.
type Result struct {
	api.ExportRun
	// NextDue is the time through which the table must be complete for the next folder.
	NextDue int64
}

// rejection returns the reason for the oldest rejected folder, or nil.
func (r *run) rejection() error {
	if len(r.rejected) == 0 {
		return nil
	}

	oldest := r.rejected[slices.Min(slices.Collect(maps.Keys(r.rejected)))]
	if len(r.rejected) == 1 {
		return oldest
	}
	return fmt.Errorf("at least %d folders are not written; in the first, %w", len(r.rejected), oldest)
}

// result describes the folders as the round has left them.
func (r *round) result() *Result {
	summary := &api.ExportFolders{}
	out := &Result{ExportRun: api.ExportRun{
		Timestamp: r.snapshot.Timestamp, WrittenRows: r.writtenRows, WrittenBytes: r.writtenBytes, Folders: summary,
	}}

	var newest *folder
	for _, f := range r.index.Folders {
		if !f.isPublished() {
			continue
		}
		out.Rows += f.Rows
		out.Files += int64(f.fileCount())
		out.Bytes += f.Bytes
		if newest == nil || f.Start > newest.Start {
			newest = f
		}

		summary.Published++
		summary.LackingChanges += f.Lacks
		if f.Changed != 0 && r.index.hasPeriods() && !r.isSealed(f) && !r.Export.IgnoreChanges {
			summary.AwaitingRewrite++
		}
	}
	if newest != nil {
		summary.Newest = r.calendar.folderOf(newest.span)
		out.Metadata = r.Place.URI(path.Join(summary.Newest, markerName))
	}

	if r.index.hasPeriods() {
		r.describePeriods(out)
	} else {
		r.describeCopies(out)
	}
	return out
}
