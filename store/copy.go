package store

// Copies files between replicas, and implements Prepare and Restore.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"time"

	"nyala/internal/codes"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// fetchAttempts is the number of attempts to fetch a file. Each resumes where the previous one
// stopped.
const fetchAttempts = 5

// download copies a file of another replica to a temporary name, checks its size and hash, and
// syncs it.
func download(ctx context.Context, fsys vfs.FS, fetch Fetcher, name string, want manifest.File, temp string) error {
	f, err := rowset.Create(fsys, temp, name)
	if err != nil {
		return fmt.Errorf("store: fetch %s: %w", name, err)
	}
	err = fetchInto(ctx, f, fetch, name, want)
	if err == nil {
		err = f.Sync()
	}
	if err := cmp.Or(err, f.Close()); err != nil {
		return fmt.Errorf("store: fetch %s: %w", name, err)
	}
	return nil
}

func fetchInto(ctx context.Context, f vfs.File, fetch Fetcher, name string, want manifest.File) (err error) {
	hasher := rowset.NewHasher().Expect(want.Size)
	var off int64
	var errs []error
	for range fetchAttempts {
		var n int64
		if n, err = fetchFrom(ctx, f, fetch, name, off, want.Size, hasher); err != nil {
			off += n
			errs = append(errs, err)
			if ctx.Err() != nil {
				return ctx.Err()
			}
			continue
		}
		got := manifest.File{Size: off + n, Hash: hasher.Sum()}
		if got == want {
			return nil
		}
		errs = append(errs, fmt.Errorf("got %d bytes of hash %s, want %d of %s: %w", got.Size, got.Hash, want.Size, want.Hash,
			rowset.ErrCorrupt))
		off = 0
		hasher.Reset()
	}
	return errors.Join(errs...)
}

// fetchFrom copies the bytes from off to size, and returns how many it has written and hashed.
func fetchFrom(ctx context.Context, f vfs.File, fetch Fetcher, name string, off, size int64, hasher *rowset.Hasher) (n int64, err error) {
	in, err := fetch(ctx, name, off)
	if err != nil {
		return 0, err
	}
	defer in.Close()

	block := rowset.TakeBlock()
	defer rowset.ReturnBlock(block)
	for {
		buf := block[:min(int64(len(block)), size-off-n+1)] // one extra byte detects an oversized response
		got, err := io.ReadFull(in, buf)

		// A short last block is normal. Whether the response ended too early depends on the size.
		if err == io.ErrUnexpectedEOF {
			err = io.EOF
		}
		if off+n+int64(got) > size {
			return n, fmt.Errorf("got more than the %d bytes of the file", size)
		}

		// Bytes that arrived before an error are kept, so that the next attempt resumes after them.
		if got > 0 {
			if _, writeErr := f.WriteAt(buf[:got], off+n); writeErr != nil {
				return n, writeErr
			}
			hasher.Write(buf[:got])
			n += int64(got)
		}

		switch {
		case err == io.EOF && off+n < size:
			return n, io.ErrUnexpectedEOF
		case err == io.EOF:
			return n, nil
		case err != nil:
			return n, err
		}
	}
}

// Prepare fetches the files of a manifest that this replica lacks, for a later Restore. It has no
// effect on readers. The files are kept, also over a restart, until a Restore succeeds, a manifest
// without them is prepared, or the copy is abandoned (copy_resume.go).
func (t *Tablet) Prepare(ctx context.Context, body []byte, fetch Fetcher) (err error) {
	defer func() { t.attempted(WorkCopy, err) }()
	t.preparing.Add(1)
	defer t.preparing.Add(-1)
	m, err := t.spec.parseManifest(body)
	if err != nil {
		return err
	}
	files := m.Files()
	t.files.Lock()
	t.discardPreparedLocked(files)
	t.files.Unlock()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := t.prepareFile(ctx, name, files[name], fetch); err != nil {
			return err
		}
	}
	t.manager.reached(Prepared)
	return nil
}

