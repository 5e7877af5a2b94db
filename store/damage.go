package store

// Damaged files of a running tablet: scans read another replica's bytes until the file is copied.
// All files are read once a day.

import (
	"context"
	"errors"
	"fmt"
	"io"
	"path"
	"slices"
	"sync"
	"time"

	"nyala/internal/wait"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// ErrDamaged is in every error that says that a tablet's files are damaged: bytes that changed, a
// file that is missing or cannot be read, a manifest older than the log allows. Manager.Repair
// mends it if another replica has the files.
var ErrDamaged = errors.New("damaged")

// damageError is an ErrDamaged with the text of its cause alone, which names the file and the
// offset.
type damageError struct{ cause error }

func (e *damageError) Error() string   { return e.cause.Error() }
func (e *damageError) Unwrap() []error { return []error{ErrDamaged, e.cause} }

// damaged marks err as damage, unless it says only that the process has too many files open, or that
// a later release wrote the file.
func damaged(err error) error {
	if err == nil || errors.Is(err, ErrDamaged) || vfs.OutOfFiles(err) || errors.Is(err, vfs.ErrNewerFormat) {
		return err
	}
	return &damageError{err}
}

const (
	otherCopyTimeout = 5 * time.Second  // for bytes of another replica that a scan or a lookup waits for
	copyAgainPause   = 5 * time.Second  // before a copy that failed is tried again
	copyAgainTimeout = 10 * time.Minute // for the copy of one file

	scrubFirst    = 10 * time.Minute // after the start, which has other work
	scrubInterval = 24 * time.Hour   // in which every file is read once
	scrubRest     = 20               // the pause after each read of 1 MiB, as a multiple of the time that it took
	scrubRestMin  = 50 * time.Millisecond
	mendLimit     = 10 * time.Minute // that a sleeping tablet stays open for its damaged files
)

// damagedFile is a damaged file of a running tablet. Reads get its bytes from another replica until
// it is copied.
type damagedFile struct {
	disk  *diskRowSet
	file  int // 0 Parquet, 1 keys
	cause error
	again time.Time // when its copy is tried next
}

// guard makes scans of d and lookups in it read the bytes of another replica where a file is
// damaged.
func (t *Tablet) guard(d *diskRowSet) {
	if t.manager.options.Fetch == nil {
		return
	}
	other := func(file int) rowset.OtherCopy {
		return func(b []byte, off int64, cause error) error {
			if !vfs.OutOfFiles(cause) {
				t.noteDamage(d, file, cause)
			}
			ctx, cancel := context.WithTimeout(context.Background(), otherCopyTimeout)
			defer cancel()
			f, err := t.manager.options.Fetch(ctx, t.spec.ID, d.names()[file], off)
			if err != nil {
				return err
			}
			_, err = io.ReadFull(f, b)
			return errors.Join(err, f.Close())
		}
	}
	d.RowSet.SetOtherCopies(other(0), other(1))
}

// noteDamage notes that a file of d is damaged, and wakes the tablet's goroutine to copy it.
func (t *Tablet) noteDamage(d *diskRowSet, file int, cause error) {
	t.mu.Lock()
	known := !slices.Contains(t.mu.disks, d) || slices.ContainsFunc(t.mu.damagedFiles, func(f *damagedFile) bool { return f.disk == d && f.file == file })
	if !known {
		t.mu.damagedFiles = append(t.mu.damagedFiles, &damagedFile{disk: d, file: file, cause: cause})
	}
	t.mu.Unlock()
	if !known {
		t.log.Error("file is damaged, it will be copied from another replica", "file", path.Join(t.dir, d.names()[file]), "error", cause)
		t.wake()
	}
}

// repairOne copies one damaged file from another replica, if one is due.
func (t *Tablet) repairOne(ctx context.Context) (done bool) {
	now := time.Now()
	t.mu.RLock()
	i := slices.IndexFunc(t.mu.damagedFiles, func(f *damagedFile) bool { return !now.Before(f.again) })
	var f *damagedFile
	if i >= 0 {
		f = t.mu.damagedFiles[i]
	}
	t.mu.RUnlock()
	if f == nil {
		return false
	}
	err := t.copyAgain(ctx, f.disk, f.file)
	t.mu.Lock()
	defer t.mu.Unlock()
	if err != nil {
		f.again = now.Add(copyAgainPause)
		t.log.Warn("damaged file not copied yet", "file", f.disk.names()[f.file], "error", err, "again", copyAgainPause)
		return false
	}
	t.mu.damagedFiles = slices.DeleteFunc(slices.Clone(t.mu.damagedFiles), func(o *damagedFile) bool { return o == f })
	f.disk.unreadable = false
	t.log.Info("damaged file copied from another replica", "file", f.disk.names()[f.file])
	return true
}

// copyAgain replaces a file of d by a copy of another replica's. The manifest says what its content
// must be.
func (t *Tablet) copyAgain(ctx context.Context, d *diskRowSet, file int) error {
	if t.manager.options.Fetch == nil {
		return fmt.Errorf("store: tablet %d: file %s is damaged, and there is no other replica to copy it from", t.spec.ID, d.names()[file])
	}
	ctx, cancel := context.WithTimeout(ctx, copyAgainTimeout)
	defer cancel()
	fetch := func(ctx context.Context, name string, off int64) (io.ReadCloser, error) {
		return t.manager.options.Fetch(ctx, t.spec.ID, name, off)
	}
	name, want := d.names()[file], d.files()[file]
	temp := name + mendSuffix
	if err := download(ctx, t.fs, fetch, name, want, path.Join(t.dir, temp)); err != nil {
		return err
	}
	t.lockDisk()
	defer t.unlockDisk()
	if t.durableFiles()[name] != want {
		t.remove(temp) // a Restore has replaced the file
		return nil
	}
	if err := t.fs.Rename(path.Join(t.dir, temp), path.Join(t.dir, name)); err != nil {
		return fmt.Errorf("store: replace a damaged file: %w", err)
	}
	if err := t.fs.SyncDir(t.dir); err != nil {
		return fmt.Errorf("store: replace a damaged file: %w", err)
	}
	if file == 1 {
		return d.RenewKeys(t.fs)
	}
	return d.RenewParquet(t.fs)
}

// damage is why a file of the tablet is damaged, or nil.
func (s *state) damage() error {
	if len(s.damagedFiles) == 0 {
		return nil
	}
	return s.damagedFiles[0].cause
}

// unusable tells whether an error means that a file is missing or damaged, so that another try
// would fail, too.
func unusable(err error) bool { return errors.Is(err, rowset.ErrCorrupt) || isMissing(err) }

// scrub reads every file of every tablet once in an interval, also of those that sleep, and has damaged
// ones copied. It reads one file at a time, with pauses. Manager.run waits for it.
func (m *Manager) scrub(ctx context.Context) {
	wait.Sleep(ctx, scrubFirst)
	for ctx.Err() == nil {
		begin := time.Now()
		for _, t := range m.Tablets() {
			t.scrub(ctx)
		}
		for id, open := range m.options.Asleep() {
			if err := scrubAsleep(ctx, open); err != nil {
				m.options.Logger.Warn("files of a sleeping tablet not checked", "tablet", uint64(id), "error", err)
			}
		}
		wait.Sleep(ctx, max(scrubInterval-time.Since(begin), time.Minute))
	}
}

// scrubAsleep does so for a tablet that sleeps. It is closed when nobody asks for it for a while, so
// this asks until all is read, and what was damaged is mended.
func scrubAsleep(ctx context.Context, open func() (*Tablet, error)) error {
	t, err := open()
	if err != nil || t == nil {
		return err
	}
	asking, done := context.WithCancel(ctx)
	var asked sync.WaitGroup
	asked.Go(func() {
		for wait.Sleep(asking, askAgain); asking.Err() == nil; wait.Sleep(asking, askAgain) {
			if _, err := open(); err != nil {
				return // it is said when it is opened the next time
			}
		}
	})
	t.scrub(ctx)
	for end := time.Now().Add(mendLimit); ctx.Err() == nil && t.Status().Damage != nil && time.Now().Before(end); {
		wait.Sleep(ctx, tick)
	}
	done()
	asked.Wait()
	return nil
}

// askAgain is how often a tablet that sleeps is asked for while its files are read.
const askAgain = 10 * time.Second

func (t *Tablet) scrub(ctx context.Context) {
	for _, d := range t.diskRowSets() {
		for i := range d.names() {
			t.scrubOne(ctx, d, i)
		}
	}
}

func (t *Tablet) scrubOne(ctx context.Context, d *diskRowSet, i int) {
	paced := pacedFS{t.fs, ctx}
	if err := verifyFile(paced, path.Join(t.dir, d.names()[i]), d.files()[i]); err != nil && ctx.Err() == nil {
		t.noteDamage(d, i, err)
	}
}

// pacedFS opens files that are read slowly.
type pacedFS struct {
	vfs.FS
	ctx context.Context
}

func (p pacedFS) Open(name string) (vfs.File, error) {
	f, err := p.FS.Open(name)
	if err != nil {
		return nil, err
	}
	return &pacedFile{f, p.ctx}, nil
}

// pacedFile rests after each read for scrubRest times as long as it took.
type pacedFile struct {
	vfs.File
	ctx context.Context
}

func (f *pacedFile) ReadAt(p []byte, off int64) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	begin := time.Now()
	n, err := f.File.ReadAt(p, off)
	wait.Sleep(f.ctx, max(scrubRest*time.Since(begin), scrubRestMin))
	return n, err
}
