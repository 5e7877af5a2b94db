package wal

// Recycled segment files, and the recycler that prepares them.

import (
	"errors"
	"fmt"
	"io"
	"math/bits"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"nyala/store/vfs"
)

// slot is a file that is recycled for one segment after another. An overwrite syncs faster than an
// append, because its blocks are already allocated.
type slot struct {
	name string   // without the directory
	file vfs.File // for reads, and for the writes of recovery

	// Guarded by its holder: the writer, the recycler, or the lists in WAL.mu.
	size   int64
	direct vfs.File // for direct I/O; nil until opened; equal to file if direct I/O is not used
}

const slotSuffix = ".wal"

// slotNumber returns the number in a slot's name, and whether the name is valid.
func slotNumber(name string) (uint64, bool) {
	digits, ok := strings.CutSuffix(name, slotSuffix)
	if !ok || len(digits) < 8 {
		return 0, false
	}
	n, err := strconv.ParseUint(digits, 10, 63)
	return n, err == nil
}

// readFull fills b, or reads up to the end of the file. A short file is not an error.
func readFull(file vfs.File, b []byte, off int64) (int, error) {
	n, err := file.ReadAt(b, off)
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return n, err
}

// close closes all handles. All relevant data was synced, so the error matters only to a caller
// that removes the file.
func (s *slot) close() error {
	err := s.file.Close()
	if s.direct != nil && s.direct != s.file {
		err = errors.Join(err, s.direct.Close())
	}
	return err
}

// openDirect opens a slot for writing, with direct I/O if drains are synced. The copy in the page
// cache is then of little use, and is the most expensive part of a write. If the file cannot be
// opened a second time, the existing handle is used.
func (w *WAL) openDirect(s *slot) {
	if s.direct != nil {
		return
	}
	if !w.opts.PageCache {
		if file, err := vfs.OpenDirect(w.fs, path.Join(w.dir, s.name)); err == nil {
			s.direct = file
			return
		}
	}
	s.direct = s.file
}

// gatherBytes is the maximum size of one direct write: large enough for the drains of a busy log,
// and small enough to stay in the CPU cache. The buffer grows with the drains.
const gatherFirst, gatherBytes = 64 << 10, 2 << 20

// write writes the buffers, which together must start and end at a multiple of pageSize. Direct I/O
// needs them in one aligned buffer. That copy stays in the CPU cache, and costs far less than one
// into the page cache.
func (s *slot) write(bufs [][]byte, off int64, gather *[]byte) (int, error) {
	if s.direct == s.file {
		return s.file.WritevAt(bufs, off)
	}

	// The buffer grows with the largest write, so a quiet log keeps little memory.
	all := 0
	for _, b := range bufs {
		all += len(b)
	}
	if len(*gather) < min(all, gatherBytes) {
		*gather = vfs.AlignedBytes(min(max(gatherFirst, 1<<bits.Len(uint(all-1))), gatherBytes))
	}

	total, used := 0, 0
	flush := func() error {
		n, err := s.direct.WriteAt((*gather)[:used], off+int64(total))
		total += n
		used = 0
		return err
	}
	for _, b := range bufs {
		for len(b) > 0 {
			if used == len(*gather) {
				if err := flush(); err != nil {
					return total, err
				}
			}
			n := copy((*gather)[used:], b)
			used += n
			b = b[n:]
		}
	}
	return total, flush()
}

// createSlot creates an empty file. Its directory entry is not durable yet.
func (w *WAL) createSlot() (*slot, error) {
	w.mu.Lock()
	w.mu.nextSlot++
	s := &slot{name: fmt.Sprintf("%08d%s", w.mu.nextSlot, slotSuffix)}
	w.mu.Unlock()
	file, err := w.fs.Create(path.Join(w.dir, s.name))
	if err != nil {
		return nil, fmt.Errorf("wal: create %s: %w", s.name, err)
	}
	s.file = file
	return s, nil
}

