package wal

// The writer's switch to a new segment, which also frees the segments that no group needs.

import (
	"cmp"
	"slices"
	"time"
)

// begin starts a new segment in a spare file, or in a new file if none is ready. The header is
// written with the first drain.
func (w *WAL) begin() error {
	s, created, err := w.takeSlot()
	if err != nil {
		return err
	}
	w.writer.number++
	id := identity{number: w.writer.number, salt: w.opts.Salt()}
	seg := &segment{identity: id, seed: id.seed(), slot: s, first: w.writer.sequence + 1, last: w.writer.sequence}
	h := segmentHeader{identity: id, first: seg.first, durable: w.writer.drain.durable, created: time.Now().UnixMicro()}

	w.mu.Lock()
	defer w.mu.Unlock()
	var live []*segment
	w.dropTombstonesLocked()
	for _, old := range w.mu.segments {
		if old.refs == 0 {
			w.writer.quarantine = append(w.writer.quarantine, old.slot)
			continue
		}
		live = append(live, old)
		h.live = append(h.live, liveSegment{number: old.number, end: old.end, last: old.last})
	}
	w.moveStatesLocked()
	seg.end = h.size()
	w.mu.segments = append(live, seg)
	w.noteUsageLocked()
	w.writer.segment = seg
	w.writer.switchNow = false
	w.writer.header = h.encode()
	w.writer.created = created
	return nil
}

// moveStatesLocked rewrites the states in segments that have no other live records, so that those
// segments can be freed.
func (w *WAL) moveStatesLocked() {
	var move []*GroupLog
	for _, g := range w.mu.groups {
		if g.state != nil && g.state.refs == g.state.states {
			move = append(move, g)
		}
	}
	slices.SortFunc(move, func(a, b *GroupLog) int { return cmp.Compare(a.id, b.id) })
	for _, g := range move {
		w.markLocked(g)
	}
	w.takeDirtyLocked()
}

// dropTombstonesLocked discards the tombstones of dropped groups that no older segment can
// resurrect.
func (w *WAL) dropTombstonesLocked() {
	oldest := w.writer.number
	for _, s := range w.mu.segments {
		if s.refs > 0 {
			oldest = min(oldest, s.number)
		}
	}
	for _, g := range w.mu.groups {
		if g.dropped && g.planned.dropped && g.dropSegment <= oldest {
			g.moveStateLocked(nil)
			g.dropped = false
			g.planned = groupState{}
		}
	}
}

// takeSlot returns a file for a new segment, and whether it was created just now.
func (w *WAL) takeSlot() (*slot, bool, error) {
	if s := w.takeSpare(); s != nil {
		return s, false, nil
	}
	s, err := w.createSlot()
	return s, true, err
}
