package wal

// Retiring files, so that nothing that was written before a given moment stays on disk.

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"slices"

	"nyala/internal/wait"
)

// Retire marks all existing files for removal instead of recycling. That includes the spares and
// the current segment, because a recycled file keeps its old bytes until they are overwritten. It
// writes the state of the given group, to start a new segment. The mark is not durable.
func (w *WAL) Retire(group uint64) error {
	if err := w.checkSpace(); err != nil { // the spares are the reserve for a full disk
		return err
	}
	w.mu.Lock()
	w.mu.retired = w.mu.nextSlot
	w.mu.freed, w.mu.spares = append(w.mu.freed, w.mu.spares...), nil
	w.mu.Unlock()
	wait.Signal(w.recycleWanted)
	return w.do(&request{group: w.Group(group), kind: retireRequest})
}

// RetireBytes returns the free space that Retire needs.
func (w *WAL) RetireBytes() int64 { return w.opts.SegmentBytes }

// RetiredEntries returns, by group, the index of the last entry that is in a retired file.
func (w *WAL) RetiredEntries() map[uint64]uint64 {
	w.mu.Lock()
	defer w.mu.Unlock()
	newest := uint64(0)
	last := map[uint64]uint64{}
	for _, s := range w.mu.segments {
		if w.isRetiredLocked(s.slot.name) {
			newest = s.number
		}
	}
	for id, g := range w.mu.groups {
		for i := g.first; i < g.next && g.entries[i-g.base].segment.number <= newest; i++ {
			last[id] = i
		}
	}
	return last
}

// RemoveRetired takes the next step to free the retired files, by writing the state of the given
// group. It returns nil once the directory has none.
func (w *WAL) RemoveRetired(group uint64) error {
	if err := w.do(&request{group: w.Group(group), kind: retireRequest}); err != nil {
		return err
	}
	wait.Signal(w.recycleWanted)
	w.mu.Lock()
	orphans := w.mu.orphans
	w.mu.orphans = nil
	w.mu.Unlock()
	var errs []error
	for _, name := range orphans {
		errs = append(errs, w.remove(name))
	}
	names, err := w.fs.List(w.dir)
	if err := errors.Join(append(errs, err)...); err != nil {
		return err
	}
	w.mu.Lock()
	i := slices.IndexFunc(names, w.isRetiredLocked)
	w.mu.Unlock()
	if i >= 0 {
		return fmt.Errorf("wal: %s is not deleted yet", names[i])
	}
	return w.fs.SyncDir(w.dir)
}

func (w *WAL) isRetiredLocked(name string) bool {
	n, ok := slotNumber(name)
	return ok && n <= w.mu.retired
}

// leavesRetiredLocked reports whether a new segment is needed to stop using retired files: the
// current one is retired, or the retired ones have no entries left.
func (w *WAL) leavesRetiredLocked() bool {
	retired := slices.DeleteFunc(slices.Clone(w.mu.segments), func(s *segment) bool { return !w.isRetiredLocked(s.slot.name) })
	return slices.Contains(retired, w.writer.segment) ||
		(len(retired) > 0 && !slices.ContainsFunc(retired, func(s *segment) bool { return s.refs > s.states }))
}

// remove deletes the file of a closed slot. If that fails, RemoveRetired tries again.
func (w *WAL) remove(name string) error {
	err := w.fs.Remove(path.Join(w.dir, name))
	if err == nil || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.orphans = append(w.mu.orphans, name)
	return err
}
