package store

// Handles damaged files of an open tablet. Reads use another replica until the file is recopied.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"time"

	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// ErrDamaged is wrapped by every error that reports damage to a tablet's files: corrupt bytes, a
// missing or unreadable file, or a manifest that is older than the log allows. Manager.Repair fixes
// the damage if another replica has the files.
var ErrDamaged = errors.New("damaged")

// damageError wraps ErrDamaged but prints only its cause, which names the file and offset.
type damageError struct{ cause error }

func (e *damageError) Error() string   { return e.cause.Error() }
func (e *damageError) Unwrap() []error { return []error{ErrDamaged, e.cause} }

// damaged marks err as damage, unless the process is out of file descriptors or a newer release
// wrote the file.
func damaged(err error) error {
	if err == nil || errors.Is(err, ErrDamaged) || vfs.OutOfFiles(err) || errors.Is(err, vfs.ErrNewerFormat) {
		return err
	}
	return &damageError{err}
}

const (
	otherCopyTimeout = 5 * time.Second  // for a scan's or lookup's read from another replica
	recopyDelay      = 5 * time.Second  // before a failed copy is retried
	recopyTimeout    = 10 * time.Minute // for copying one file
)

// damagedFile is a damaged file of an open tablet. Reads use another replica until it is recopied.
type damagedFile struct {
	name    string
	gone    bool // the other replicas have replaced it; owned by the tablet's goroutine
	cause   error
	retryAt time.Time // time of the next attempt to copy it
}

// otherCopy returns the fallback for the damaged parts of a file, which reads another replica's.
func (t *Tablet) otherCopy(name string) rowset.OtherCopy {
	if t.manager.options.Fetch == nil {
		return nil
	}
	return func(b []byte, off int64, cause error) error {
		if !vfs.OutOfFiles(cause) {
			t.noteDamage(name, cause)
		}
		ctx, cancel := context.WithTimeout(context.Background(), otherCopyTimeout)
		defer cancel()
		f, err := t.manager.options.Fetch(ctx, t.spec.ID, name, off)
		if err != nil {
			return err
		}
		_, err = io.ReadFull(f, b)
		return errors.Join(err, f.Close())
	}
}

// noteDamage records that a file is damaged, and wakes the tablet's goroutine to recopy it.
func (t *Tablet) noteDamage(name string, cause error) {
	t.mu.Lock()
	_, listed := t.mu.files[name]
	isNew := listed && !t.mu.isDamaged(name)
	if isNew {
		t.mu.damagedFiles = append(t.mu.damagedFiles, &damagedFile{name: name, cause: cause})
	}
	t.mu.Unlock()
	if isNew {
		t.log.Error("file is damaged, it will be copied from another replica", "file", path.Join(t.dir, name), "error", cause)
		t.wake()
	}
}

func (s *state) isDamaged(name string) bool {
	return slices.ContainsFunc(s.damagedFiles, func(f *damagedFile) bool { return f.name == name })
}

// failIfUnrepairable stops the tablet after the command at index has failed, if a damaged file can
// no longer be copied. Repair then adopts another replica's manifest.
func (t *Tablet) failIfUnrepairable(index uint64) {
	t.lockTurn()
	defer t.unlockTurn()
	for _, f := range t.stateNow().damagedFiles {
		if f.gone {
			t.fail(Result{Index: index}, damaged(f.cause))
			return
		}
	}
}

// damagedNames returns the names of the files that are known to be damaged.
func (s *state) damagedNames() (names []string) {
	for _, f := range s.damagedFiles {
		names = append(names, f.name)
	}
	return names
}

// checkFiles checks that the files of a manifest exist with their sizes. It reads only those that have
// stopped the tablet before. Other damage is found by reads and by the scrubber.
func (t *Tablet) checkFiles(files map[string]manifest.File) error {
	suspects := t.files.Suspects()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		full := path.Join(t.dir, name)
		want := files[name]
		switch size, err := t.fs.Stat(full); {
		case err != nil:
			return fmt.Errorf("store: %w", err)
		case size != want.Size:
			return fmt.Errorf("store: %s: got its end at %d, want it at %d: %w", full, size, want.Size, rowset.ErrCorrupt)
		case slices.Contains(suspects, name):
			if err := verifyFile(t.fs, full, want); err != nil {
				return err
			}
		}
	}
	t.files.Suspect(nil)
	return nil
}

// repairOne copies one damaged file from another replica, if one is due.
func (t *Tablet) repairOne(ctx context.Context) (done bool) {
	now := time.Now()
	t.mu.RLock()
	i := slices.IndexFunc(t.mu.damagedFiles, func(f *damagedFile) bool { return !now.Before(f.retryAt) })
	var f *damagedFile
	if i >= 0 {
		f = t.mu.damagedFiles[i]
	}
	t.mu.RUnlock()
	if f == nil {
		return false
	}
	err := t.recopy(ctx, f.name)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		f.retryAt = now.Add(recopyDelay)
		f.gone = isCompacted(err)
		t.log.Warn("damaged file not copied yet", "file", f.name, "error", err, "again", recopyDelay)
		return false
	}
	t.mu.damagedFiles = slices.DeleteFunc(slices.Clone(t.mu.damagedFiles), func(o *damagedFile) bool { return o == f })
	t.log.Info("damaged file copied from another replica", "file", f.name)
	return true
}

// recopy replaces a file with another replica's copy, verified against the manifest.
func (t *Tablet) recopy(ctx context.Context, name string) error {
	want, listed := t.durableFiles()[name]
	if !listed {
		return nil
	}
	if t.manager.options.Fetch == nil {
		return fmt.Errorf("store: tablet %d: file %s is damaged, and there is no other replica to copy it from", t.spec.ID, name)
	}

	ctx, cancel := context.WithTimeout(ctx, recopyTimeout)
	defer cancel()

	// The temporary file needs a user, or a sweep would delete it. The download can take minutes,
	// so it runs without the directory's lock.
	temp := name + repairSuffix
	t.files.Lock()
	t.files.Use(temp)
	t.files.Unlock()
	defer t.files.Release(temp)
	if err := download(ctx, t.fs, t.manager.fetcher(t.spec.ID), name, want, path.Join(t.dir, temp)); err != nil {
		return err
	}

	t.files.Lock()
	defer t.files.Unlock()
	if t.durableFiles()[name] != want {
		return nil // a Restore has replaced the file
	}
	if err := t.fs.Rename(path.Join(t.dir, temp), path.Join(t.dir, name)); err != nil {
		return fmt.Errorf("store: replace a damaged file: %w", err)
	}
	if err := t.fs.SyncDir(t.dir); err != nil {
		return fmt.Errorf("store: replace a damaged file: %w", err)
	}

	// An open rowset would keep reading the damaged file through its old descriptor.
	for _, d := range t.diskRowSets() {
		if names, _ := d.LocalFiles(); slices.Contains(names, name) {
			return d.Renew()
		}
	}
	return nil
}

// damage returns the error of the tablet's first damaged file, or nil.
func (s *state) damage() error {
	if len(s.damagedFiles) == 0 {
		return nil
	}
	return s.damagedFiles[0].cause
}

// unusable reports whether err means that a file is missing or damaged, so that a retry would also
// fail.
func unusable(err error) bool { return errors.Is(err, rowset.ErrCorrupt) || isMissing(err) }
