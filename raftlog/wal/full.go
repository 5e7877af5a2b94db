package wal

// Handling of a full disk: the writer waits for free space, and reserves files so that it can free
// others.

import (
	"fmt"
	"slices"
	"syscall"
	"time"

	"nyala/internal/wait"
	"nyala/store/vfs"
)

// A full disk does not fail the log. The writer blocks, and so do its callers. Returning an error
// would be worse: raft panics if it cannot store a term, and a leader that gets an error steps
// down, only to write more in the next election. A retry rewrites and syncs everything from the
// segment's header or the start of the drain, so nothing depends on what a failed write or sync
// left in the file.
//
// A file can be reused only once the header of a later segment is synced, and that segment needs a
// file. So on a full disk, two spare files are reserved, and the log resumes as soon as its groups
// need less of it. The last spare is used only for a segment that frees another, and the second to
// last only to record a CutBelow, which must be written first. A newly opened log may use both:
// without the node's startup writes, no group has a leader that could free anything.
const keptWhenFull = 2

// fullPause is how long the writer waits before it retries on a full disk.
const fullPause = time.Second

// awaitSpace is called when a write failed on a full disk. It waits, and reports whether to retry.
func (w *WAL) awaitSpace(err error) bool {
	w.mu.Lock()
	w.mu.stats.Full = err
	failed := w.mu.err != nil // the deadline has already failed the requests
	w.mu.Unlock()
	if failed {
		return false
	}
	if w.opts.OnSlow != nil {
		w.opts.OnSlow() // other nodes can lead in the meantime
	}
	wait.Signal(w.recycleWanted)
	if !wait.SleepUnless(w.hurry, w.opts.fullPause) {
		return false
	}
	w.writer.starved = true
	return true
}

// Hurry makes current and future writes to a full disk fail the log instead of waiting. A node
// calls it before it shuts down, so that no caller stays blocked.
func (w *WAL) Hurry() { w.hurryOnce.Do(func() { close(w.hurry) }) }

// spareAllowed reports whether the writer may start a segment in a spare file.
func (w *WAL) spareAllowed() bool {
	full := w.checkSpace() != nil
	w.mu.Lock()
	defer w.mu.Unlock()
	keep := 0
	switch {
	case !full || !w.writer.wrote || w.freesFileLocked():
	case len(w.mu.dirty) > 0:
		keep = keptWhenFull - 1
	default:
		keep = keptWhenFull
	}
	return len(w.mu.spares) > keep
}

// freesFileLocked reports whether starting the next segment will free a file.
func (w *WAL) freesFileLocked() bool {
	return len(w.writer.quarantine) > 0 ||
		slices.ContainsFunc(w.mu.segments, func(s *segment) bool { return s.refs == 0 && s.last >= s.first })
}

// checkSpace returns an error if the disk has no space for another file. Filling the disk with a
// partial file would take the space from smaller writes.
func (w *WAL) checkSpace() error {
	space, err := vfs.SpaceOf(w.fs, w.dir)
	if err == nil && space.Free < w.opts.SegmentBytes {
		return fmt.Errorf("wal: create a file in %s: %d bytes free, want %d: %w", w.dir, space.Free, w.opts.SegmentBytes, syscall.ENOSPC)
	}
	return nil
}
