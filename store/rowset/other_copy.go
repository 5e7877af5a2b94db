package rowset

// A file that is opened on demand, and whose damaged parts are read from another copy.

import (
	"errors"
	"fmt"
	"os"
	"sync"
	"sync/atomic"

	"nyala/store/vfs"
)

// OtherCopy reads len(b) bytes at off from another copy of a file. cause is the error of the local
// read.
type OtherCopy func(b []byte, off int64, cause error) error

// otherCopyAttempts is the number of attempts to read from another copy. Each may reach a different
// one.
const otherCopyAttempts = 3

// sharedFile is a file that other replicas also have. It lets a scan continue past a damaged
// page: the copies are identical, so another copy's page passes the same checksum. Restarting the
// scan on another replica would return duplicate rows, unless the entire response were buffered.
type sharedFile struct {
	name string
	size int64
	// unreadable is HandleOptions.Unreadable. It is nil for a local file.
	unreadable func(name string, cause error) error
	readAhead  *ReadAhead // likewise

	spare   atomic.Pointer[OtherCopy]
	current atomic.Pointer[ReaderAt] // nil before the first read and after renew; written under mu
	closed  atomic.Bool              // written under mu
	mu      struct {
		sync.Mutex
		fsys     vfs.FS
		opened   []ReaderAt // replaced files too, which may still be in use
		renewals int
	}
}

// readFunc fills b from off, or fails.
type readFunc func(b []byte, off int64) error

// newShared returns a file of a known size, without opening it. other may be nil.
func newShared(fsys vfs.FS, name string, size int64, other OtherCopy) *sharedFile {
	s := &sharedFile{name: name, size: size}
	s.mu.fsys = fsys
	s.spare.Store(&other)
	return s
}

// sharedOf returns a file that is already open.
func sharedOf(name string, size int64, r ReaderAt) *sharedFile {
	s := newShared(nil, name, size, nil)
	s.mu.opened = []ReaderAt{r}
	s.current.Store(&r)
	return s
}

// openShared opens a file and finds its size.
func openShared(fsys vfs.FS, name string) (*sharedFile, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, fmt.Errorf("rowset: %w", err)
	}
	size, err := f.Size()
	if err != nil {
		return nil, errors.Join(fmt.Errorf("rowset: %s: %w", name, err), f.Close())
	}
	return sharedOf(name, size, f), nil
}

// named adds the file's name to an error. Callers compare ErrNotCached directly.
func (s *sharedFile) named(err error) error {
	if err == nil || err == ErrNotCached {
		return err
	}
	return fmt.Errorf("rowset: %s: %w", s.name, err)
}

// renew makes the next read open the file again.
func (s *sharedFile) renew(fsys vfs.FS) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed.Load() {
		return s.named(os.ErrClosed)
	}
	s.mu.fsys = fsys
	s.mu.renewals++
	s.current.Store(nil)
	return nil
}

// open sets s.current, unless a concurrent open, renew or close intervenes.
func (s *sharedFile) open() error {
	s.mu.Lock()
	fsys, renewals := s.mu.fsys, s.mu.renewals
	s.mu.Unlock()
	if s.closed.Load() {
		return os.ErrClosed
	}
	f, err := fsys.Open(s.name)
	if err != nil {
		return err
	}
	size, err := f.Size()
	if err == nil && size != s.size {
		err = corrupt("got %d bytes, want %d", size, s.size)
	}
	s.mu.Lock()
	wanted := err == nil && renewals == s.mu.renewals && !s.closed.Load() && s.current.Load() == nil
	if wanted {
		s.mu.opened = append(s.mu.opened, f)
		s.current.Store(new(ReaderAt(f)))
	}
	s.mu.Unlock()
	if wanted {
		return nil
	}
	return errors.Join(err, f.Close())
}

// read is the readFunc of the local copy.
func (s *sharedFile) read(b []byte, off int64) error {
	for {
		if f := s.current.Load(); f != nil {
			return readAt(*f, b, off)
		}
		if err := s.open(); err != nil {
			return err
		}
	}
}

func (s *sharedFile) close() (err error) {
	s.mu.Lock()
	opened := s.mu.opened
	s.mu.opened = nil
	s.closed.Store(true)
	s.current.Store(nil)
	s.mu.Unlock()
	for _, f := range opened {
		err = errors.Join(err, f.Close())
	}
	return err
}

// fromAnyCopy calls load with the local copy, and then with other copies until it succeeds.
func (s *sharedFile) fromAnyCopy(load func(readFunc) error) error {
	return s.fromOtherCopy(load(s.read), load)
}

// fromOtherCopy calls load with other copies until it succeeds. It returns cause if no attempt
// does, or there is no other copy.
func (s *sharedFile) fromOtherCopy(cause error, load func(readFunc) error) error {
	other := *s.spare.Load()
	if other == nil || cause == nil || s.closed.Load() || errors.Is(cause, vfs.ErrNewerFormat) || errors.Is(cause, ErrUnavailable) {
		return cause
	}
	all := cause
	for range otherCopyAttempts {
		err := load(func(b []byte, off int64) error { return other(b, off, all) })
		if err == nil {
			return nil
		}
		if errors.Is(err, ErrUnavailable) {
			return err
		}
		all = errors.Join(all, fmt.Errorf("from another copy: %w", err))
	}
	if s.isRemote() {
		return s.unreadable(s.name, all)
	}
	return all
}

// readOtherCopy reads n bytes at off from other copies until use accepts them.
func (s *sharedFile) readOtherCopy(off int64, n int, cause error, use func(b []byte) error) error {
	return s.fromOtherCopy(cause, func(read readFunc) error {
		b := make([]byte, n)
		if err := read(b, off); err != nil {
			return err
		}
		return use(b)
	})
}

// readChecked fills b with bytes from off that pass check. It falls back to another copy of the
// file.
func (s *sharedFile) readChecked(b []byte, off int64, check func([]byte) error) error {
	err := s.read(b, off)
	if err == nil {
		err = check(b)
	}
	if err == nil {
		return nil
	}
	return s.readOtherCopy(off, len(b), err, func(other []byte) error {
		copy(b, other)
		return check(other)
	})
}

// tryRead is a readFunc that returns ErrNotCached unless the operating system has the bytes in memory.
func (s *sharedFile) tryRead(b []byte, off int64) error {
	if f := s.current.Load(); f == nil || !vfs.TryReadAt(*f, b, off) {
		return ErrNotCached
	}
	return nil
}

// readUnless is readChecked. With noWait, it returns ErrNotCached instead of waiting for the disk or
// another copy.
func (s *sharedFile) readUnless(noWait bool, b []byte, off int64, check func([]byte) error) error {
	if !noWait {
		return s.readChecked(b, off, check)
	}
	err := s.tryRead(b, off)
	if err == nil {
		err = check(b)
	}
	if err != nil {
		return ErrNotCached
	}
	return nil
}

// prefetch starts reading bytes that are needed soon.
func (s *sharedFile) prefetch(off, n int64) {
	if f := s.current.Load(); f != nil {
		vfs.Prefetch(*f, off, n)
	}
}
