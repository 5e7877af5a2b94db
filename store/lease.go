package store

// Leases, which keep files for readers that do not report when they are done.

import (
	"maps"
	"slices"
	"time"

	"nyala/store/internal/budget"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// lease is a user of files until a deadline. A restart ends it, and so does a purge.
type lease struct {
	until   time.Time                // guarded by directory.mu
	disk    *diskRowSet              // a replaced rowset that an engine may read, or nil
	files   map[string]manifest.File // those that another replica may copy, or nil
	opened  map[string]int           // the number of requests for each of files; guarded by directory.mu
	release func()
}

const (
	// copyLease is how long a manifest's files stay after another replica has last read one. Without
	// it, a copy that takes longer than a flush would never find all of them.
	copyLease = 30 * time.Second
	// copiesAtOnce is the number of copies of a tablet that keep its leases alive: a minority of five
	// replicas. A further copy may have to start over, and then keeps the files that it has.
	copiesAtOnce = 2
	// Leases that no copy uses end if less than 1/leaseFreeShare of the disk is free.
	leaseFreeShare = 10
)

func everyLease(*lease) bool { return true }

func (l *lease) expired() bool { return time.Now().After(l.until) }

func (l *lease) unopened() bool { return len(l.opened) == 0 }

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
		t.files.leaseCopy(withRowSets(new(manifest.Manifest), disks).Files())
	}
	t.manager.mu.Lock()
	until := t.manager.mu.keepUntil[t.spec.Table]
	t.manager.mu.Unlock()
	if time.Now().After(until) {
		return
	}
	for _, d := range disks {
		memory := d.residentBytes() + d.Recent.Bytes()
		t.manager.budget.Add(budget.Share{Resident: memory})
		t.files.addLease(&lease{until: until, disk: d.hold(), release: func() {
			d.release()
			t.manager.budget.Add(budget.Share{Resident: -memory})
		}})
	}
}

// leaseCopy keeps files for other replicas. They must have a user during the call.
func (d *directory) leaseCopy(files map[string]manifest.File) {
	names := slices.Collect(maps.Keys(files))
	d.use(names...)
	d.addLease(&lease{until: time.Now().Add(copyLease), files: files, opened: map[string]int{},
		release: func() { d.release(names...) }})
}

func (d *directory) addLease(l *lease) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.leases = append(d.mu.leases, l)
}

// openLeased returns a file if a lease has it, and a function that extends the leases whose copy this
// request advances. A copy that fails at one file starts over with a new manifest, so repeated
// requests must not extend the old ones forever, unless they resume.
func (d *directory) openLeased(name string, resumes bool) (f manifest.File, ok bool, extend func()) {
	var advanced []*lease
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range d.mu.leases {
		leased, has := l.files[name]
		if !has {
			continue
		}
		if resumes || l.opened[name] < copiesAtOnce {
			advanced = append(advanced, l)
		}
		l.opened[name]++
		f, ok = leased, true
	}
	return f, ok, func() {
		d.mu.Lock()
		defer d.mu.Unlock()
		for _, l := range advanced {
			l.until = time.Now().Add(copyLease)
		}
	}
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
