package vfs

// The platform's implementation of Sync and WritevAt.

import (
	"cmp"
	"errors"
	"io"
	"os"

	"golang.org/x/sys/unix"
)

// iovMax is the maximum number of buffers per system call (IOV_MAX).
const iovMax = 1024

// Sync calls fdatasync, which covers the data and size but not the timestamps.
func (f *osFile) Sync() error {
	if err := f.control(unix.Fdatasync); err != nil {
		return &os.PathError{Op: "fdatasync", Path: f.Name(), Err: err}
	}
	return nil
}

func (f *osFile) WritevAt(bufs [][]byte, off int64) (int, error) {
	total := 0
	for len(bufs) > 0 {
		k := min(len(bufs), iovMax)
		n, err := f.pwritev(bufs[:k], off+int64(total))
		total += n
		if err != nil {
			return total, &os.PathError{Op: "pwritev", Path: f.Name(), Err: err}
		}
		// The kernel may write less than requested. Skip the complete buffers, and write the rest
		// of the partial one separately.
		for k > 0 && n >= len(bufs[0]) {
			n -= len(bufs[0])
			bufs = bufs[1:]
			k--
		}
		if k > 0 {
			m, err := f.WriteAt(bufs[0][n:], off+int64(total))
			total += m
			if err != nil {
				return total, err
			}
			bufs = bufs[1:]
		}
	}
	return total, nil
}

func (f *osFile) pwritev(bufs [][]byte, off int64) (int, error) {
	var n int
	err := f.control(func(fd int) (err error) {
		n, err = unix.Pwritev(fd, bufs, off)
		return err
	})
	if err != nil {
		return 0, err
	}
	if n == 0 && len(bufs) == 1 && len(bufs[0]) > 0 {
		return 0, io.ErrShortWrite
	}
	return n, nil
}

// directFile is opened with O_DIRECT.
type directFile struct{ *osFile }

// OpenDirect implements DirectFS.
func (o osFS) OpenDirect(name string) (File, error) {
	f, err := o.open(name, os.O_RDWR|unix.O_DIRECT)
	if errors.Is(err, unix.EINVAL) {
		return o.open(name, os.O_RDWR)
	}
	if err != nil {
		return nil, err
	}
	return &directFile{f.(*osFile)}, nil
}

// WriteAt permanently falls back to buffered writes if the kernel rejects a direct one. The disk
// may need a larger alignment, or a short write may have ended unaligned.
func (f *directFile) WriteAt(p []byte, off int64) (int, error) {
	n, err := f.osFile.WriteAt(p, off)
	if !errors.Is(err, unix.EINVAL) {
		return n, err
	}
	if err := f.setPlain(); err != nil {
		return n, err
	}
	m, err := f.osFile.WriteAt(p[n:], off+int64(n))
	return n + m, err
}

func (f *directFile) setPlain() error {
	err := f.control(func(fd int) error {
		flags, err := unix.FcntlInt(uintptr(fd), unix.F_GETFL, 0)
		if err == nil {
			_, err = unix.FcntlInt(uintptr(fd), unix.F_SETFL, flags&^unix.O_DIRECT)
		}
		return err
	})
	if err != nil {
		return &os.PathError{Op: "fcntl", Path: f.Name(), Err: err}
	}
	return nil
}

// control makes a system call with the file's descriptor.
func (f *osFile) control(call func(fd int) error) (err error) {
	closed := f.raw.Control(func(fd uintptr) { err = retryInterrupted(func() error { return call(int(fd)) }) })
	return cmp.Or(err, closed)
}

// TryReadAt implements PageCached. It always fails on a file system without RWF_NOWAIT.
func (f *osFile) TryReadAt(b []byte, off int64) bool {
	n := 0
	err := f.raw.Control(func(fd uintptr) { n, _ = unix.Preadv2(int(fd), [][]byte{b}, off, unix.RWF_NOWAIT) })
	return err == nil && n == len(b)
}

// Prefetch implements PageCached. The read that follows reports any error.
func (f *osFile) Prefetch(off, n int64) {
	_ = f.control(func(fd int) error { return unix.Fadvise(fd, off, n, unix.FADV_WILLNEED) })
}
