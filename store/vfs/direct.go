package vfs

// Direct I/O, which bypasses the page cache where that is supported.

import (
	"errors"
	"unsafe"

	"nyala/offsets/assert"
)

// DirectAlignment is the required alignment of the offset, length and memory of each write to a
// file from OpenDirect.
const DirectAlignment = 4096

// DirectFS is an FS that supports direct I/O. This saves CPU for data that is synced immediately
// and rarely read, because nothing is copied and the page cache need not grow.
type DirectFS interface {
	FS
	// OpenDirect opens an existing file for writing. Only WriteAt, Sync, Size and Close may be
	// used, and writes must respect DirectAlignment. A write is immediately visible through every
	// handle of the file, but durable only after a Sync of any of them. If the disk or file system
	// rejects direct I/O, writes use the page cache.
	OpenDirect(name string) (File, error)
}

// OpenDirect opens an existing file for direct I/O, or for buffered writes if fsys does not support
// it. The rules of DirectFS apply in both cases.
func OpenDirect(fsys FS, name string) (File, error) {
	if d, ok := fsys.(DirectFS); ok {
		return d.OpenDirect(name)
	}
	return fsys.OpenFile(name)
}

// CreateDirect creates or truncates a file that will be written once, sequentially, in large
// pieces. The full pages of an aligned write bypass the page cache. The remainder, usually the end
// of the file, does not.
func CreateDirect(fsys FS, name string) (File, error) {
	f, err := fsys.Create(name)
	if _, ok := fsys.(DirectFS); !ok || err != nil {
		return f, err
	}
	direct, err := OpenDirect(fsys, name)
	if err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return &pagesFile{File: f, direct: direct}, nil
}

// directMin returns the size from which direct I/O is cheaper than a buffered write. It is lower in
// tests, so that their small files use direct I/O too.
func directMin() int {
	if assert.Invariants {
		return DirectAlignment
	}
	return 128 << 10
}

// pagesFile holds a buffered and a direct handle of one file. A Sync of either makes the writes of
// both durable.
type pagesFile struct {
	File
	direct File
}

func (f *pagesFile) WriteAt(p []byte, off int64) (n int, err error) {
	if whole := len(p) &^ (DirectAlignment - 1); whole >= directMin() && isDirect(p[:whole], off) {
		if n, err = f.direct.WriteAt(p[:whole], off); err != nil || n == len(p) {
			return n, err
		}
	}
	k, err := f.File.WriteAt(p[n:], off+int64(n))
	return n + k, err
}

func (f *pagesFile) Close() error { return errors.Join(f.direct.Close(), f.File.Close()) }

// AlignedBytes returns n zero bytes at a multiple of DirectAlignment.
func AlignedBytes(n int) []byte {
	b := make([]byte, n+DirectAlignment)
	skip := -misalignment(b) & (DirectAlignment - 1)
	return b[skip : skip+n : skip+n]
}

func misalignment(b []byte) int {
	return int(uintptr(unsafe.Pointer(unsafe.SliceData(b))) & (DirectAlignment - 1))
}

// isDirect reports whether a write respects DirectAlignment.
func isDirect(p []byte, off int64) bool {
	return (misalignment(p)|len(p)|int(off%DirectAlignment))&(DirectAlignment-1) == 0
}
