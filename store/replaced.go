package store

// Retains DiskRowSets that a compaction has replaced, for engines that may still read them.

import (
	"maps"
	"slices"
	"sync"
	"time"

	"nyala/store/vfs"
)

// Replaced files are deleted immediately if less than 1/replacedFreeShare of the disk is free.
const replacedFreeShare = 10

// replacedRowSets holds a reference to each retained DiskRowSet. The Manager owns it, because a
// tablet that goes to sleep is closed right after its last compaction. No manifest lists these
// files, so a restart deletes them.
type replacedRowSets struct {
	mu     sync.Mutex
	wanted map[string]time.Time // retention deadline, by table
	kept   []replacedRowSet
}

type replacedRowSet struct {
	*diskRowSet
	tablet ID
	until  time.Time
}

// KeepFiles keeps a table's DiskRowSets readable as Parts for the duration d, even if they are
// replaced.
func (m *Manager) KeepFiles(table string, d time.Duration) {
	r := &m.replaced
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.wanted == nil {
		r.wanted = map[string]time.Time{}
	}
	r.wanted[table] = time.Now().Add(d)
}

// add retains DiskRowSets that are being replaced, if KeepFiles was called for their table.
func (r *replacedRowSets) add(of *Spec, disks []*diskRowSet) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if until, ok := r.wanted[of.Table]; ok {
		for _, d := range disks {
			d.refs.Add(1)
			r.kept = append(r.kept, replacedRowSet{d, of.ID, until})
		}
	}
}

// hold returns a tablet's retained DiskRowSets. The caller must release them.
func (r *replacedRowSets) hold(tablet ID) (disks []*diskRowSet) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, k := range r.kept {
		if k.tablet == tablet {
			k.refs.Add(1)
			disks = append(disks, k.diskRowSet)
		}
	}
	return disks
}

// withFiles adds the files of a tablet's retained DiskRowSets to files, so that they are not
// deleted as garbage.
func (r *replacedRowSets) withFiles(tablet ID, files map[string]file) map[string]file {
	for _, d := range r.hold(tablet) {
		for i, name := range d.names() {
			files[name] = d.files()[i]
		}
		d.release()
	}
	return files
}

// drop releases the rowsets for which over returns true, and returns the others.
func (r *replacedRowSets) drop(over func(replacedRowSet) bool) []replacedRowSet {
	var gone []*diskRowSet
	r.mu.Lock()
	left := slices.DeleteFunc(slices.Clone(r.kept), func(k replacedRowSet) bool {
		if !over(k) {
			return false
		}
		gone = append(gone, k.diskRowSet)
		return true
	})
	r.kept = slices.Clip(left)
	r.mu.Unlock()
	releaseAll(gone)
	return left
}

// forget releases a tablet's retained rowsets. Call it before adopting another replica's manifest,
// which may list the same files.
func (r *replacedRowSets) forget(tablet ID) {
	r.drop(func(k replacedRowSet) bool { return k.tablet == tablet })
}

// expireReplaced releases the expired rowsets, and evicts the keys of the others. The Manager's
// goroutine calls it.
func (m *Manager) expireReplaced() {
	r, now := &m.replaced, time.Now()
	r.mu.Lock()
	maps.DeleteFunc(r.wanted, func(_ string, until time.Time) bool { return now.After(until) })
	r.mu.Unlock()
	tablets := map[ID]bool{}
	for _, k := range r.drop(func(k replacedRowSet) bool { return now.After(k.until) }) {
		k.Evict(true)
		tablets[k.tablet] = true
	}
	for id := range tablets {
		if space, err := vfs.SpaceOf(m.options.FS, m.dirOf(id)); err == nil && space.Free < space.Total/replacedFreeShare {
			r.forget(id)
		}
	}
}