// takeSpare returns a file that is ready for a new segment, or nil if none may be used.
func (w *WAL) takeSpare() *slot {
	if !w.spareAllowed() {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if len(w.mu.spares) == 0 { // the recycler has just removed it
		return nil
	}
	s := w.mu.spares[0]
	w.mu.spares = slices.Delete(w.mu.spares, 0, 1)
	return s
}

// usage is the peak number of live segments in the current and the previous window.
type usage struct {
	since        time.Time
	most, before int
}

// usageWindow is longer than a log takes to grow and be truncated: tablets are flushed every two
// minutes or more often.
const usageWindow = 10 * time.Minute

// noteUsageLocked is called when a segment begins.
func (w *WAL) noteUsageLocked() {
	u := &w.mu.usage
	if now := time.Now(); now.Sub(u.since) >= usageWindow {
		u.since = now
		u.before = u.most
		u.most = 0
	}
	u.most = max(u.most, len(w.mu.segments))
}

// sparesMaxLocked returns how many free files to keep. A log that is truncated soon needs the space
// again. Removing files and preallocating new ones would double the writes, and a file system that
// discards freed blocks delays syncs while it does so.
func (w *WAL) sparesMaxLocked() int {
	if !w.opts.sparesFollow {
		return w.opts.SpareSegments
	}
	return max(w.opts.SpareSegments, max(w.mu.usage.most, w.mu.usage.before)+sparesAhead-len(w.mu.segments))
}

// sparesAhead is how many files are preallocated. Recycled segments add more, up to
// sparesMaxLocked.
const sparesAhead = 2

// runRecycler is the recycler goroutine. It recycles freed files, removes surplus ones, and
// preallocates new ones. After an error it waits for the next signal: the log works without spares,
// only more slowly, and the writer will notice a full or broken disk itself.
func (w *WAL) runRecycler() {
	defer close(w.recyclerDone)
	for {
		more, err := w.recycleOnce()
		if err != nil {
			w.mu.Lock()
			w.mu.stats.SpareError = err
			w.mu.Unlock()
		}
		if more && err == nil {
			continue
		}
		select {
		case <-w.recycleWanted:
		case <-w.closing:
			w.writeLastIndex()
			return
		}
	}
}

// recycleOnce performs one pending task, and reports whether there was one.
func (w *WAL) recycleOnce() (more bool, err error) {
	// The task is chosen under the lock, and performed without it, because each one does I/O.
	var file *slot
	var sync, reindex, keep, create bool
	w.mu.Lock()
	spares := len(w.mu.spares)
	sparesMax := w.sparesMaxLocked()
	switch {
	case w.mu.err != nil || w.mu.closed:
	case w.mu.syncFirst:
		// A freed file may be reused only when the header that no longer lists it is durable.
		sync = true
	case len(w.mu.freed) > 0:
		file = w.mu.freed[0]
		w.mu.freed = slices.Delete(w.mu.freed, 0, 1)
		// Do not keep a file that a huge record has enlarged.
		keep = spares < sparesMax && file.size <= w.opts.SegmentBytes && !w.isRetiredLocked(file.name)
	case spares > sparesMax:
		file = w.mu.spares[spares-1]
		w.mu.spares = w.mu.spares[:spares-1]
	default:
		quarantined := len(w.writer.quarantine) // free as soon as the current drain is synced
		create = spares+quarantined < min(sparesAhead, w.opts.SpareSegments)
		reindex = w.indexDueLocked()
	}
	w.mu.Unlock()

	switch {
	case sync:
		return true, w.syncAll()
	case reindex:
		_ = w.writeIndex(false) // without it, the next Open reads more
		if !create {
			return true, nil
		}
		fallthrough // frequent indexes must not starve the preallocation
	case create:
		keep = true
		if err = w.checkSpace(); err == nil {
			file, err = w.createSlot()
		}
		if err != nil {
			return true, err
		}
	case file == nil:
		return false, nil
	}
	return true, w.recycle(file, keep)
}

func (w *WAL) recycle(s *slot, keep bool) error {
	if !keep {
		w.opts.reached(SegmentRemoving)
		err := s.close()
		return errors.Join(err, w.remove(s.name))
	}
	w.opts.reached(SegmentFilling)
	err := w.fill(s)
	if err != nil && err != ErrClosed {
		// Do not reuse a file whose sync has failed.
		return errors.Join(err, s.close(), w.remove(s.name))
	}
	if err == nil {
		w.opts.reached(SegmentRecycled)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if err == nil && !w.isRetiredLocked(s.name) {
		w.mu.spares = append(w.mu.spares, s)
	} else {
		w.mu.freed = append(w.mu.freed, s) // retired meanwhile, or interrupted by Close: the next Open resumes it
	}
	return nil
}

// fill extends a file to its full size with zeros, and syncs it. It writes small chunks and syncs
// often, so that it never delays the writer's syncs for long.
func (w *WAL) fill(s *slot) error {
	const chunk, syncEvery = 256 << 10, 1 << 20
	if s.size >= w.opts.SegmentBytes {
		return nil
	}

	w.openDirect(s)
	zeros := vfs.AlignedBytes(int(min(chunk, w.opts.SegmentBytes)))
	if n := padded(s.size) - s.size; n > 0 {
		// A crash left a partial page, which only a buffered write can complete.
		if _, err := s.file.WriteAt(zeros[:n], s.size); err != nil {
			return err
		}
		s.size += n
	}

	// A header with the number 0 tells Open that the file was never used, and has not lost its
	// header. It borrows the aligned buffer, which must hold zeros again afterwards.
	if s.size == 0 {
		blank := segmentHeader{}
		header := zeros[:copy(zeros, blank.encode())]
		if err := s.append(header); err != nil {
			return err
		}
		clear(header)
	}

	var syncs int64 // of the writer, as of the last chunk
	for s.size < w.opts.SegmentBytes {
		before := s.size
		began := time.Now()
		if err := s.append(zeros[:min(int64(len(zeros)), w.opts.SegmentBytes-s.size)]); err != nil {
			return err
		}
		if before/syncEvery != s.size/syncEvery {
			if err := s.direct.Sync(); err != nil {
				return err
			}
		}
		if s.size < w.opts.SegmentBytes && !w.yieldDisk(time.Since(began), &syncs) {
			return ErrClosed
		}
	}

	// The writer does not sync the directory for a spare, so its name must be durable too.
	if err := s.direct.Sync(); err != nil {
		return err
	}
	return w.fs.SyncDir(w.dir)
}

// Filling a file at full speed would stall every commit until it is done. So the recycler sleeps
// fillRest times as long as it wrote, and at most fillRestMax.
const fillRest, fillRestMax = 15, 10 * time.Millisecond

// yieldDisk briefly yields the disk to the writer, unless the file being filled is needed next or
// other work is pending. Nor does it if the writer has not synced since the last call: a new node then
// has its files before its first rows arrive, instead of filling them beside those. It returns false if
// the log is closing.
func (w *WAL) yieldDisk(wrote time.Duration, syncs *int64) bool {
	w.mu.Lock()
	hurry := len(w.mu.spares) == 0 || len(w.mu.freed) > 0 || w.mu.syncFirst
	idle := w.mu.stats.Syncs == *syncs
	*syncs = w.mu.stats.Syncs
	w.mu.Unlock()

	if !hurry && !idle {
		time.Sleep(min(fillRest*wrote, fillRestMax))
	}
	select {
	case <-w.closing:
		return false
	default:
		return true
	}
}

func (s *slot) append(p []byte) error {
	n, err := s.direct.WriteAt(p, s.size)
	s.size += int64(n)
	return err
}
