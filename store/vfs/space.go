package vfs

// Free disk space, where the file system reports it.

import (
	"errors"
	"syscall"
)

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