// prepareFile fetches a file, unless this replica has it.
func (t *Tablet) prepareFile(ctx context.Context, name string, want manifest.File, fetch Fetcher) error {
	temp := disk.PreparedName(name, want)
	t.files.Lock()
	verified, adopted := t.prepared[temp]
	have := verified || t.hasIntact(name, want)
	t.preparedAt = time.Now()
	t.files.Use(temp)
	t.files.Unlock()
	defer t.files.Release(temp)
	if have {
		return nil
	}
	if adopted && t.isComplete(temp, want) {
		t.manager.reused.Add(want.Size)
	} else if err := t.fetchPrepared(ctx, name, want, fetch); err != nil {
		return err
	}
	t.manager.reached(FileFetched)
	t.files.Lock()
	defer t.files.Unlock()
	if t.closing.Err() != nil {
		return nil
	}
	if _, used := t.prepared[temp]; !used {
		t.files.Use(temp)
	}
	t.prepared[temp] = true
	t.preparedAt = time.Now()
	return ctx.Err()
}

// fetchPrepared downloads a file, and makes its temporary name durable.
func (t *Tablet) fetchPrepared(ctx context.Context, name string, want manifest.File, fetch Fetcher) error {
	temp := path.Join(t.dir, disk.PreparedName(name, want))
	err := t.manager.refill(ctx, t.spec.ID, fetch, name, want, temp)
	if errors.Is(err, rowset.ErrCorrupt) && t.manager.options.Fetch != nil { // the sender may not know of its damage
		err = t.manager.refill(ctx, t.spec.ID, t.manager.fetcher(t.spec.ID), name, want, temp)
	}
	if err != nil {
		return err
	}
	if err := t.fs.SyncDir(t.dir); err != nil {
		return fmt.Errorf("store: fetch %s: %w", name, err)
	}
	return nil
}

// fetcher reads a tablet's files from any other replica.
func (m *Manager) fetcher(id ID) Fetcher {
	return func(ctx context.Context, name string, off int64) (io.ReadCloser, error) {
		return m.options.Fetch(ctx, id, name, off)
	}
}

// hasIntact reports whether the durable manifest lists a file, and no damage is known.
func (t *Tablet) hasIntact(name string, want manifest.File) bool {
	s := t.stateNow()
	return s.files[name] == want && !s.isDamaged(name)
}

// discardPreparedLocked releases the files that Prepare has fetched, except those in keep. The caller
// holds the directory's lock.
func (t *Tablet) discardPreparedLocked(keep map[string]manifest.File) {
	unwanted := maps.Clone(t.prepared)
	for _, name := range slices.Sorted(maps.Keys(keep)) {
		delete(unwanted, disk.PreparedName(name, keep[name]))
	}
	for _, temp := range slices.Sorted(maps.Keys(unwanted)) {
		delete(t.prepared, temp)
		t.files.Release(temp)
	}
}

func (spec *Spec) parseManifest(body []byte) (*manifest.Manifest, error) {
	m, err := manifest.Parse(body)
	if err == nil && m.Tablet != uint64(spec.ID) {
		err = fmt.Errorf("store: tablet %d: the manifest belongs to tablet %d", spec.ID, m.Tablet)
	}
	return m, err
}

// durableFiles returns the files that the durable manifest lists. The caller must not modify them.
func (t *Tablet) durableFiles() map[string]manifest.File {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.mu.files
}

