package store

// Sweeps the directories of a node's tablets, and leases their replaced files.

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"nyala/store/internal/budget"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// sweep runs on the tablet's goroutine. A failure is retried, and must not delay flushes.
func (t *Tablet) sweep() {
	if !t.files.IsDirty() {
		return
	}
	t.files.Lock()
	defer t.files.Unlock()
	if _, err := t.files.SweepLocked(t.fs, t.isWriting); err != nil {
		t.log.Warn("file not removed", "error", err)
	}
}

// isWriting reports whether an unfinished flush or compaction names its files after this index.
func (t *Tablet) isWriting(index uint64) bool {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.ContainsFunc(t.mu.frozen, func(f *frozenRowSet) bool { return f.freeze == index }) ||
		slices.ContainsFunc(t.mu.waiting, func(w waitingCommit) bool { return w.index == index })
}

// sweepOpened sweeps a tablet that is being opened. The caller holds the directory's lock.
func (t *Tablet) sweepOpened() error {
	t.files.List(t.mu.files, nil)
	unused, used, err := t.files.Unlisted(t.fs, nil)
	if err != nil || len(unused)+len(used) == 0 {
		return err
	}
	if err := t.fs.SyncDir(t.dir); err != nil { // after a power loss, an earlier manifest must not return
		return fmt.Errorf("store: delete unused files: %w", err)
	}
	t.adoptPreparedLocked(unused)
	t.manager.reached(GarbageFound)
	_, err = t.files.SweepLocked(t.fs, nil)
	return err
}

// openDirectory returns the directory of a tablet that is about to be opened.
func (m *Manager) openDirectory(id ID) *disk.Directory {
	dir := m.dirOf(id)
	m.mu.Lock()
	defer m.mu.Unlock()
	d := m.mu.directories[id]
	if d == nil {
		d = disk.NewDirectory()
		m.mu.directories[id] = d
	}
	d.Open(dir)
	return d
}

// directoryOf returns a tablet's directory, or nil if nothing uses its files.
func (m *Manager) directoryOf(id ID) *disk.Directory {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.mu.directories[id]
}

// stopSweeps must precede any change to the files of a tablet that is not open. Sweeps resume when it
// is opened.
func (m *Manager) stopSweeps(id ID) {
	d := m.directoryOf(id)
	if d == nil {
		return
	}
	d.EndLeases()
	d.Lock()
	d.List(nil, nil)
	d.Unlock()
}

// Leases that no copy uses end if less than 1/leaseFreeShare of the disk is free.
const leaseFreeShare = 10

// tendDirectories ends the leases that have expired, or all if the Manager is closing. It sweeps the
// tablets that are not open, and forgets those whose files have no users.
func (m *Manager) tendDirectories(closing bool) {
	m.mu.Lock()
	all := maps.Clone(m.mu.directories)
	m.mu.Unlock()

	//nyala:allow order the directories of different tablets are independent
	for id, files := range all {
		if closing {
			files.EndLeases()
		} else if left := files.EndExpiredLeases(); left > 0 && m.isNearlyFull(id) {
			files.EndUnopenedLeases()
		}
		if err := files.SweepClosed(m.options.FS); err != nil {
			m.options.Logger.Warn("file not removed", "tablet", uint64(id), "error", err)
		}

		// The check holds mu, or the tablet could be opened before its directory is forgotten.
		m.mu.Lock()
		if files.IsIdle() {
			delete(m.mu.directories, id)
		}
		m.mu.Unlock()
	}
}

// isNearlyFull reports whether a tablet's disk has too little space for unused leases.
func (m *Manager) isNearlyFull(id ID) bool {
	space, err := vfs.SpaceOf(m.options.FS, m.dirOf(id))
	return err == nil && space.Free < space.Total/leaseFreeShare
}

// KeepFiles keeps a table's DiskRowSets readable as Parts for the duration d, even if they are
// replaced.
func (m *Manager) KeepFiles(table string, d time.Duration) {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if _, known := m.mu.keepUntil[table]; !known {
		maps.DeleteFunc(m.mu.keepUntil, func(_ string, until time.Time) bool { return now.After(until) })
	}
	m.mu.keepUntil[table] = now.Add(d)
}

// leaseReplaced keeps rowsets that are being replaced, if KeepFiles was called for their table. It also
// keeps their files if followers have just copied from this replica. One that lags would otherwise
// have to write them itself, and would fall further behind.
func (t *Tablet) leaseReplaced(disks []*disk.RowSet) {
	if served := t.served.Load(); served != nil && time.Since(*served) < disk.CopyLease {
		t.files.LeaseCopy(withRowSets(new(manifest.Manifest), disks).Files())
	}
	t.manager.mu.Lock()
	until := t.manager.mu.keepUntil[t.spec.Table]
	t.manager.mu.Unlock()
	if time.Now().After(until) {
		return
	}
	for _, d := range disks {
		memory := d.ResidentBytes() + d.Recent.Bytes()
		t.manager.budget.Add(budget.Share{Resident: memory})
		t.files.LeaseRowSet(d, until, func() { t.manager.budget.Add(budget.Share{Resident: -memory}) })
	}
}
