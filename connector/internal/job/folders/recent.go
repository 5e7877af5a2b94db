package folders

// Looks again at the folders that were published last.

import (
	"context"
	"maps"
	"slices"
	"strings"
)

// recentFolders is how many of them each run lists. An ETL that still runs writes to each folder in turn,
// usually within an hour or two after Nyala. Listing all would cost a request for each.
const recentFolders = 3

// watchRecentFolders marks those that another program has changed as unfinished. So each later run
// inspects them, rejects them until the foreign files are gone, and then writes them again.
func (r *round) watchRecentFolders(ctx context.Context) error {
	all := slices.SortedFunc(maps.Values(r.index.Folders), compareFolders)
	for _, f := range all[max(0, len(all)-recentFolders):] {
		if f.Writing || r.isSealed(f) || r.handled(f.span) {
			continue
		}

		names, err := r.Place.List(ctx, r.calendar.folderOf(f.span))
		if err != nil {
			return err
		}
		names = slices.DeleteFunc(names, isHidden)
		isForeign := func(name string) bool { return name != markerName && !r.isOwnFile(name) }

		if len(names) != f.fileCount()+1 || slices.ContainsFunc(names, isForeign) {
			f.Writing = true
			f.noteChange(r.snapshot.Timestamp)
			r.mustSave = true
		}
	}
	return nil
}

// isHidden reports whether readers skip a file, such as one in progress, or Hadoop's checksums.
func isHidden(name string) bool { return strings.HasPrefix(name, ".") }
