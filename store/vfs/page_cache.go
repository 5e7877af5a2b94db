package vfs

// Reads that depend on the operating system's page cache.

import "io"

// PageCached is a file that exposes the page cache.
type PageCached interface {
	// TryReadAt fills b if that needs no wait for the disk, and reports whether it did.
	TryReadAt(b []byte, off int64) bool
	// Prefetch starts reading n bytes into the page cache. It may block like any read.
	Prefetch(off, n int64)
}

// TryReadAt is PageCached.TryReadAt. It returns false for other files.
func TryReadAt(f io.ReaderAt, b []byte, off int64) bool {
	c, ok := f.(PageCached)
	return ok && c.TryReadAt(b, off)
}

// Prefetch is PageCached.Prefetch. It does nothing for other files.
func Prefetch(f io.ReaderAt, off, n int64) {
	if c, ok := f.(PageCached); ok {
		c.Prefetch(off, n)
	}
}

// Buffered returns fsys without direct I/O, so that what is written stays in the page cache.
func Buffered(fsys FS) FS { return struct{ FS }{fsys} }
