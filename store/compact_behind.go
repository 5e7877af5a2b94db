package store

// Reports whether compaction keeps up, and how much space it could reclaim.

import (
	"fmt"
	"time"
)

// Compaction is behind if a tablet has more than compactBehind small DiskRowSets older than
// behindAfter. When nothing is due, at most 21 remain: seven per level.
const compactBehind, behindAfter = 64, 10 * time.Minute

// smallFiles counts the DiskRowSets that qualify for compaction by size alone.
func (t *Tablet) smallFiles() (n int) {
	for _, d := range t.diskRowSets() {
		if d.fileBytes() < overlapBytes {
			n++
		}
	}
	return n
}

// behind returns the reason why compaction is behind, or "" if it is not.
func (t *Tablet) behind(s *state) string {
	small, before := 0, t.manager.options.Now().Add(-behindAfter).UnixMicro()
	for _, d := range s.disks {
		if _, inserted := d.Births(); inserted < before && d.fileBytes() < overlapBytes {
			small++
		}
	}
	if small <= compactBehind || !t.manager.options.Merges() {
		return ""
	}
	why := "rows arrive faster than this node can compact them"
	if failed := t.compactFault.Load(); failed != nil {
		why = (*failed).Error()
	} else if !t.hasCapacityFor(pickCompaction(s.disks, s.saved.horizon, false)) {
		why = "not enough disk space for new files next to the old ones, or not enough memory to compact"
	}
	return fmt.Sprintf("%d small files are older than %d minutes: %s", small, int(behindAfter.Minutes()), why)
}

// setCompactFault records the error of the tablet's last compaction, or nil if it succeeded.
func (t *Tablet) setCompactFault(err error) {
	if err == nil {
		t.compactFault.Store(nil)
	} else {
		t.compactFault.Store(&err)
	}
}

// deadBytes estimates the file space that the DiskRowSet's dead rows occupy.
func (d *diskRowSet) deadBytes() int64 {
	return int64(float64(d.fileBytes()) * float64(d.deletions.count.Load()) / float64(max(d.rows, 1)))
}
