package raftlog

// Bounds the log that a group holds for its followers.

import "nyala/store/vfs"

// A segment is freed only as a whole, so the few entries of a quiet group can hold all that the other
// groups write during a copy. Beyond these limits the entries are truncated. The follower finishes its
// copy, receives a newer manifest, and fetches only the files that were written since.
const (
	heldSegmentsMin = 4 // always allowed, so that a full disk does not turn each lag into a copy
	heldBytesMax    = 4 << 30
	heldFreeShare   = 4 // at most 1/heldFreeShare of the space that is still free
)

// mayHold reports whether the log may keep the entries from index up to the durable index.
func (g *Group) mayHold(index, durable uint64) bool {
	segments, bytes := g.store.wal.Occupied(index, durable)
	if segments <= heldSegmentsMin {
		return true
	}
	limit := int64(heldBytesMax)
	if space, err := vfs.SpaceOf(g.log.o.FS, g.log.o.Dir); err == nil {
		limit = min(limit, space.Free/heldFreeShare)
	}
	return bytes <= limit
}

// dropCostlyPins ends the pins that hold too much of the log, oldest first.
func (g *Group) dropCostlyPins(durable uint64) {
	for {
		oldest, _ := g.snaps.pinned(durable)
		if g.mayHold(oldest, durable) {
			return
		}
		g.log.logger.Warn("log is no longer kept for a slow copy, which will need another round", "group", g.id, "index", oldest)
		g.snaps.unpinUpTo(oldest)
	}
}
