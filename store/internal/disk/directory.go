package disk

// The owner of a tablet's files, and the sweep that deletes them.

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"

	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// Directory decides how long the files of a tablet exist. Nothing else deletes them, except with the
// entire tablet: SweepLocked deletes whatever no manifest, user or unfinished command names.
//
// It outlives its Tablet, because scans, backups and engines may still read a tablet that has gone
// to sleep.
type Directory struct {
	lock  chan struct{} // see Lock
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

// NewDirectory returns a Directory whose manifest is not known yet, so nothing is swept.
func NewDirectory() *Directory {
	d := &Directory{lock: make(chan struct{}, 1)}
	d.mu.users = map[string]int{}
	return d
}

// Lock is held to write the manifest, to give a file its final name, and to sweep. It is held across
// I/O. It is a channel rather than a mutex, so that a simulation can see that a goroutine waits for it.
func (d *Directory) Lock() { d.lock <- struct{}{} }

// Unlock ends Lock.
func (d *Directory) Unlock() { <-d.lock }

// Open records that a tablet is being opened at this path. Its goroutine then does the sweeps.
func (d *Directory) Open(path string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.path = path
	d.mu.open = true
}

// MarkDirty announces that work may have left files that nothing names.
func (d *Directory) MarkDirty() { d.dirty.Store(true) }

// IsDirty reports whether there may be something to sweep.
func (d *Directory) IsDirty() bool { return d.dirty.Load() }

// IsIdle reports whether the Directory can be forgotten: its tablet is closed, nothing uses its
// files, and nothing is left to sweep or to verify.
func (d *Directory) IsIdle() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return !d.mu.open && len(d.mu.users)+len(d.mu.suspects)+d.mu.pins == 0 && !d.dirty.Load()
}

// IsReplaced reports whether it is known that no manifest lists a file any more.
func (d *Directory) IsReplaced(name string) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	_, listed := d.mu.listed[name]
	return !listed && d.mu.listed != nil
}

// Use keeps files until they are released. Unless a name has a user or has never existed, the caller
// holds the directory's lock.
func (d *Directory) Use(names ...string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, name := range names {
		d.mu.users[name]++
	}
}

// Release ends a Use. The next sweep deletes the files that nothing else names.
func (d *Directory) Release(names ...string) {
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

// UsedNames returns the sorted names of the files that have users.
func (d *Directory) UsedNames() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.Sorted(maps.Keys(d.mu.users))
}

// List records the files of a manifest after an attempt to write it. If that failed, either it or an
// earlier one may be durable. The caller holds the directory's lock.
func (d *Directory) List(files map[string]manifest.File, failure error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if failure != nil {
		files = maps.Clone(files)
		maps.Copy(files, d.mu.listed)
	}
	d.mu.listed = files
}

// Unlisted returns the files that neither a manifest lists nor a command is writing: those without
// users, and the others.
func (d *Directory) Unlisted(fsys vfs.FS, writing func(index uint64) bool) (unused, used []string, err error) {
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
		if d.mu.users[name] > 0 || (!d.mu.open && IsPrepared(name)) { // the next open adopts it
			used = append(used, name)
		} else {
			unused = append(unused, path.Join(dir, name))
		}
	}
	return unused, used, err
}

// SweepLocked deletes the files that nothing names, and returns those that only users keep. writing
// may be nil. The caller holds the directory's lock.
func (d *Directory) SweepLocked(fsys vfs.FS, writing func(index uint64) bool) (used []string, err error) {
	d.dirty.Store(false)
	unused, used, err := d.Unlisted(fsys, writing)
	for _, name := range unused {
		if failed := fsys.Remove(name); !errors.Is(failed, fs.ErrNotExist) {
			err = cmp.Or(err, failed)
		}
	}
	if err != nil {
		d.dirty.Store(!errors.Is(err, fs.ErrNotExist))
		return nil, fmt.Errorf("store: delete unused files: %w", err)
	}
	return used, nil
}

// Close leaves further sweeps to the Manager.
func (d *Directory) Close() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.open = false
}

// SweepClosed sweeps unless the tablet is open, or another goroutine holds the directory's lock.
func (d *Directory) SweepClosed(fsys vfs.FS) (err error) {
	select {
	case d.lock <- struct{}{}:
		defer d.Unlock()
	default:
		return nil
	}
	d.mu.Lock()
	open := d.mu.open
	d.mu.Unlock()
	if !open && d.dirty.Load() {
		_, err = d.SweepLocked(fsys, nil)
	}
	return err
}

// Suspect replaces the names of the files that the next open verifies.
func (d *Directory) Suspect(names []string) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.suspects = names
}

// Suspects returns the names of the last call of Suspect.
func (d *Directory) Suspects() []string {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.mu.suspects
}

// AddPins changes the number of the tablet's pins, and returns it.
func (d *Directory) AddPins(n int) int {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.mu.pins += n
	return d.mu.pins
}

// FetchSuffix ends the base name of files that were copied from another replica and are not
// committed yet.
const FetchSuffix = ".fetch"

// PreparedName returns the temporary name of a file that is copied for a Restore. It includes the
// content hash, so that the files of two manifests never collide.
func PreparedName(name string, f manifest.File) string {
	return name + "." + f.Hash.String()[:16] + FetchSuffix
}

// IsPrepared reports whether a name is a result of PreparedName.
func IsPrepared(name string) bool { return preparedPattern.MatchString(name) }

// preparedPattern matches the results of PreparedName.
var preparedPattern = regexp.MustCompile(`\.[0-9a-f]{16}\.fetch$`)
