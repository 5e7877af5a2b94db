package store

import (
	"cmp"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/vfs"
)

// interruptCopy copies two files, begins a third, and stops the node.
func interruptCopy(t *testing.T, from *single, crash bool) *vfs.Mem {
	mem, files := vfs.NewMem(), 0
	m, err := NewManager(ManagerOptions{FS: mem, Dir: "d"})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	to, err := m.Open(from.Spec())
	if err != nil {
		t.Fatal(err)
	}
	_, body, _ := from.Manifest()
	_ = to.Prepare(t.Context(), body, func(_ context.Context, name string, off int64) (io.ReadCloser, error) {
		files++
		if files > 2 {
			return nil, errors.New("interrupted")
		}
		return from.OpenFile(name, off)
	})
	if crash {
		return mem.Crash(rand.New(rand.NewPCG(1, 1)), 0)
	}
	return mem
}

func TestCopyKeepsFinishedFilesOverARestart(t *testing.T) {
	for _, c := range []struct {
		crash, damage bool
		kept          int
	}{{kept: 2}, {crash: true, kept: 2}, {damage: true, kept: 1}} {
		from, fetched := withDeadRow(t), 0
		to := newSingle(t, interruptCopy(t, from, c.crash))
		name := manifest.KeysName(from.mu.disks[0].ID)
		if c.damage {
			f := from.durableFiles()[name]
			if err := vfs.ReplaceFile(to.fs, to.dir+"/"+disk.PreparedName(name, f), make([]byte, f.Size)); err != nil {
				t.Fatal(err)
			}
		}
		d, body, _ := from.Manifest()
		err := to.Prepare(t.Context(), body, func(_ context.Context, name string, off int64) (io.ReadCloser, error) {
			fetched++
			return from.OpenFile(name, off)
		})
		if err := cmp.Or(err, to.Restore(d, body)); err != nil || len(from.durableFiles())-fetched != c.kept {
			t.Fatalf("%+v: fetched %d of %d files again: %v", c, fetched, len(from.durableFiles()), err)
		}
		to.want(0, "1=2 2=1 ")
	}
}

func TestFilesOfAnAbandonedCopyAreDeleted(t *testing.T) {
	for name, end := range map[string]func(*single) error{
		"purge": func(s *single) error { return s.Sweep(s.tb.Context(), 0) },
		"sleep": (*single).Rest,
		"time":  func(s *single) error { time.Sleep(copyAbandoned + tick); return s.work() },
	} {
		synctest.Test(t, func(t *testing.T) {
			to := newSingle(t, interruptCopy(t, withDeadRow(t), false))
			err := end(to)
			if names, _ := to.fs.List(to.dir); err != nil || len(names) != 1 {
				t.Errorf("%s: got the files %v, %v", name, names, err)
			}
		})
	}
}
