package spill

// The temporary file for the large values of a MemRowSet that do not fit in memory.

import (
	"fmt"
	"hash/crc32"
	"path"
	"sync/atomic"

	"nyala/internal/uncleared"
	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/internal/gather"
	"nyala/store/vfs"
)

// File holds values back to back, without a header: their offsets and checksums stay in memory. It
// is never synced, because a restart deletes it and replays the log.
//
// A column reads its values deep inside loops that cannot fail. So the file remembers its first read
// error, as a bufio.Writer does. Apply, a flush and the readers of package store check it before they
// return a result, and the tablet then stops.
type File struct {
	name   string
	owner  *disk.Directory
	file   vfs.File
	size   atomic.Int64 // written by Apply
	users  atomic.Int32 // the MemRowSet, and each reader
	failed atomic.Pointer[error]
}

// Create returns a file with one user, in a tablet's directory. The number makes its name unique.
func Create(fsys vfs.FS, dir string, owner *disk.Directory, number uint64) (*File, error) {
	f := &File{name: fmt.Sprintf("spilled-%d", number), owner: owner}
	f.owner.Use(f.name)
	var err error
	if f.file, err = fsys.Create(path.Join(dir, f.name)); err != nil {
		f.owner.Release(f.name)
		return nil, err
	}
	f.users.Store(1)
	return f, nil
}

// Name returns the file's name in the tablet's directory.
func (f *File) Name() string { return f.name }

// Add writes the values of a variable-length column, and returns a column that reads them back.
func (f *File) Add(c *batch.Column) (batch.Column, error) {
	c = c.Dense()
	v := &spilledValues{file: f, start: f.size.Load(), sums: make([]uint32, c.Rows)}
	n, err := f.file.WriteAt(c.Values[:c.Offsets[c.Rows]], v.start)
	if err != nil {
		return batch.Column{}, err
	}
	f.size.Add(int64(n))
	for row := range v.sums {
		v.sums[row] = crc32.Checksum(c.Bytes(row), castagnoli)
	}
	spilled := c.WithSpilled(v)
	v.offsets = spilled.Stored().Offsets
	return spilled, nil
}

// Bytes returns the size of the file. f may be nil.
func (f *File) Bytes() int64 {
	if f == nil {
		return 0
	}
	return f.size.Load()
}

// Err returns the first error of a read. f may be nil.
func (f *File) Err() error {
	if f == nil || f.failed.Load() == nil {
		return nil
	}
	return fmt.Errorf("store: read temporary file %s: %w", f.name, *f.failed.Load())
}

// TryHold adds a user, unless the last one has left.
func (f *File) TryHold() bool {
	for n := f.users.Load(); n > 0; n = f.users.Load() {
		if f.users.CompareAndSwap(n, n+1) {
			return true
		}
	}
	return false
}

// Release removes a user. After the last one, the sweep deletes the file. f may be nil.
func (f *File) Release() {
	if f != nil && f.users.Add(-1) == 0 {
		f.file.Close() // an error would concern only values that nobody needs
		f.owner.Release(f.name)
	}
}

// spilledValues are the values of one column of one batch.
type spilledValues struct {
	file    *File
	start   int64
	offsets []int32  // by row, from start
	sums    []uint32 // by row
}

// Read implements batch.Spilled.
func (v *spilledValues) Read(first, end int) []byte {
	values, err := v.read(first, end)
	if err != nil {
		v.file.failed.CompareAndSwap(nil, new(err))
	}
	return values
}

func (v *spilledValues) read(first, end int) ([]byte, error) {
	from, to := v.offsets[first], v.offsets[end]
	padded := uncleared.Bytes(int(to-from) + gather.SlackBytes)
	at := v.start + int64(from)
	values := padded[: to-from : len(padded)]
	clear(padded[len(values):])
	if n, err := v.file.file.ReadAt(values, at); n < len(values) {
		return nil, fmt.Errorf("got %d bytes at %d, want %d: %w", n, at, len(values), err)
	}
	for row := first; row < end; row++ {
		if got := crc32.Checksum(values[v.offsets[row]-from:v.offsets[row+1]-from], castagnoli); got != v.sums[row] {
			return nil, fmt.Errorf("at %d: crc %08x, want %08x", v.start+int64(v.offsets[row]), got, v.sums[row])
		}
	}
	return values, nil
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)
