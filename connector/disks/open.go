package disks

// Startup: checks who owns each disk, and which copies of tablets are valid.

import (
	"errors"
	"fmt"
	"io/fs"
	"path"
	"strings"

	"nyala/store"
	"nyala/store/vfs"
)

const ownerFile = "owner"

// errNotOurs is an operator error, not a disk failure.
var errNotOurs = errors.New("give this node an empty directory of its own in `disks`")

// Open claims a node's disks, and skips those that have failed. The caller must call Scan next.
func Open(o Options) (s *Set, err error) {
	data := &disk{dir: path.Clean(o.Data), takes: len(o.Dirs) == 0}
	s = &Set{options: o, disks: []*disk{data}, saving: make(chan struct{}, 1)}
	s.mu.homes = map[store.ID]*disk{}
	if s.record, err = readRecord(o.FS, o.Data); err != nil {
		return nil, err
	}
	for _, dir := range o.Dirs {
		d := data
		dir = path.Clean(dir)
		if dir != data.dir {
			worked, known := s.record.Working[dir]
			d = &disk{dir: dir, returned: !worked, failed: s.claim(dir, known)}
			s.disks = append(s.disks, d)
		}
		if errors.Is(d.failed, errNotOurs) {
			return nil, fmt.Errorf("disks: %s: %w", dir, d.failed)
		}
		if d.failed != nil {
			o.Logger.Error("disk is not used", "dir", dir, "error", d.failed)
		}
		d.takes, d.free = true, s.freeOn(d)
	}
	if err := s.rejectAliases(); err != nil {
		return nil, err
	}
	return s, s.Err()
}

// claim checks that a disk belongs to this node, or claims it if it is new. It never recreates the
// directory of a previously used disk: if the disk is not mounted, that would fill the underlying
// file system.
func (s *Set) claim(dir string, known bool) error {
	fsys := s.options.FS
	owner, err := vfs.ReadFile(fsys, path.Join(dir, ownerFile))
	if got := strings.TrimSpace(string(owner)); err == nil && got != s.options.Owner {
		return fmt.Errorf("it belongs to %q, but this node is %q: check that the volumes of this disk and of the data directory %s are "+
			"both mounted; if they are, %w", got, s.options.Owner, s.options.Data, errNotOurs)
	}
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := fsys.List(dir); err != nil && known {
			return fmt.Errorf("mount it, or create the directory on a new disk: %w", err)
		}
		if _, err := fsys.List(path.Join(dir, Tablets)); err == nil {
			return fmt.Errorf("it has tablets of an unknown node: %w", errNotOurs)
		}
		if err = vfs.MakeDir(fsys, dir); err == nil {
			err = vfs.ReplaceFile(fsys, path.Join(dir, ownerFile), []byte(s.options.Owner+"\n"))
		}
	}
	if err != nil {
		return err
	}
	return errors.Join(vfs.MakeDir(fsys, path.Join(dir, Tablets)), s.probe(dir))
}

// rejectAliases rejects two paths to the same directory, as created by links and mounts. Scan would
// find each tablet twice, and delete its only copy. A directory can be locked only once, which
// detects this.
func (s *Set) rejectAliases() error {
	for _, d := range s.disks[1:] {
		if d.failed != nil {
			continue
		}
		lock, err := s.options.FS.Lock(path.Join(d.dir, "LOCK")) // the node already holds its data directory's lock
		if errors.Is(err, vfs.ErrLocked) {
			return fmt.Errorf("disks: %s: it is another name of a directory that is in use: %w", d.dir, errNotOurs)
		}
		d.failed = err
		if err == nil {
			defer lock.Close()
		}
	}
	return nil
}

// Found is a tablet's directory on a disk.
type Found struct {
	store.Extent
	Dir    string
	disk   *disk
	intact bool // its manifest can be read
}

// before reports whether f takes precedence over another directory of the same tablet.
func (f Found) before(o Found) bool {
	switch {
	case f.intact != o.intact:
		return f.intact
	case f.disk.returned != o.disk.returned:
		return o.disk.returned
	}
	return f.Index > o.Index
}

// Scan finds the tablets, and returns those that have a manifest. fits returns an error if a
// manifest cannot belong to the node's log. That is fatal, unless the node has run without the
// disk, in which case the replica was deleted meanwhile. Scan deletes such tablets, and those that
// were recreated on another disk.
func (s *Set) Scan(fits func(Found) error) (intact map[store.ID]bool, err error) {
	best := map[store.ID]Found{}
	var stale []Found
	for _, d := range s.disks {
		all, err := s.tabletsOn(d)
		if err != nil {
			return nil, err
		}
		for _, f := range all {
			other, twice := best[f.ID]
			switch err := fits(f); {
			case err != nil && !d.returned:
				return nil, err
			case err != nil || twice && !f.before(other):
				stale = append(stale, f)
			case twice:
				stale, best[f.ID] = append(stale, other), f
			default:
				best[f.ID] = f
			}
		}
	}
	for _, f := range stale {
		if err := store.RemoveDirectory(s.options.FS, f.Dir); err != nil {
			return nil, fmt.Errorf("disks: %w", err)
		}
		s.options.Logger.Info("old copy of a tablet deleted", "tablet", uint64(f.ID), "dir", f.Dir)
	}
	return s.assignDisks(best), s.save(func(working map[string]bool) {
		for dir := range working {
			working[dir] = false
		}
		for _, d := range s.disks[1:] {
			if d.failed == nil {
				working[d.dir] = true
			}
		}
	})
}

// assignDisks records each tablet's disk, and returns the tablets that have a manifest.
func (s *Set) assignDisks(found map[store.ID]Found) map[store.ID]bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	intact := map[store.ID]bool{}
	for id, f := range found {
		s.mu.homes[id] = f.disk
		f.disk.tablets++
		if f.intact {
			intact[id] = true
		}
	}
	return intact
}

func (s *Set) tabletsOn(d *disk) (found []Found, err error) {
	if d.failed != nil {
		return nil, nil
	}
	dir := path.Join(d.dir, Tablets)
	ids, err := store.Directories(s.options.FS, dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("disks: %w", err)
	}
	extents, err := store.Extents(s.options.FS, dir)
	for _, id := range ids { // both are sorted
		f := Found{Extent: store.Extent{ID: id}, Dir: path.Join(dir, fmt.Sprint(uint64(id))), disk: d}
		if len(extents) > 0 && extents[0].ID == id {
			f.Extent, f.intact, extents = extents[0], true, extents[1:]
		}
		found = append(found, f)
	}
	return found, err
}
