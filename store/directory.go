package store

// The owner of a tablet's files, and the sweep that deletes them.

import (
	"cmp"
	"fmt"
	"maps"
	"path"
	"slices"
	"sync"
	"sync/atomic"

	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// directory decides how long the files of a tablet exist. Nothing else deletes them, except with the
// entire tablet: sweepLocked deletes whatever no manifest, user or unfinished command names.
//
// It outlives its Tablet, because scans, backups and engines may still read a tablet that has gone
// to sleep.
type directory struct {
	disk  chan struct{} // held to write the manifest, to give a file its final name, and to sweep
	dirty atomic.Bool   // there may be something to sweep
	mu    struct {
		sync.Mutex
		path   string
		open   bool                     // a Tablet is open, or being opened
		listed map[string]manifest.File // by the manifests that may be durable; nil if unknown; copy-on-write
		users  map[string]int           // by name
		pins   int
		leases []*lease
		// suspects are the damaged files that stopped the tablet. The next open verifies them.
		suspects []string
	}
}

func newDirectory() *directory {
	d := &directory{disk: make(chan struct{}, 1)}
	d.mu.users = map[string]int{}
	return d
}

// use keeps files until they are released. Unless a name has a user or has never existed, the caller
// holds disk.
func (d *directory) use(names ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range names {
		d.mu.users[name]++
	}
}

func (d *directory) release(names ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range names {
		d.mu.users[name]--
		if d.mu.users[name] > 0 {
			continue
		}
		delete(d.mu.users, name)
		if _, listed := d.mu.listed[name]; !listed {
			d.dirty.Store(true)
		}
	}
}

// usedNames returns the sorted names of the files that have users.
func (d *directory) usedNames() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.mu.users))
}

// list records the files of a manifest after an attempt to write it. If that failed, either it or an
// earlier one may be durable. The caller holds disk.
func (d *directory) list(files map[string]manifest.File, failure error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if failure != nil {
		files = maps.Clone(files)
		maps.Copy(files, d.mu.listed)
	}
	d.mu.listed = files
}

// unlisted returns the files that neither a manifest lists nor a command is writing: those without
// users, and the others.
func (d *directory) unlisted(fsys vfs.FS, writing func(index uint64) bool) (unused, used []string, err error) {
	d.mu.Lock()
	dir, listed := d.mu.path, d.mu.listed
	d.mu.Unlock()
	if listed == nil {
		return nil, nil, nil
	}
	names, err := fsys.List(dir)
	names = slices.DeleteFunc(names, func(name string) bool {
		_, ok := listed[name]
		return ok || name == manifest.FileName || (writing != nil && writing(manifest.LogIndexOfFile(name)))
	})
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range names {
		if d.mu.users[name] > 0 || (!d.mu.open && preparedPattern.MatchString(name)) { // the next open adopts it
			used = append(used, name)
		} else {
			unused = append(unused, path.Join(dir, name))
		}
	}
	return unused, used, err
}

// sweepLocked deletes the files that nothing names, and returns those that only users keep. writing
// may be nil. The caller holds disk.
func (d *directory) sweepLocked(fsys vfs.FS, writing func(index uint64) bool) (used []string, err error) {
	d.dirty.Store(false)
	unused, used, err := d.unlisted(fsys, writing)
	for _, name := range unused {
		if failed := fsys.Remove(name); !isMissing(failed) {
			err = cmp.Or(err, failed)
		}
	}
	if err != nil {
		d.dirty.Store(!isMissing(err))
		return nil, fmt.Errorf("store: delete unused files: %w", err)
	}
	return used, nil
}

// sweep runs on the tablet's goroutine. A failure is retried, and must not delay flushes.
func (t *Tablet) sweep() {
	if !t.files.dirty.Load() {
		return
	}
	t.lockDisk()
	defer t.unlockDisk()
	if _, err := t.files.sweepLocked(t.fs, t.isWriting); err != nil {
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

// sweepOpened sweeps a tablet that is being opened. The caller holds disk.
func (t *Tablet) sweepOpened() error {
	t.files.list(t.mu.files, nil)
	unused, used, err := t.files.unlisted(t.fs, nil)
	if err != nil || len(unused)+len(used) == 0 {
		return err
	}
	if err := t.fs.SyncDir(t.dir); err != nil { // after a power loss, an earlier manifest must not return
		return fmt.Errorf("store: delete unused files: %w", err)
	}
	t.adoptPreparedLocked(unused)
	t.manager.reached(GarbageFound)
	_, err = t.files.sweepLocked(t.fs, nil)
	return err
}

// openDirectory returns the directory of a tablet that is about to be opened.
func (m *Manager) openDirectory(id ID) *directory {
	dir := m.dirOf(id)
	m.mu.Lock()
	defer m.mu.Unlock()
	d := m.mu.directories[id]
	if d == nil {
		d = newDirectory()
		m.mu.directories[id] = d
	}
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.path = dir
	d.mu.open = true
	return d
}

// close leaves further sweeps to the Manager.
func (d *directory) close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.open = false
}

// directoryOf returns a tablet's directory, or nil if nothing uses its files.
func (m *Manager) directoryOf(id ID) *directory {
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
	d.endLeases(everyLease)
	d.disk <- struct{}{}
	d.list(nil, nil)
	<-d.disk
}

// tendDirectories ends the leases that over selects, sweeps the tablets that are not open, and
// forgets those whose files have no users.
func (m *Manager) tendDirectories(over func(*lease) bool) {
	m.mu.Lock()
	all := maps.Clone(m.mu.directories)
	m.mu.Unlock()
	//nyala:allow order the directories of different tablets are independent
	for id, d := range all {
		if left := d.endLeases(over); left > 0 && m.isNearlyFull(id) {
			d.endLeases((*lease).unopened)
		}
		if err := d.sweepClosed(m.options.FS); err != nil {
			m.options.Logger.Warn("file not removed", "tablet", uint64(id), "error", err)
		}
		m.mu.Lock()
		d.mu.Lock()
		if !d.mu.open && len(d.mu.users)+len(d.mu.suspects)+d.mu.pins == 0 && !d.dirty.Load() {
			delete(m.mu.directories, id)
		}
		d.mu.Unlock()
		m.mu.Unlock()
	}
}

func (d *directory) sweepClosed(fsys vfs.FS) (err error) {
	select {
	case d.disk <- struct{}{}:
		defer func() { <-d.disk }()
	default:
		return nil
	}
	d.mu.Lock()
	open := d.mu.open
	d.mu.Unlock()
	if !open && d.dirty.Load() {
		_, err = d.sweepLocked(fsys, nil)
	}
	return err
}
