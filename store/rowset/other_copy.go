package rowset

// An open file whose damaged parts are read from another copy.

import (
	"errors"
	"fmt"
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

// sharedFile is an open file that other replicas also have. It lets a scan continue past a damaged
// page: the copies are identical, so another copy's page passes the same checksum. Restarting the
// scan on another replica would return duplicate rows, unless the entire response were buffered.
type sharedFile struct {
	name  string
	size  int64
	first ReaderAt // the originally opened file
	spare atomic.Pointer[OtherCopy]
	fresh atomic.Pointer[vfs.File] // replaces first, if not nil
	mu    struct {
		sync.Mutex
		opened []vfs.File // all replacements, which stay open until close
		closed bool
	}
}

// SetOtherCopies sets the fallback for unreadable bytes of each file. Scans and lookups call the
// functions from their own goroutines.
func (r *RowSet) SetOtherCopies(parquet, keys OtherCopy) {
	r.parquet.spare.Store(&parquet)
	r.keys.Load().spare.Store(&keys)
}

// RenewParquet reopens the Parquet file by name, after it was replaced with identical content. Open
// scans continue with the new file.
func (r *RowSet) RenewParquet(fsys vfs.FS) error {
	defer r.parquet.cache.drop(false)
	return r.parquet.renew(fsys)
}

// RenewKeys is RenewParquet for the keys file.
func (r *RowSet) RenewKeys(fsys vfs.FS) error { return r.keys.Load().renew(fsys) }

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
	return &sharedFile{name: name, size: size, first: f}, nil
}

func (s *sharedFile) renew(fsys vfs.FS) error {
	f, err := fsys.Open(s.name)
	if err != nil {
		return fmt.Errorf("rowset: %w", err)
	}
	size, err := f.Size()
	if err == nil && size != s.size {
		err = corrupt("got %d bytes, want %d", size, s.size)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if err == nil && s.mu.closed {
		err = errors.New("closed concurrently")
	}
	if err != nil {
		return errors.Join(fmt.Errorf("rowset: %s: %w", s.name, err), f.Close())
	}
	s.mu.opened = append(s.mu.opened, f)
	s.fresh.Store(&f)
	return nil
}

// read fills b from off, or fails.
func (s *sharedFile) read(b []byte, off int64) error {
	f := s.first
	if fresh := s.fresh.Load(); fresh != nil {
		f = *fresh
	}
	return readAt(f, b, off)
}

func (s *sharedFile) close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.mu.closed = true
	err := s.first.Close()
	for _, f := range s.mu.opened {
		err = errors.Join(err, f.Close())
	}
	s.mu.opened = nil
	return err
}

// readOtherCopy reads n bytes at off from other copies until use accepts them. It returns cause if
// no attempt succeeds, or there is no other copy.
func (s *sharedFile) readOtherCopy(off int64, n int, cause error, use func(b []byte) error) error {
	spare := s.spare.Load()
	if spare == nil || cause == nil {
		return cause
	}
	b := make([]byte, n)
	for range otherCopyAttempts {
		err := (*spare)(b, off, cause)
		if err == nil {
			err = use(b)
		}
		if err == nil {
			return nil
		}
		cause = errors.Join(cause, fmt.Errorf("from another copy: %w", err))
	}
	return cause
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
