package vfs

// The FS and File interfaces, and helpers for durable updates, free disk space and the files of
// newer releases.

import (
	"errors"
	"io"
	"io/fs"
	"math/bits"
	"path"
	"syscall"
)

var (
	// ErrLocked means that another owner, in this or another process, holds the lock.
	ErrLocked = errors.New("vfs: locked by another owner")
	// ErrCrashed is returned by a Mem and its files after a simulated power loss.
	ErrCrashed = errors.New("vfs: simulated power loss")
)

// FS is a file system. All methods are safe for concurrent use.
type FS interface {
	// Open opens an existing file for reading.
	Open(name string) (File, error)
	// Create opens a file for reading and writing, and truncates it if it exists.
	Create(name string) (File, error)
	// OpenFile opens a file for reading and writing, and creates it if it is absent.
	OpenFile(name string) (File, error)
	// Rename moves a file or directory. An existing file with the new name is replaced atomically.
	Rename(oldName, newName string) error
	// Remove removes a file or an empty directory.
	Remove(name string) error
	// MkdirAll creates a directory and any missing parents. It succeeds if they exist.
	MkdirAll(dir string) error
	// List returns the names in a directory, sorted, without the directory's own name.
	List(dir string) ([]string, error)
	// Stat returns the size of a file in bytes. The size of a directory is unspecified.
	Stat(name string) (size int64, err error)
	// SyncDir makes the entries of a directory durable, but not the contents of its files.
	SyncDir(dir string) error
	// Lock creates the file if necessary and locks it exclusively, until the closer is closed or
	// the process ends. If the lock is held, it returns ErrLocked immediately.
	Lock(name string) (io.Closer, error)
}

// File is an open file.
type File interface {
	io.ReaderAt
	io.WriterAt
	// Write writes at the file's position, which starts at 0, and advances it.
	io.Writer
	// WritevAt writes the buffers consecutively, starting at off. A short write returns an error.
	WritevAt(bufs [][]byte, off int64) (int, error)
	// Sync makes the contents and size of the file durable. After an error, the file's state is
	// unknown, and a later successful Sync proves nothing.
	Sync() error
	// Truncate changes the size; new bytes are zero.
	Truncate(size int64) error
	// Size returns the size in bytes.
	Size() (int64, error)
	Close() error
}

// MakeDir durably creates a directory and any missing parents. It also syncs the parents that
// already exist, because the process that created them may have been killed before syncing. It
// skips parents that it has no permission to open, which it cannot have created.
func MakeDir(fsys FS, dir string) error {
	if err := fsys.MkdirAll(dir); err != nil {
		return err
	}
	for d := path.Clean(dir); path.Dir(d) != d; d = path.Dir(d) {
		err := fsys.SyncDir(path.Dir(d))
		if err != nil && !errors.Is(err, fs.ErrPermission) {
			return err
		}
	}
	return nil
}

// ReadFile returns the contents of a file.
func ReadFile(fsys FS, name string) ([]byte, error) {
	f, err := fsys.Open(name)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	size, err := f.Size()
	if err != nil {
		return nil, err
	}
	data := make([]byte, size)
	if n, err := f.ReadAt(data, 0); err != nil && !(errors.Is(err, io.EOF) && int64(n) == size) {
		return nil, err
	}
	return data, nil
}

// ReplaceFile atomically and durably replaces a file's content. It writes and syncs a temporary
// file, renames it, and syncs the directory.
func ReplaceFile(fsys FS, name string, data []byte) error {
	temp := name + ".tmp"
	f, err := fsys.Create(temp)
	if err != nil {
		return err
	}
	if _, err = f.Write(data); err == nil {
		err = f.Sync()
	}
	cerr := f.Close()
	if err == nil {
		err = cerr
	}
	if err == nil {
		err = fsys.Rename(temp, name)
	}
	if err == nil {
		err = fsys.SyncDir(path.Dir(name))
	}
	return err
}

// ErrNewerFormat is wrapped by the error for a file that a newer release wrote. Such a file is not
// damaged, and must not be renamed, repaired or deleted.
var ErrNewerFormat = errors.New("it was written by a newer nyala: start that version again, and leave the files as they are")

// NewerVersion reports whether a file's version is that of a newer release. restChecks means that
// the file's checksum is valid with the known version, in which case a one-bit difference is
// damage.
func NewerVersion(got, known uint32, restChecks bool) bool {
	return got > known && !(restChecks && bits.OnesCount32(got^known) == 1)
}

// Space is a file system's capacity in bytes. As with df, space reserved for root is excluded.
type Space struct{ Free, Total int64 }

// ErrNoSpaceKnown means that an FS does not report its free space.
var ErrNoSpaceKnown = errors.New("vfs: the file system does not report its free space")

// SpaceFS is an FS that reports the space on the disk that holds a file or directory.
type SpaceFS interface {
	FS
	Space(name string) (Space, error)
}

// SpaceOf returns the space on the disk that holds a file or directory, or an error if it is
// unknown.
func SpaceOf(fsys FS, name string) (Space, error) {
	if s, ok := fsys.(SpaceFS); ok {
		return s.Space(name)
	}
	return Space{}, ErrNoSpaceKnown
}

// IsFull reports whether err means that the disk is full or the quota is exhausted. The same call
// may succeed later.
func IsFull(err error) bool {
	return errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT)
}
