package store

// Leases, which keep files for readers that do not report when they are done.

import (
	"maps"
	"slices"
	"time"

	"nyala/store/vfs"
)

// lease is a user of files until a deadline. A restart ends it, and so do a purge and a disk that is
// nearly full.
type lease struct {
	until   time.Time       // guarded by directory.mu
	disk    *diskRowSet     // a replaced rowset that an engine may read, or nil
	files   map[string]file // those that another replica may copy, or nil
	release func()
}

const (
	// copyLease is how long a manifest's files stay after another replica has last read one. Without
	// it, a copy that takes longer than a flush would never find all of them.
	copyLease = 30 * time.Second
	// Leases end if less than 1/leaseFreeShare of the disk is free.
	leaseFreeShare = 10
)

func everyLease(*lease) bool { return true }

func (l *lease) expired() bool { return time.Now().After(l.until) }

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
func (t *Tablet) leaseReplaced(disks []*diskRowSet) {
	if served := t.served.Load(); served != nil && time.Since(*served) < copyLease {
		t.files.leaseCopy(new(manifest).withRowSets(disks).files())
	}
	t.manager.mu.Lock()
	until := t.manager.mu.keepUntil[t.spec.Table]
	t.manager.mu.Unlock()
	if time.Now().After(until) {
		return
	}
	for _, d := range disks {
		memory := d.residentBytes() + d.recent.bytes.Load()
		t.manager.budget.add(usage{resident: memory})
		t.files.addLease(&lease{until: until, disk: d.hold(), release: func() {
			d.release()
			t.manager.budget.add(usage{resident: -memory})
		}})
	}
}

// leaseCopy keeps files for other replicas. They must have a user during the call.
func (d *directory) leaseCopy(files map[string]file) {
	names := slices.Collect(maps.Keys(files))
	d.use(names...)
	d.addLease(&lease{until: time.Now().Add(copyLease), files: files, release: func() { d.release(names...) }})
}

func (d *directory) addLease(l *lease) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.leases = append(d.mu.leases, l)
}

// renewCopy extends the leases of the manifests that list a file, and returns it if there is one.
func (d *directory) renewCopy(name string) (f file, ok bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range d.mu.leases {
		if leased, has := l.files[name]; has {
			f, ok, l.until = leased, true, time.Now().Add(copyLease)
		}
	}
	return f, ok
}

// holdReplaced returns the replaced rowsets that have a lease. The caller must release them.
func (d *directory) holdReplaced() (disks []*diskRowSet) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range d.mu.leases {
		if l.disk != nil {
			disks = append(disks, l.disk.hold())
		}
	}
	return disks
}

// endLeases ends the leases for which over returns true, and counts the others.
func (d *directory) endLeases(over func(*lease) bool) (left int) {
	var ended, kept []*lease
	d.mu.Lock()
	for _, l := range d.mu.leases {
		if over(l) {
			ended = append(ended, l)
		} else {
			kept = append(kept, l)
		}
	}
	d.mu.leases = kept
	d.mu.Unlock()
	for _, l := range ended {
		l.release()
	}
	return len(kept)
}

func (m *Manager) isNearlyFull(id ID) bool {
	space, err := vfs.SpaceOf(m.options.FS, m.dirOf(id))
	return err == nil && space.Free < space.Total/leaseFreeShare
}
