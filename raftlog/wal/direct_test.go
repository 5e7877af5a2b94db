package wal

import (
	"errors"
	"path"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/vfs"
)

// plainFS hides a file system's support for direct I/O.
type plainFS struct{ vfs.FS }

// TestDirectIOWritesSameBytes writes one log with direct I/O and one without. The files are
// identical.
func TestDirectIOWritesSameBytes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		direct, plain := vfs.NewMem(), vfs.NewMem()
		calls := map[*vfs.Mem]string{}
		for mem, fsys := range map[*vfs.Mem]vfs.FS{direct: direct, plain: plainFS{plain}} {
			rec := vfs.NewRecorder(mem)
			fsys = fsysOf(fsys, rec)
			w := open(t, fsys, Options{SegmentBytes: 1 << 20, SpareSegments: 1, Salt: func() uint64 { return 7 }})
			synctest.Wait()
			for i, size := range []int{0, 1, 3000, 4096, 100_000, 700_000, 2 << 20, 5_000_001, 7} {
				check(t, w.Group(1).Append([]Record{entry(1, uint64(i+1), 1, size)}))
				synctest.Wait()
			}
			check(t, w.Close())
			calls[mem] = rec.Take()
		}
		names, err := direct.List("/wal")
		check(t, err)
		for _, name := range names {
			a, err := vfs.ReadFile(direct, path.Join("/wal", name))
			check(t, err)
			b, err := vfs.ReadFile(plain, path.Join("/wal", name))
			check(t, err)
			if string(a) != string(b) {
				t.Errorf("%s differs", name)
			}
		}
		if calls[direct] == calls[plain] {
			t.Error("the largest drain was not written in pieces: was any write direct?")
		}
	})
}

// fsysOf puts a recorder between the log and its memory.
func fsysOf(fsys vfs.FS, rec *vfs.Recorder) vfs.FS {
	if _, ok := fsys.(plainFS); ok {
		return plainFS{rec}
	}
	return rec
}

// TestReadsDuringDirectWrites reads from a real disk through the page cache, while segments are
// recycled and written with direct I/O. Every read returns the latest data.
func TestReadsDuringDirectWrites(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const groups, rounds, keep = 3, 150, 12
	dir := t.TempDir()
	opts := Options{SegmentBytes: 64 * pageSize, CacheBytes: -1, WriteTimeout: time.Minute}
	w, err := Open(vfs.OS(), dir, opts)
	check(t, err)
	size := func(i uint64) int { return int(i*7919) % 30_000 }
	write := func(id, i uint64) {
		g := w.Group(id)
		if err := g.Append([]Record{entry(id, i, 1, size(i))}); err != nil {
			t.Error(err)
			return
		}
		for j := max(i, keep) - keep + 1; j <= i; j++ {
			if r, err := g.Get(j); err != nil || !same(r, entry(id, j, 1, size(j))) {
				t.Errorf("group %d, after %d: get %d: %v", id, i, j, err)
				return
			}
		}
		if err := g.CutBelow(max(i+2, keep) - keep); err != nil {
			t.Error(err)
		}
	}
	var readers sync.WaitGroup
	var done atomic.Bool
	for id := range uint64(groups) {
		readers.Go(func() {
			for g := w.Group(id + 1); !done.Load(); runtime.Gosched() {
				// An entry that another goroutine truncates concurrently is not found, but never appears
				// corrupt.
				if _, err := g.Get(g.Last()); err != nil && !errors.Is(err, ErrNotFound) {
					t.Error(err)
					return
				}
			}
		})
	}
	recycling := func() bool {
		w.mu.Lock()
		defer w.mu.Unlock()
		return len(w.mu.freed) > 0
	}
	// The groups and the recycler keep in step. If one of them lagged, scheduling would decide how
	// many files are recycled.
	for i := uint64(1); i <= rounds && !t.Failed(); i++ {
		var writers sync.WaitGroup
		for id := range uint64(groups) {
			writers.Go(func() { write(id+1, i) })
		}
		writers.Wait()
		for recycling() && w.Err() == nil {
			runtime.Gosched()
		}
	}
	done.Store(true)
	readers.Wait()
	check(t, w.Close())
	if files, segments := w.mu.nextSlot, w.writer.number; files > segments/2 {
		t.Errorf("%d files for %d segments, want them to be used again", files, segments)
	}
	if w, err = Open(vfs.OS(), dir, opts); err != nil {
		t.Fatal(err)
	}
	for id := range uint64(groups) {
		for j := uint64(rounds - keep + 2); j <= rounds; j++ {
			wantEntries(t, w.Group(id+1), []Record{entry(id+1, j, 1, size(j))})
		}
	}
	check(t, w.Close())
}
