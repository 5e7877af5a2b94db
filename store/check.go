package store

// Verifies the files of a stopped node, and prints manifests.

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strconv"

	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// Check reads all referenced files of a stopped node's tablets in dir, and returns the problems
// that it finds. Files that no manifest lists are garbage, and are not reported.
func Check(fsys vfs.FS, dir string) (problems []error) {
	names, err := fsys.List(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return []error{fmt.Errorf("store: %w", err)}
	}
	for _, name := range names {
		id, err := strconv.ParseUint(name, 10, 64)
		if err != nil {
			continue // not a tablet directory
		}
		for _, p := range checkTablet(fsys, path.Join(dir, name), id) {
			problems = append(problems, fmt.Errorf("tablet %s: %w", name, p))
		}
	}
	return problems
}

func checkTablet(fsys vfs.FS, dir string, id uint64) []error {
	m, err := manifest.Read(fsys, dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil // being created or dropped
	}
	if err != nil {
		return []error{err}
	}
	var problems []error
	if m.Tablet != id {
		problems = append(problems, fmt.Errorf("store: the manifest belongs to tablet %d", m.Tablet))
	}
	files := m.Files()
	broken := map[string]bool{}
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := verifyFileAs(fsys, path.Join(dir, name), name, files[name]); err != nil {
			problems = append(problems, err)
			broken[name] = true
		}
	}
	for _, r := range m.RowSets {
		if slices.ContainsFunc(r.AllNames(), func(name string) bool { return broken[name] }) {
			continue
		}
		if err := disk.Check(fsys, dir, r); err != nil {
			problems = append(problems, err)
		}
	}
	return problems
}

// DumpManifestFile prints the manifest as of each record of a file, for `nyala dump manifest`.
func DumpManifestFile(fsys vfs.FS, name string, w io.Writer) error {
	return manifest.DumpFile(fsys, name, w)
}

// Directories lists the tablets that have a directory in dir, for tools.
func Directories(fsys vfs.FS, dir string) (ids []ID, err error) {
	names, err := fsys.List(dir)
	for _, name := range names {
		if id, err := strconv.ParseUint(name, 10, 64); err == nil {
			ids = append(ids, ID(id))
		}
	}
	slices.Sort(ids)
	return ids, err
}
