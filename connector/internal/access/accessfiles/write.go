package accessfiles

// Writing a file that a node, which may run as another user, must be able to read.

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"

	"nyala/store/vfs"
)

const private, public = 0o600, 0o644

// write replaces a file, and keeps its mode and owner. A new file gets the owner of its directory.
// Otherwise a command under sudo would leave the node with a file that it cannot read.
func write(path, content string, mode fs.FileMode) error {
	if target, err := filepath.EvalSymlinks(path); err == nil {
		path = target
	}
	dir := filepath.Dir(path)
	like, err := os.Stat(path)
	if err == nil {
		mode = like.Mode()
	} else if err = os.MkdirAll(dir, 0o755); err == nil {
		like, err = os.Stat(dir)
	}
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(dir, "."+filepath.Base(path))
	if err != nil {
		return err
	}
	defer os.Remove(f.Name())
	if owner, ok := like.Sys().(*syscall.Stat_t); ok {
		_ = f.Chown(int(owner.Uid), int(owner.Gid)) // only root may give a file away
	}
	_, err = f.WriteString(content)
	if err := errors.Join(err, f.Chmod(mode), f.Sync(), f.Close()); err != nil {
		return err
	}
	if err := os.Rename(f.Name(), path); err != nil {
		return err
	}
	return vfs.OS().SyncDir(dir)
}

// exists also reports a file that this user cannot see, so that it is never overwritten.
func exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist)
}

// lockDir waits for the lock of a file's directory. Closing the result releases it.
func lockDir(path string) (*os.File, error) {
	dir, err := os.Open(filepath.Dir(path))
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return dir, nil
}
