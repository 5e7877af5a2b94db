package store

// Spare files, which are kept from a replica that moved away in case it moves back.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// spareSuffix ends the name of a directory of spare files.
const spareSuffix = ".spare"

// SetAside is like Drop, but keeps the files until DropSpares. A new replica of the tablet reuses
// only the files whose hashes it needs.
func (m *Manager) SetAside(id ID) error {
	dir := m.dirOf(id)
	fsys := m.options.FS
	err := errors.Join(m.CloseTablet(id), RemoveDirectory(fsys, dir+spareSuffix))
	m.stopSweeps(id)
	if err == nil {
		err = fsys.Rename(dir, dir+spareSuffix)
	}
	if err == nil {
		m.mu.Lock()
		m.mu.spares[id] = dir + spareSuffix
		m.mu.Unlock()
	}
	if err == nil || isMissing(err) {
		err = fsys.SyncDir(path.Dir(dir))
	}
	if err != nil {
		return fmt.Errorf("store: set tablet %d aside: %w", id, err)
	}
	return nil
}

// Spares lists the tablets that have spare files.
func (m *Manager) Spares() []ID {
	m.mu.Lock()
	defer m.mu.Unlock()
	return slices.Sorted(maps.Keys(m.mu.spares))
}

// DropSpares deletes the spare files under homes, including those from before a restart.
func (m *Manager) DropSpares(homes []string) error {
	m.mu.Lock()
	clear(m.mu.spares)
	m.mu.Unlock()
	var errs []error
	for _, home := range homes {
		names, err := m.options.FS.List(home)
		errs = append(errs, err)
		for _, name := range names {
			if strings.HasSuffix(name, spareSuffix) {
				errs = append(errs, RemoveDirectory(m.options.FS, path.Join(home, name)))
			}
		}
	}
	return errors.Join(errs...)
}

// takeSpare moves a spare file with the wanted content to temp, and reports whether there was one.
func (m *Manager) takeSpare(ctx context.Context, id ID, name string, want manifest.File, temp string) bool {
	m.mu.Lock()
	dir, ok := m.mu.spares[id]
	m.mu.Unlock()
	if !ok {
		return false
	}
	fsys := m.options.FS
	spare := path.Join(dir, name)
	if err := verifyFile(fsys, spare, want); err != nil {
		return false
	}
	// Copy instead of renaming, because the tablet may be on another disk now.
	err := download(ctx, fsys, func(_ context.Context, _ string, off int64) (io.ReadCloser, error) {
		return openFrom(fsys, spare, off, want.Size)
	}, name, want, temp)
	if err != nil {
		return false
	}
	fsys.Remove(spare) // on failure, DropSpares removes it
	m.reused.Add(want.Size)
	return true
}

// openFrom opens a file of known size for reading from off.
func openFrom(fsys vfs.FS, name string, off, size int64) (io.ReadCloser, error) {
	in, err := fsys.Open(name)
	if err != nil {
		return nil, fmt.Errorf("store: %w", err)
	}
	return &fileReader{io.NewSectionReader(in, off, size-off), in}, nil
}
