package cold

// Presents a stub and two objects as the files of a rowset.

import (
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"nyala/store/rowset"
	"nyala/store/vfs"
)

// Files is the file system of one cold rowset. Only Open is meaningful.
type Files struct {
	vfs.FS                  // has the stub
	Stub    string          // its path
	Objects [2]*Object      // the Parquet file and the key file
	Damaged func(err error) // is called if the stub cannot be used
}

// Open opens one of the two files, by the suffix of name.
func (f *Files) Open(name string) (vfs.File, error) {
	i := slices.IndexFunc(suffixes[:], func(suffix string) bool { return strings.HasSuffix(name, suffix) })
	stub, extents, err := f.openStub()
	if err != nil {
		return nil, err
	}
	return &file{File: stub, extents: extents[i], object: f.Objects[i]}, nil
}

func (f *Files) openStub() (stub vfs.File, extents [2][2]extent, err error) {
	if stub, err = f.FS.Open(f.Stub); err != nil {
		return nil, extents, err
	}
	if extents, err = readExtents(stub); err != nil {
		return nil, extents, errors.Join(fmt.Errorf("%s: %w", f.Stub, err), stub.Close())
	}
	return stub, extents, nil
}

// OtherCopy returns the fallback for the bytes of file i that could not be read or verified. It requests
// them again, also if they came from the stub.
func (f *Files) OtherCopy(i int) rowset.OtherCopy {
	return func(b []byte, off int64, cause error) error {
		stub, extents, err := f.openStub()
		if err == nil {
			if _, inStub := find(extents[i], off, len(b)); inStub {
				err = cause
			}
			err = errors.Join(err, stub.Close())
		}
		if err != nil && !vfs.OutOfFiles(err) {
			f.Damaged(err)
		}
		f.Objects[i].forget(off, len(b))
		return f.Objects[i].read(b, off)
	}
}

// Close removes the blocks of both files from the cache.
func (f *Files) Close() {
	for _, o := range f.Objects {
		o.close()
	}
}

// file is an open cold file. It inherits Close, and the methods that fail, from the stub.
type file struct {
	vfs.File
	extents [2]extent
	object  *Object
}

// find returns where the stub has n bytes of a file, if it has all of them.
func find(extents [2]extent, off int64, n int) (at int64, ok bool) {
	for _, e := range extents {
		if e.Offset <= off && off+int64(n) <= e.Offset+e.Size {
			return e.at + off - e.Offset, true
		}
	}
	return 0, false
}

// Size implements vfs.File.
func (f *file) Size() (int64, error) { return f.object.size, nil }

// ReadAt implements vfs.File. Unlike a local file, it reads nothing if b extends beyond the end.
func (f *file) ReadAt(b []byte, off int64) (int, error) {
	if at, ok := find(f.extents, off, len(b)); ok {
		return f.File.ReadAt(b, at)
	}
	if !f.object.has(off, int64(len(b))) {
		return 0, io.EOF
	}
	if err := f.object.read(b, off); err != nil {
		return 0, err
	}
	return len(b), nil
}

// TryReadAt implements vfs.PageCached.
func (f *file) TryReadAt(b []byte, off int64) bool {
	if at, ok := find(f.extents, off, len(b)); ok {
		return vfs.TryReadAt(f.File, b, at)
	}
	return f.object.has(off, int64(len(b))) && f.object.readCached(b, off)
}

// Prefetch implements vfs.PageCached. It does not wait.
func (f *file) Prefetch(off, n int64) {
	if f.object.has(off, n) {
		f.object.prefetch(off, n)
	}
}
