package ordered

// The temporary file of an ordered scan.

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"path"
	"slices"
	"sync/atomic"

	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Temporary says where a scan may create its temporary file.
type Temporary struct {
	FS      vfs.FS
	Dir     string
	Numbers *atomic.Uint64 // makes its name unique
	Tablet  uint64         // for errors
	Log     *slog.Logger
}

// spoolFile stores queues of batches. It consists of extents, which are reused once they have been read.
//
// The file is created at the first write and unlinked while it is empty, so no row outlives the
// process. It keeps the rowsets whose rows it may contain, so a purge of those waits for it.
type spoolFile struct {
	Temporary
	columns []schema.Column
	file    vfs.File // nil until the first write
	size    int64
	free    []int64 // offsets of unused extents
	failed  bool    // it accepts no more batches, but can still be read
	disks   []*disk.RowSet
}

// spoolQueue is a FIFO of batches in a spoolFile. The zero value is empty.
type spoolQueue struct {
	extents    []int64
	sizes      []uint32 // of the stored batches
	first, end int      // the bytes in use, counted from the start of the first extent
}

func (q *spoolQueue) empty() bool { return len(q.sizes) == 0 }

const (
	extentBytes = 64 << 10
	// The file leaves 1/spoolFreeShare of the disk free. By default, ingestion pauses at a tenth.
	spoolFreeShare = 8
	// All such files use at most 1/spoolFilesShare of the process's descriptors.
	spoolFilesShare = 8
)

var spoolsOpen atomic.Int64

// push appends a batch to a queue, and reports whether it could.
func (f *spoolFile) push(q *spoolQueue, b *batch.Batch) bool {
	if f.failed {
		return false
	}
	if err := f.write(q, b); err != nil {
		f.failed = true
		f.Log.Warn("scan in key order is slow without its temporary file", "error", err)
	}
	return !f.failed
}

func (f *spoolFile) write(q *spoolQueue, b *batch.Batch) error {
	buf := spoolBlocks.Get().(*spoolBlock)
	defer spoolBlocks.Put(buf)
	if err := buf.encode(b); err != nil {
		return err
	}
	for len(q.extents)*extentBytes < q.end+len(buf.stored) {
		extent, err := f.allocate()
		if err != nil {
			return err
		}
		q.extents = append(q.extents, extent)
	}
	if err := q.transfer(buf.stored, q.end, f.file.WriteAt); err != nil {
		return err
	}
	q.sizes = append(q.sizes, uint32(len(buf.stored)))
	q.end += len(buf.stored)
	return nil
}

// pop removes the first batch of a queue.
func (f *spoolFile) pop(q *spoolQueue) (*batch.Batch, error) {
	b, err := f.read(q)
	if err != nil { // not wrapped, because io.EOF would end the scan
		return nil, fmt.Errorf("store: tablet %d: read the temporary file of a scan: %v", f.Tablet, err)
	}
	q.first += int(q.sizes[0])
	q.sizes = q.sizes[1:]
	done := q.first / extentBytes
	f.free, q.extents = append(f.free, q.extents[:done]...), q.extents[done:]
	q.first, q.end = q.first-done*extentBytes, q.end-done*extentBytes
	if q.empty() {
		f.free = append(f.free, q.extents...)
		*q = spoolQueue{}
	}
	return b, nil
}

func (f *spoolFile) read(q *spoolQueue) (*batch.Batch, error) {
	buf := spoolBlocks.Get().(*spoolBlock)
	defer spoolBlocks.Put(buf)
	buf.stored = slices.Grow(buf.stored[:0], int(q.sizes[0]))[:q.sizes[0]]
	if err := q.transfer(buf.stored, q.first, f.file.ReadAt); err != nil {
		return nil, err
	}
	return buf.decode(f.columns)
}

// transfer reads or writes b at a position in the queue's extents.
func (q *spoolQueue) transfer(b []byte, at int, do func([]byte, int64) (int, error)) error {
	for len(b) > 0 {
		n := min(len(b), extentBytes-at%extentBytes)
		if _, err := do(b[:n], q.extents[at/extentBytes]+int64(at%extentBytes)); err != nil {
			return err
		}
		b, at = b[n:], at+n
	}
	return nil
}

// allocate returns the offset of an unused extent.
func (f *spoolFile) allocate() (extent int64, _ error) {
	if last := len(f.free) - 1; last >= 0 {
		extent, f.free = f.free[last], f.free[:last]
		return extent, nil
	}
	if space, err := vfs.SpaceOf(f.FS, f.Dir); err == nil && space.Free < space.Total/spoolFreeShare {
		return 0, fmt.Errorf("the disk of %s has %d MiB free, want %d: enlarge it, or delete data",
			f.Dir, space.Free>>20, space.Total/spoolFreeShare>>20)
	}
	if f.file == nil {
		if err := f.create(); err != nil {
			return 0, err
		}
	}
	f.size += extentBytes
	return f.size - extentBytes, nil
}

func (f *spoolFile) create() error {
	if open := spoolsOpen.Load(); open >= int64(vfs.FileLimit()/spoolFilesShare) {
		return fmt.Errorf("%d temporary files are open: raise the limit of open files", open)
	}
	name := path.Join(f.Dir, fmt.Sprint("scan-", f.Numbers.Add(1), rowset.SpillSuffix))
	file, err := f.FS.Create(name)
	if err != nil {
		return err
	}
	if err := f.FS.Remove(name); err != nil && !errors.Is(err, fs.ErrNotExist) { // a sweep may be faster
		return errors.Join(err, file.Close())
	}
	f.file = file
	spoolsOpen.Add(1)
	return nil
}

// releaseLater releases a rowset when the file is closed.
func (f *spoolFile) releaseLater(d *disk.RowSet) { f.disks = append(f.disks, d) }

func (f *spoolFile) close() {
	if f.file != nil {
		_ = f.file.Close() // its content is no longer needed
		spoolsOpen.Add(-1)
	}
	disk.ReleaseAll(f.disks)
}
