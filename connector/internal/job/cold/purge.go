package cold

// A purge's part in cold storage.

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/wait"
)

// purgeLimit is how long a purge waits for the replicas to agree on the garbage.
const purgeLimit = 30 * time.Second

// Purge deletes a table's replaced and dropped objects without a grace, and those of the dropped tables that
// were copies of it. It describes what may still have purged rows. The nodes must have cleaned their disks,
// which also ends the uploads of replaced files.
func (s *Service) Purge(ctx context.Context, table *catalog.Table) (remaining []string) {
	view, err := s.latest(ctx)
	if err != nil {
		view = s.Catalog.Snapshot() // the sweep fails too, and says why
	}
	for _, known := range view.ColdStores {
		directories := directoriesOf(view, known, table)
		if len(directories) == 0 {
			continue
		}
		doubts, err := s.purgeDirectories(ctx, known.To, directories)
		for began := time.Now(); len(doubts) > 0 && err == nil && time.Since(began) < purgeLimit && wait.Sleep(ctx, time.Second); {
			doubts, err = s.purgeDirectories(ctx, known.To, directories)
		}
		if err != nil {
			doubts = []string{fmt.Sprintf("the replaced objects in %s, because %v", known.To, err)}
		}
		for _, doubt := range doubts {
			remaining = append(remaining, doubt+": repeat the command afterwards")
		}
	}
	return remaining
}

// directoriesOf lists the directories at a destination that may have garbage with rows of a table.
func directoriesOf(view *catalog.Snapshot, known *catalog.ColdStore, table *catalog.Table) (directories []string) {
	if now, ok := view.TableByID(table.ID); ok && now.ColdDirectory.To == known.To {
		directories = append(directories, now.ColdDirectory.Name)
	}
	for _, copied := range view.Copies(table) { // the purge has removed their remnants
		if copied.ColdDirectory.To == known.To {
			directories = append(directories, copied.ColdDirectory.Name)
		}
	}
	for _, t := range known.Tombstones {
		if t.Table == table.Name || t.Lineage == table.LineageIn(view.Cluster) {
			directories = append(directories, t.Directory)
		}
	}
	slices.Sort(directories)
	return slices.Compact(directories)
}

func (s *Service) purgeDirectories(ctx context.Context, to string, directories []string) (doubts []string, _ error) {
	if _, err := s.checkOwner(ctx, to); err != nil { // it fails sooner than a listing
		return nil, err
	}
	w := s.newSweep(to, true)
	for _, directory := range directories {
		if err := w.list(ctx, directory); err != nil {
			return nil, err
		}
	}
	if err := w.classify(ctx, false); err != nil {
		return nil, err
	}
	err := w.deleteGarbage(ctx)
	if u := w.unknown; u.Count > 0 && len(w.doubts) == 0 {
		//nyala:noremedy it is about objects that belong to no table
		err = cmp.Or(err, fmt.Errorf("nothing explains %d objects, such as %s: delete them by hand", u.Count, u.Example))
	}
	return w.doubts, err
}
