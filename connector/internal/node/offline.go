package node

// Checks and prints the files of a stopped node.

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"

	"nyala/connector/catalog"
	"nyala/connector/disks"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

// The subdirectories of a data directory.
const (
	catalogDir = "catalog"
	tabletsDir = disks.Tablets
	walDir     = "wal"
)

// verifyDir is the subdirectory of the data directory to which verifications spill.
const verifyDir = "verify"

// manifestFile is the name of the store's file that lists a tablet's contents.
const manifestFile = "manifest"

// DataReport is the result of CheckData.
type DataReport struct {
	Identity Identity
	Tablets  int
	Problems []string // each names a file and position; empty if the directory is intact
}

// CheckData reads all of a stopped node's data directory: every log record, the catalog, and every
// tablet file. It changes nothing, and holds the directory's lock so that it never reports on a
// running node. An error means that the directory could not be checked at all.
func CheckData(fsys vfs.FS, dir string) (r *DataReport, err error) {
	r = &DataReport{}
	name := path.Join(dir, identityFile)
	if _, err := fsys.Stat(name); errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("connector: %s is not a node's data directory: it has no %s", dir, identityFile)
	} else if err != nil {
		return nil, fmt.Errorf("connector: data directory %s: %w", dir, err)
	}
	lock, err := fsys.Lock(path.Join(dir, lockFile))
	if errors.Is(err, vfs.ErrLocked) {
		return nil, fmt.Errorf("connector: data directory %s is in use by a running node: stop it first: %w", dir, err)
	}
	if err != nil {
		return nil, fmt.Errorf("connector: data directory %s: lock: %w", dir, err)
	}
	defer func() { err = errors.Join(err, lock.Close()) }()
	if r.Identity, err = readIdentity(fsys, dir); err != nil {
		r.add(name, err)
	}
	return r, r.check(fsys, dir)
}

func (r *DataReport) check(fsys vfs.FS, dir string) error {
	for _, err := range catalog.Check(fsys, path.Join(dir, catalogDir)) {
		r.add(path.Join(dir, catalogDir), err)
	}
	homes, err := disks.Recorded(fsys, dir)
	if err != nil {
		r.add(dir, err)
	}
	tablets, err := tabletDirs(fsys, homes)
	if err != nil {
		return err
	}
	r.Tablets = len(tablets)
	for _, home := range homes {
		for _, err := range store.Check(fsys, home) {
			r.add(home, err)
		}
	}
	log := path.Join(dir, walDir)
	files, err := fsys.List(log)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("connector: log %s: %w", log, err)
	}
	if len(files) == 0 { // an empty log is valid only without tablets
		if r.Tablets > 0 {
			r.add(log, fmt.Errorf("the log is missing, but %d tablets depend on it", r.Tablets))
		}
		return nil
	}
	problems, err := raftlog.Check(fsys, log)
	for _, p := range problems {
		r.add(fmt.Sprintf("%s at %d", path.Join(log, p.File), p.Offset), errors.New(p.Text))
	}
	if err != nil || len(problems) > 0 {
		return err
	}
	return r.compare(fsys, dir, homes, tablets)
}

// tabletDirs finds the directory of each tablet.
func tabletDirs(fsys vfs.FS, homes []string) (map[store.ID]string, error) {
	dirs := map[store.ID]string{}
	for _, home := range homes {
		ids, err := store.Directories(fsys, home)
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return nil, err
		}
		for _, id := range ids {
			dirs[id] = path.Join(home, strconv.FormatUint(uint64(id), 10))
		}
	}
	return dirs, nil
}

