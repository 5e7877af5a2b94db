package wal

// Opens a log: verifies it, replays it, and syncs what was read.

import (
	"fmt"
	"time"

	"nyala/store/vfs"
)

// recover reads and verifies the log in w.dir, and initializes w. It needs no lock, because w is
// not shared yet.
func (w *WAL) recover() error {
	if err := vfs.MakeDir(w.fs, w.dir); err != nil {
		return fmt.Errorf("wal: create %s: %w", w.dir, err)
	}
	images, err := openImages(w.fs, w.dir, w.fs.OpenFile)
	if err != nil {
		return err
	}
	if err := w.load(images); err != nil {
		closeImages(images)
		w.mu.segments = nil
		w.mu.spares = nil
		w.mu.freed = nil
		w.writer.quarantine = nil
		return err
	}
	return nil
}

func (w *WAL) load(images []*image) error {
	for _, img := range images {
		n, _ := slotNumber(img.name)
		w.mu.nextSlot = max(w.mu.nextSlot, n)
	}
	c, e, r, err := w.readIndexed(images)
	if err != nil {
		return err
	}
	if c.newest != nil {
		r.segmentOf(c.live[len(c.live)-1]) // it may have no drain yet
	}
	w.adopt(r)
	w.writer.number = c.maxNumber()
	w.writer.sequence = e.last
	w.mu.durable = e.last
	w.writer.switchNow = e.leftover || c.detached
	w.writer.proved = r.proved
	if err := w.syncRecovered(c, e); err != nil {
		return err
	}
	w.assignFiles(c)
	return nil
}

// adopt fills w with the result of a replay.
func (w *WAL) adopt(r *replay) {
	w.mu.segments = r.segments
	w.mu.unindexed += r.cost
	for id, from := range r.groups {
		g := w.groupLocked(id)
		g.first = from.first
		g.next = from.next
		g.values = from.values
		g.dropped = from.dropped
		g.dropSegment = from.dropSegment
		g.moveStateLocked(from.stateSegment)
		g.stateAt = from.stateAt
		if g.state != nil {
			w.mu.unindexed -= readCost(int64(g.stateAt.size))
		}
		if len(from.runs) > 0 {
			g.base, g.entries = from.runs[0].base, from.runs[0].entries
		}
		for i := range g.entries {
			g.entries[i].segment.refs++
			w.mu.unindexed -= readCost(int64(g.entries[i].size))
		}
		g.planned = from.groupState
	}
}

// syncRecovered syncs what was read, because after a process crash it may be only in the page
// cache. It first rewrites the last drain and the newest header unchanged: if the old process's
// sync failed, the page cache considers them clean although they are not on disk. Overwriting bytes
// with themselves is safe, even in a power failure.
func (w *WAL) syncRecovered(c *chain, e *ending) error {
	if c.newest != nil {
		if err := rewrite(c.newest.slot, 0, c.newest.header.size()); err != nil {
			return err
		}
	}
	if e.scan != nil && e.scan.begin > 0 {
		if err := rewrite(e.scan.img.slot, e.scan.begin, e.scan.at-e.scan.begin); err != nil {
			return err
		}
	}
	for _, s := range w.mu.segments {
		if err := s.slot.file.Sync(); err != nil {
			return fmt.Errorf("wal: sync %s: %w", s.slot.name, err)
		}
	}
	if err := w.fs.SyncDir(w.dir); err != nil {
		return fmt.Errorf("wal: sync %s: %w", w.dir, err)
	}
	return nil
}

func rewrite(s *slot, off, n int64) error {
	b := make([]byte, n)
	k, err := readFull(s.file, b, off)
	if err == nil {
		_, err = s.file.WriteAt(b[:k], off)
	}
	if err != nil {
		return fmt.Errorf("wal: rewrite %s at %d: %w", s.name, off, err)
	}
	return nil
}

// assignFiles classifies each file as a live segment, the current segment, or a spare. If the chain
// ends early, the newest header on disk still lists files that are no longer live. They are
// quarantined until the next header.
func (w *WAL) assignFiles(c *chain) {
	if n := len(w.mu.segments); n > 0 {
		w.writer.segment = w.mu.segments[n-1]
	}
	w.mu.usage = usage{since: time.Now(), most: len(c.images)} // the previous run needed them all, or they would not exist
	inUse := map[*slot]bool{}
	for _, s := range w.mu.segments {
		inUse[s.slot] = true
	}
	for _, img := range c.images {
		switch {
		case inUse[img.slot]:
		case c.detached:
			w.writer.quarantine = append(w.writer.quarantine, img.slot)
		case img.size == w.opts.SegmentBytes && len(w.mu.spares) < w.sparesMaxLocked():
			w.mu.spares = append(w.mu.spares, img.slot)
		default:
			w.mu.freed = append(w.mu.freed, img.slot)
		}
	}
}
