//go:build linux || darwin

package vfs

// Reads a disk's free space with statfs.

import (
	"os"
	"path/filepath"

	"golang.org/x/sys/unix"
)

// Space implements SpaceFS.
func (osFS) Space(name string) (Space, error) {
	var st unix.Statfs_t
	if err := retryInterrupted(func() error { return unix.Statfs(filepath.FromSlash(name), &st) }); err != nil {
		return Space{}, &os.PathError{Op: "statfs", Path: name, Err: err}
	}
	block := int64(st.Bsize)
	return Space{Free: int64(st.Bavail) * block, Total: int64(st.Blocks-st.Bfree+st.Bavail) * block}, nil
}
