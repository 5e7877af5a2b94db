package folders

// Looks again at the published folders in which damage is most likely, or would be final.

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// recentFolders is how many of the newest folders each run lists. An ETL that still runs writes to each
// folder in turn, usually within an hour or two after Nyala. Listing all would cost a request for each.
const recentFolders = 3

// watchFolders lists the newest folders, and those whose rows retention is about to drop. It marks a
// folder as unfinished if it has lost or gained a file. So each later run inspects that folder, rejects
// it while it has foreign files, and then writes it again.
func (r *round) watchFolders(ctx context.Context) error {
	all := slices.SortedFunc(maps.Values(r.index.Folders), compareFolders)
	for i, f := range all {
		isRecent := i >= len(all)-recentFolders
		if (!isRecent && f.Start >= r.DueBelow) || f.Writing || r.isSealed(f) || r.handled(f.span) {
			continue
		}

		r.Progress()
		names, err := r.Place.List(ctx, r.calendar.folderOf(f.span))
		if err != nil {
			return err
		}
		names = slices.DeleteFunc(names, isHidden)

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

// isHidden reports whether readers skip a file, such as one in progress, or Hadoop's checksums.
func isHidden(name string) bool { return strings.HasPrefix(name, ".") }
