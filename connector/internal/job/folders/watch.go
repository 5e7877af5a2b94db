package folders

// Looks again at published folders, because other programs can change them.

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// Listing all folders would cost a request for each, so a run lists only a few.
const (
	// An ETL that still runs writes to each folder, usually within an hour or two after Nyala.
	recentFolders = 3
	// The others take turns.
	foldersInTurn = 2
)

// watchFolders lists those folders, and all whose rows retention is about to drop. It marks a folder as
// unfinished if it has lost or gained a file. So each later run inspects that folder, rejects it while it
// has foreign files, and then writes it again.
func (r *round) watchFolders(ctx context.Context) error {
	all := slices.DeleteFunc(slices.SortedFunc(maps.Values(r.index.Folders), compareFolders), r.isSealed)
	turn := int(r.snapshot.Timestamp/r.Export.Every.Microseconds()) * foldersInTurn

	for i, f := range all {
		isRecent := i >= len(all)-recentFolders
		isWatched := isRecent || (turn+i)%len(all) < foldersInTurn || f.Start < r.DueBelow
		if !isWatched || f.Writing || r.handled(f.span) {
			continue
		}

		names, err := r.visibleNames(ctx, f.span)
		if err != nil {
			return err
		}

		isForeign := func(name string) bool { return name != markerName && !r.isOwnFile(name) }
		isIntact := len(names) == f.fileCount()+1 && !slices.ContainsFunc(names, isForeign)
		isRemovedByOwner := len(names) == 0 && !isRecent
		if !isIntact && !isRemovedByOwner {
			f.Writing = true
			f.noteChange(r.snapshot.Timestamp)
			r.mustSave = true
		}
	}
	return nil
}

// visibleNames lists a period's folder, without the files that readers skip.
func (r *round) visibleNames(ctx context.Context, period span) ([]string, error) {
	r.Progress()
	names, err := r.Place.List(ctx, r.calendar.folderOf(period))
	return slices.DeleteFunc(names, isHidden), err
}

// isHidden reports whether readers skip a file, such as one in progress, or Hadoop's checksums.
func isHidden(name string) bool { return strings.HasPrefix(name, ".") }
