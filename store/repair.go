package store

// Repairs the files of a tablet that is not open, using other replicas.

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path"
	"slices"

	"nyala/store/batch"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// repairSuffix ends the name of a file that a repair fetches. The file is garbage until it is
// renamed.
const repairSuffix = ".mend"

func isMissing(err error) bool { return errors.Is(err, fs.ErrNotExist) }

// Repair fetches the missing or damaged files of a tablet that is not open from other replicas. If
// the manifest is damaged, or no replica has the files that it lists, another replica's manifest
// replaces it. Repair leaves an intact tablet unchanged. Open can be retried afterwards.
//
// first is the first index of the local log, as in OpenAbove. A manifest that ends before it is
// never accepted, so the tablet never loses acknowledged writes. The log and its votes are not
// changed. A manifest may be ahead of the log, because everything in it is committed.
func (m *Manager) Repair(ctx context.Context, spec Spec, first uint64) error {
	if m.Tablet(spec.ID) != nil {
		return fmt.Errorf("store: tablet %d cannot be repaired while it is open", spec.ID)
	}
	m.stopSweeps(spec.ID)
	dir := m.dirOf(spec.ID)
	file, own, err := manifest.Open(m.options.FS, dir, m.manifestReached)
	if err == nil {
		if err = checkManifest(own, spec.ID, first); err == nil {
			err = m.repairFiles(ctx, spec.ID, dir, own)
		}
		err = errors.Join(err, file.Close())
	}
	if err == nil || ctx.Err() != nil || errors.Is(err, vfs.ErrNewerFormat) {
		return err
	}
	least := max(first, 1) - 1
	if own != nil && own.Tablet == uint64(spec.ID) {
		least = max(least, own.Durable.Index)
	}
	if m.options.Manifest == nil {
		return fmt.Errorf("store: tablet %d: there is no other replica to repair it from: %w", spec.ID, err)
	}
	body, aerr := m.options.Manifest(ctx, spec.ID, least)
	if aerr != nil {
		return errors.Join(err, aerr)
	}
	return m.adoptManifest(ctx, spec, dir, body, least)
}

// checkManifest verifies that a manifest belongs to this tablet and reaches its log, which starts
// at first.
func checkManifest(m *manifest.Manifest, id ID, first uint64) error {
	switch {
	case m.Tablet != uint64(id):
		return fmt.Errorf("store: tablet %d: the manifest belongs to tablet %d: %w", id, m.Tablet, batch.ErrCorrupt)
	case m.Durable.Index+1 < first:
		return fmt.Errorf(
			"store: tablet %d: the manifest ends at index %d, want at least %d, where the log begins: it is an old copy or truncated: %w",
			id, m.Durable.Index, first-1, batch.ErrCorrupt)
	}
	return nil
}

// repairFiles fetches the files of a manifest that are missing or damaged.
func (m *Manager) repairFiles(ctx context.Context, id ID, dir string, of *manifest.Manifest) error {
	changed := false
	files := of.Files()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		why := verifyFile(m.options.FS, path.Join(dir, name), files[name])
		if why == nil {
			continue
		}
		if m.options.Fetch == nil {
			return why
		}
		m.options.Logger.Warn("copying a file from another replica", "tablet", uint64(id), "file", path.Join(dir, name), "reason", why)
		temp := path.Join(dir, name+repairSuffix)
		if err := m.refill(ctx, id, m.fetcher(id), name, files[name], temp); err != nil {
			return errors.Join(why, err)
		}
		if err := m.options.FS.Rename(temp, path.Join(dir, name)); err != nil {
			return fmt.Errorf("store: repair: %w", err)
		}
		changed = true
	}
	if !changed {
		return nil
	}
	if err := m.options.FS.SyncDir(dir); err != nil {
		return fmt.Errorf("store: repair: %w", err)
	}
	return nil
}

// verifyFile reads a file and checks its size and hash.
func verifyFile(fsys vfs.FS, name string, want manifest.File) error {
	return verifyFileAs(fsys, name, name, want)
}

// verifyFileAs verifies the file at fullPath, and calls it name in errors.
func verifyFileAs(fsys vfs.FS, fullPath, name string, want manifest.File) error {
	f, err := fsys.Open(fullPath)
	if err != nil {
		return fmt.Errorf("store: %w", err)
	}
	size, hash, err := rowset.HashFile(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("store: %s: %w", name, err)
	}
	if got := (manifest.File{Size: size, Hash: hash}); got != want {
		return fmt.Errorf("store: %s: got %d bytes of hash %s, want %d of %s: %w", name, got.Size, got.Hash, want.Size, want.Hash,
			rowset.ErrCorrupt)
	}
	return nil
}

// adoptManifest installs another replica's manifest in a tablet that is not open. Restore does the
// same for an open one.
func (m *Manager) adoptManifest(ctx context.Context, spec Spec, dir string, body []byte, least uint64) error {
	from, err := manifest.Parse(body)
	if err != nil {
		return err
	}
	if err := checkManifest(from, spec.ID, least+1); err != nil {
		return err
	}
	if err := vfs.MakeDir(m.options.FS, dir); err != nil {
		return fmt.Errorf("store: repair: %w", err)
	}
	if err := m.repairFiles(ctx, spec.ID, dir, from); err != nil {
		return err
	}
	if err := manifest.Install(m.options.FS, dir, from, body); err != nil {
		return err
	}
	m.options.Logger.Warn("adopted another replica's manifest", "tablet", uint64(spec.ID), "index", from.Durable.Index)
	return nil
}

// Extent is the durable index of a tablet's manifest, for tools and for comparison with the log.
type Extent struct {
	ID       ID
	Index    uint64
	Restored bool // it came from another replica and may be ahead of the log
}

// Extents reads the manifests of all tablets in dir. It skips tablets whose manifest is unreadable.
func Extents(fsys vfs.FS, dir string) ([]Extent, error) {
	ids, err := Directories(fsys, dir)
	if isMissing(err) {
		return nil, nil
	}
	var out []Extent
	for _, id := range ids {
		m, installed, err := manifest.ReadHead(fsys, path.Join(dir, fmt.Sprint(uint64(id))))
		if err == nil && m.Tablet == uint64(id) {
			out = append(out, Extent{ID: id, Index: m.Durable.Index, Restored: installed})
		}
	}
	return out, err
}
