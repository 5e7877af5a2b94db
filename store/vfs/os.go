package vfs

// The machine's file system, and its lock.

import (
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

// OS returns the file system of the machine. Relative names are relative to the working directory.
func OS() FS { return osFS{0o644} }

// PrivateOS is OS for files that only their owner may read. It creates them with mode 0600, and
// gives that mode to each file that it opens.
func PrivateOS() FS { return osFS{privateMode} }

const privateMode = 0o600

type osFS struct{ mode os.FileMode } // of new files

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

// SyncDir takes EINVAL for success: some network and FUSE file systems have no sync of directories, and answer so. What they keep of
// names after a power cut is theirs to say, and the log says that, once.
func (osFS) SyncDir(dir string) error {
	d, err := os.Open(filepath.FromSlash(dir))
	if err != nil {
		return err
	}
	err = d.Sync()
	if errors.Is(err, syscall.EINVAL) {
		unsynced.Do(func() {
			slog.Warn("the file system cannot sync directories: files that were made, renamed or deleted shortly before a power cut may be as before", "directory", dir, "error", err)
		})
		err = nil
	}
	if cerr := d.Close(); err == nil {
		err = cerr
	}
	return err
}

// unsynced is for the one warning of a process: each tablet has a directory.
var unsynced sync.Once

// Lock uses flock: the kernel releases it when the process dies, however it dies.
func (o osFS) Lock(name string) (io.Closer, error) {
	f, err := os.OpenFile(filepath.FromSlash(name), os.O_RDWR|os.O_CREATE, o.mode)
	if err != nil {
		return nil, err
	}
	for {
		err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
		if err != syscall.EINTR {
			break
		}
	}
	if err == nil {
		return f, nil
	}
	f.Close()
	if errors.Is(err, syscall.EWOULDBLOCK) {
		return nil, fmt.Errorf("%s: %w", name, ErrLocked)
	}
	return nil, fmt.Errorf("vfs: lock %s: %w", name, err)
}

// osFile calls the kernel through raw, which keeps the descriptor from being closed, and its
// number from being given to another file, while a call is in flight.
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
			_ = f.Chmod(info.Mode().Perm() & privateMode) // a file of another owner, or on a read-only disk, is still read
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
