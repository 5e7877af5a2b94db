package vfs

// The operating system's file system, and file locks.

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"sort"
	"sync"
	"syscall"
)

// OS returns the operating system's file system. Relative names are relative to the working
// directory.
func OS() FS { return osFS{0o644} }

// PrivateOS is like OS, for files that only their owner may read. It creates files with mode 0600,
// and restricts each file that it opens to that mode.
func PrivateOS() FS { return osFS{privateMode} }

const privateMode = 0o600

type osFS struct{ mode os.FileMode } // the mode of new files

func (o osFS) Open(name string) (File, error) { return o.open(name, os.O_RDONLY) }

func (o osFS) Create(name string) (File, error) {
	return o.open(name, os.O_RDWR|os.O_CREATE|os.O_TRUNC)
}

func (o osFS) OpenFile(name string) (File, error) { return o.open(name, os.O_RDWR|os.O_CREATE) }

func (osFS) Rename(oldName, newName string) error {
	return os.Rename(filepath.FromSlash(oldName), filepath.FromSlash(newName))
}

func (osFS) Remove(name string) error { return os.Remove(filepath.FromSlash(name)) }

func (osFS) MkdirAll(dir string) error { return os.MkdirAll(filepath.FromSlash(dir), 0o755) }

func (osFS) List(dir string) ([]string, error) {
	d, err := os.Open(filepath.FromSlash(dir))
	if err != nil {
		return nil, err
	}
	defer d.Close()
	names, err := d.Readdirnames(-1)
	sort.Strings(names)
	return names, err
}

func (osFS) Stat(name string) (int64, error) {
	info, err := os.Stat(filepath.FromSlash(name))
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// SyncDir treats EINVAL as success, because some network and FUSE file systems cannot sync
// directories. Whether names survive a power loss then depends on the file system, so it logs a
// warning once.
func (osFS) SyncDir(dir string) error {
	d, err := os.Open(filepath.FromSlash(dir))
	if err != nil {
		return err
	}
	err = d.Sync()
	if errors.Is(err, syscall.EINVAL) {
		unsynced.Do(func() {
			slog.Warn("the file system cannot sync directories: a power loss may undo recent creations, renames and deletions of files",
				"directory", dir, "error", err)
		})
		err = nil
	}
	return cmp.Or(err, d.Close())
}

// unsynced limits the warning to once per process, because every tablet has a directory.
var unsynced sync.Once

// Lock uses flock: the kernel releases it when the process dies, however it dies.
func (o osFS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(filepath.FromSlash(name), os.O_RDWR|os.O_CREATE, o.mode)
	if err != nil {
		return nil, err
	}
	err = retryInterrupted(func() error { return syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB) })
	if err == nil {
		return f, nil
	}
	f.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("%s: %w", name, ErrLocked)
	}
	return nil, fmt.Errorf("vfs: lock %s: %w", name, err)
}

// osFile makes system calls through raw, which keeps the descriptor from being closed and reused
// while a call is in flight.
type osFile struct {
	*os.File
	raw syscall.RawConn
}

func (o osFS) open(name string, flag int) (File, error) {
	f, err := os.OpenFile(filepath.FromSlash(name), flag, o.mode)
	if err != nil {
		return nil, err
	}
	if o.mode == privateMode {
		if info, err := f.Stat(); err == nil && info.Mode().IsRegular() && info.Mode().Perm()&^privateMode != 0 {
			_ = f.Chmod(info.Mode().Perm() & privateMode) // on failure (another owner, a read-only disk), the file is still read
		}
	}
	raw, err := f.SyscallConn()
	if err != nil {
		f.Close()
		return nil, err
	}
	return &osFile{File: f, raw: raw}, nil
}

func (f *osFile) Size() (int64, error) {
	info, err := f.Stat()
	if err != nil {
		return 0, err
	}
	return info.Size(), nil
}

// retryInterrupted repeats a system call for as long as signals interrupt it.
func retryInterrupted(call func() error) error {
	for {
		if err := call(); err != syscall.EINTR {
			return err
		}
	}
}