// compare looks for files that are individually intact but inconsistent with each other: older
// copies, another node's files, and missing files.
func (r *DataReport) compare(fsys vfs.FS, dir string, homes []string, tablets map[store.ID]string) error {
	log := path.Join(dir, walDir)
	owner, spans, err := raftlog.Inspect(fsys, log)
	if err != nil {
		return err
	}
	if self := r.Identity.Node + "#" + r.Identity.Incarnation; r.Identity.Incarnation != "" && owner != self {
		r.add(log+" at 0", fmt.Errorf("the log belongs to %q, but %s says %s", owner, path.Join(dir, identityFile), self))
	}
	file := path.Join(dir, catalogDir, catalog.File)
	if d, err := catalog.ReadDurable(fsys, path.Join(dir, catalogDir)); err == nil {
		r.compareOne(file, log, d.Index, true, spans[raftlog.GroupID(catalog.SystemTablet)])
	}
	var extents []store.Extent
	for _, home := range homes {
		more, merr := store.Extents(fsys, home)
		extents, err = append(extents, more...), errors.Join(err, merr)
	}
	has := map[raftlog.GroupID]bool{raftlog.GroupID(catalog.SystemTablet): true}
	for _, e := range extents {
		has[raftlog.GroupID(e.ID)] = true
		r.compareOne(path.Join(tablets[e.ID], manifestFile), log, e.Index, e.Restored, spans[raftlog.GroupID(e.ID)])
	}
	for _, id := range slices.Sorted(maps.Keys(spans)) {
		own := cmp.Or(tablets[store.ID(id)], path.Join(dir, tabletsDir, strconv.FormatUint(uint64(id), 10)))
		name := path.Join(own, manifestFile)
		if !has[id] && spans[id].First > 1 {
			if _, serr := fsys.Stat(name); errors.Is(serr, fs.ErrNotExist) {
				r.add(name+" at 0", fmt.Errorf("the file is missing, but the log begins at %d", spans[id].First))
			}
		}
	}
	return err
}

// compareOne compares a file's durable index with the span of its group's log.
func (r *DataReport) compareOne(file, log string, durable uint64, ahead bool, s raftlog.Span) {
	switch {
	case durable+1 < s.First:
		r.add(file+" at 0",
			fmt.Errorf("it covers entries up to %d, but the log %s begins at %d: the file is missing, an older copy, or lost its end",
				durable, log, s.First))
	case durable > 0 && s.Next <= durable && !ahead:
		r.add(file+" at 0", fmt.Errorf("it covers entries up to %d, but the next entry of the log %s is %d: the log is an older copy, or "+
			"lost a file or its end (as in a power cut with durability: page_cache)", durable, log, s.Next))
	}
}

func (r *DataReport) add(place string, err error) {
	r.Problems = append(r.Problems, place+": "+err.Error())
}

// DumpLog prints a node's log, given its data directory or the log's own directory.
func DumpLog(fsys vfs.FS, dir string, w io.Writer) error {
	if isData(fsys, dir) {
		dir = path.Join(dir, walDir)
	}
	return raftlog.Dump(fsys, dir, w)
}

// DumpManifest prints the manifests at name, which is a tablet's directory or manifest, the
// catalog's directory or file, or an entire data directory.
func DumpManifest(fsys vfs.FS, name string, w io.Writer) error {
	if !isData(fsys, name) {
		return dumpOne(fsys, name, w)
	}
	names := []string{path.Join(name, catalogDir)}
	homes, err := disks.Recorded(fsys, name)
	if err != nil {
		return err
	}
	tablets, err := tabletDirs(fsys, homes)
	if err != nil {
		return err
	}
	for _, id := range slices.Sorted(maps.Keys(tablets)) {
		names = append(names, tablets[id])
	}
	for i, n := range names {
		if i > 0 {
			io.WriteString(w, "\n")
		}
		if _, err := fmt.Fprintf(w, "%s\n", n); err != nil {
			return err
		}
		switch err := dumpOne(fsys, n, w); {
		case errors.Is(err, fs.ErrNotExist):
			io.WriteString(w, "nothing yet\n")
		case err != nil:
			return err
		}
	}
	return nil
}

func dumpOne(fsys vfs.FS, name string, w io.Writer) error {
	switch inside, err := fsys.List(name); {
	case err == nil && slices.Contains(inside, catalog.File):
		return catalog.Dump(fsys, name, w)
	case err == nil:
		return store.DumpManifestFile(fsys, path.Join(name, manifestFile), w)
	case path.Base(name) == catalog.File:
		return catalog.Dump(fsys, path.Dir(name), w)
	}
	return store.DumpManifestFile(fsys, name, w)
}

func isData(fsys vfs.FS, dir string) bool {
	_, err := fsys.Stat(path.Join(dir, identityFile))
	return err == nil
}