// Restore durably installs another replica's manifest as the tablet's state. It needs the files
// that Prepare has fetched. The manifest must not be older than the local one. It may lack
// compactions that were executed here, which the log then repeats. Rejecting such a manifest could
// stall the tablet, because a new leader may need this replica before it can execute them itself.
func (t *Tablet) Restore(d Durable, body []byte) error {
	received, err := t.spec.parseManifest(body)
	if err != nil {
		return err
	}
	if received.Durable.Index != d.Index || received.Durable.Term != d.Term {
		return fmt.Errorf("store: tablet %d: restore: got a manifest of index %d term %d, want index %d term %d",
			t.spec.ID, received.Durable.Index, received.Durable.Term, d.Index, d.Term)
	}

	// The log up to the durable index may be truncated, so an older manifest could not be caught
	// up. Holding the directory's lock keeps a flush from raising that index after the check.
	t.files.Lock()
	defer t.files.Unlock()
	if now := t.Durable().Index; received.Durable.Index < now {
		return fmt.Errorf("store: tablet %d: restore: got a manifest of index %d, want at least this replica's index %d",
			t.spec.ID, received.Durable.Index, now)
	}

	// The files must durably have their final names before a manifest lists them.
	files := received.Files()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		want := files[name]
		if t.hasIntact(name, want) {
			continue
		}
		temp := disk.PreparedName(name, want)
		if !t.prepared[temp] {
			return fmt.Errorf("store: tablet %d: restore: %s is missing: Prepare must fetch it first", t.spec.ID, name)
		}
		if err := t.fs.Rename(path.Join(t.dir, temp), path.Join(t.dir, name)); err != nil {
			return fmt.Errorf("store: restore: %w", err)
		}
		delete(t.prepared, temp)
		t.files.Release(temp)
	}
	t.manager.reached(RestoreRenamed)
	if err := t.fs.SyncDir(t.dir); err != nil {
		return fmt.Errorf("store: restore: %w", err)
	}

	// The rowsets are opened before the manifest is written, so that a failure to open them leaves
	// the old state active. A failed write may still be durable, so the files of both manifests
	// then stay.
	fresh, err := t.stateOf(received)
	if err != nil {
		return err
	}
	err = t.manifest.Install(received, body)
	t.files.List(fresh.files, err)
	if err != nil {
		disk.ReleaseAll(fresh.disks)
		return err
	}

	t.replace(fresh)
	t.manager.reached(Restored)
	return nil
}

// replace swaps the entire state. Files that the new state does not need are deleted once no scan
// uses them.
func (t *Tablet) replace(fresh *state) {
	t.discardPreparedLocked(nil) // left from a manifest that was never installed
	t.lockTurn()
	t.mu.Lock() // also for the read, because errors are recorded without holding turn
	old := t.mu.state
	fresh.generation = old.generation + 1
	t.mu.state = *fresh
	t.notifyLocked()
	t.mu.Unlock()
	change := fresh.usage().Minus(old.usage()) // before Apply can modify the new state
	t.unlockTurn()
	t.manager.budget.Add(change)
	disk.ReleaseAll(old.disks)
	old.spillFiles().release()
	t.files.MarkDirty() // cancelled flushes leave temporary files
	t.log.Info("tablet restored", "index", fresh.durable.Index, "rowsets", len(fresh.disks))
	t.cancelProposal()
	t.wake()
}

// OpenFile opens a file at offset off, for another replica. The durable manifest, a lease or a
// waiting command must list it.
func (t *Tablet) OpenFile(name string, off int64) (io.ReadCloser, error) {
	s := t.stateNow()
	f, ok, extendLeases := t.files.OpenLeased(name, off > 0)
	if !ok {
		f, ok = s.files[name]
	}
	if !ok {
		f, ok = s.waitingFile(name)
	}
	if id := manifest.LogIndexOfFile(name); !ok && id != 0 && id <= max(s.durable.Index, s.committed) && s.files != nil {
		return nil, codes.Errorf(codes.FileCompacted, "store: tablet %d: file %s was compacted into another one", t.spec.ID, name)
	}
	if !ok {
		return nil, fmt.Errorf("store: tablet %d: file %q is not in the manifest", t.spec.ID, name)
	}
	if off < 0 || off > f.Size {
		return nil, fmt.Errorf("store: tablet %d: file %s: got offset %d, want at most its size, %d", t.spec.ID, name, off, f.Size)
	}
	in, err := openFrom(t.fs, path.Join(t.dir, name), off, f.Size)
	if err != nil {
		return nil, err
	}
	t.served.Store(new(time.Now()))
	return pacedReader{in, extendLeases}, nil
}

// waitingFile finds a file of a command that is not executed yet. The file is complete once it has
// this name, so other replicas need not wait until its deletions are carried over.
func (s *state) waitingFile(name string) (manifest.File, bool) {
	for _, w := range s.waiting {
		for _, a := range w.outputs() {
			if names := a.Names(); slices.Contains(names[:], name) {
				return a.Files()[slices.Index(names[:], name)], true
			}
		}
	}
	return manifest.File{}, false
}

func isCompacted(err error) bool { return codes.Find(err, codes.FileCompacted) != nil }

type fileReader struct {
	io.Reader
	io.Closer
}
