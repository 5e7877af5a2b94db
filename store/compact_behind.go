package store

// Whether compaction keeps up, and what it could give back.

import (
	"fmt"
	"time"
)

// Compaction is behind in a tablet that has more than compactBehind small DiskRowSets, each older
// than behindAfter. At most 21 are left when nothing is due: seven of each size.
const compactBehind, behindAfter = 64, 10 * time.Minute

// smallFiles counts the tablet's DiskRowSets that are merged for their size alone.
func (t *Tablet) smallFiles() (n int) {
	for _, d := range t.diskRowSets() {
		if d.fileBytes() < overlapBytes {
			n++
		}
	}
	return n
}

// behind says why compaction is behind, "" if it is not.
func (t *Tablet) behind(s *state) string {
	small, before := 0, t.manager.options.Now().Add(-behindAfter).UnixMicro()
	for _, d := range s.disks {
		if _, born := d.Births(); born < before && d.fileBytes() < overlapBytes {
			small++
		}
	}
	if small <= compactBehind || !t.manager.options.Merges() {
		return ""
	}
	why := "rows come faster than this node merges files"
	if failed := t.compactFault.Load(); failed != nil {
		why = (*failed).Error()
	} else if !t.hasRoomFor(pickCompaction(s.disks, s.saved.horizon, false)) {
		why = "the disk has no room for new files beside the old ones, or memory none for a merge"
	}
	return fmt.Sprintf("%d small files are older than %d minutes: %s", small, int(behindAfter.Minutes()), why)
}

// setCompactFault notes why the last compaction of the tablet failed; nil: it did not.
func (t *Tablet) setCompactFault(err error) {
	if err == nil {
		t.compactFault.Store(nil)
	} else {
		t.compactFault.Store(&err)
	}
}

// deadBytes is about what the dead rows take of the DiskRowSet's files.
func (d *diskRowSet) deadBytes() int64 {
	return int64(float64(d.fileBytes()) * float64(d.deaths.count.Load()) / float64(max(d.rows, 1)))
}
