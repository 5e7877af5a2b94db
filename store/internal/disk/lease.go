package disk

// Leases, which keep files for readers that do not report when they are done.

import (
	"maps"
	"slices"
	"time"

	"nyala/store/internal/manifest"
)

// lease is a user of files until a deadline. A restart ends it, and so does a purge.
type lease struct {
	until   time.Time                // guarded by Directory.mu
	disk    *RowSet                  // a replaced rowset that an engine may read, or nil
	files   map[string]manifest.File // those that another replica may copy, or nil
	opened  map[string]int           // the number of requests for each of files; guarded by Directory.mu
	release func()
}

const (
	// CopyLease is how long a manifest's files stay after another replica has last read one. Without
	// it, a copy that takes longer than a flush would never find all of them.
	CopyLease = 30 * time.Second
	// copiesAtOnce is the number of copies of a tablet that keep its leases alive: a minority of five
	// replicas. A further copy may have to start over, and then keeps the files that it has.
	copiesAtOnce = 2
)

// LeaseRowSet keeps a replaced rowset for HoldReplaced until a deadline, and then calls ended.
func (d *Directory) LeaseRowSet(replaced *RowSet, until time.Time, ended func()) {
	d.addLease(&lease{until: until, disk: replaced.Hold(), release: func() {
		replaced.Release()
		ended()
	}})
}

// LeaseCopy keeps files for other replicas. They must have a user during the call.
func (d *Directory) LeaseCopy(files map[string]manifest.File) {
	names := slices.Collect(maps.Keys(files))
	d.Use(names...)
	d.addLease(&lease{until: time.Now().Add(CopyLease), files: files, opened: map[string]int{},
		release: func() { d.Release(names...) }})
}

// OpenLeased returns a file if a lease has it, and a function that extends the leases whose copy this
// request advances. A copy that fails at one file starts over with a new manifest, so repeated
// requests must not extend the old ones forever, unless they resume.
func (d *Directory) OpenLeased(name string, resumes bool) (f manifest.File, ok bool, extend func()) {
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
			l.until = time.Now().Add(CopyLease)
		}
	}
}

// HoldReplaced returns the replaced rowsets that have a lease. The caller must release them.
func (d *Directory) HoldReplaced() (disks []*RowSet) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, l := range d.mu.leases {
		if l.disk != nil {
			disks = append(disks, l.disk.Hold())
		}
	}
	return disks
}

// EndLeases ends all leases.
func (d *Directory) EndLeases() {
	d.endLeases(func(*lease) bool { return true })
}

// EndExpiredLeases ends the leases whose deadline has passed, and counts the others.
func (d *Directory) EndExpiredLeases() (left int) {
	return d.endLeases(func(l *lease) bool { return time.Now().After(l.until) })
}

// EndUnopenedLeases ends the leases that no copy has used.
func (d *Directory) EndUnopenedLeases() {
	d.endLeases(func(l *lease) bool { return len(l.opened) == 0 })
}

func (d *Directory) addLease(l *lease) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.leases = append(d.mu.leases, l)
}

// endLeases ends the leases for which over returns true, and counts the others.
func (d *Directory) endLeases(over func(*lease) bool) (left int) {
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
