package wal

import (
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/vfs"
)

// fill appends to a group until the disk is full. It returns the number of acknowledged entries,
// and the channel for the blocked append's result.
func fill(t *testing.T, w *WAL, id uint64, size int) (last uint64, waiting chan error) {
	t.Helper()
	g := w.Group(id)
	for next := g.Last() + 1; ; next++ {
		waiting = make(chan error, 1)
		go func() { waiting <- g.Append(entries(id, next, next, 1, size)) }()
		synctest.Wait()
		select {
		case err := <-waiting:
			check(t, err)
		default:
			return next - 1, waiting
		}
	}
}

func wantWaiting(t *testing.T, w *WAL, answer chan error) {
	t.Helper()
	time.Sleep(time.Hour)
	synctest.Wait()
	select {
	case err := <-answer:
		t.Fatalf("answered on a full disk: %v", err)
	default:
	}
	if w.Err() != nil || !vfs.IsFull(w.Stats().Full) {
		t.Fatalf("the log failed with %v and waits for %v", w.Err(), w.Stats().Full)
	}
}

// TestFullDisk: an append to a full disk waits, and continues once there is space. Acknowledged
// entries survive a crash on the full disk, and the log opens on it.
func TestFullDisk(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		m.SetTotal(12 * 8 * pageSize)
		w := open(t, m, small())
		_, waiting := fill(t, w, 1, 3000)
		wantWaiting(t, w, waiting)
		m.SetTotal(20 * 8 * pageSize)
		check(t, <-waiting)
		if w.Stats().Full != nil {
			t.Errorf("it still waits: %v", w.Stats().Full)
		}
		last, waiting := fill(t, w, 1, 3000)
		m = m.Crash(rand.New(rand.NewPCG(1, 1)), 0.5)
		w.Close()
		<-waiting

		w = open(t, m, small())
		synctest.Wait() // the recycler has found no space
		wantEntries(t, w.Group(1), entries(1, 1, last, 1, 3000))
		check(t, w.Group(2).Set("term", []byte("2"))) // in the reserved file
		check(t, w.Group(1).CutBelow(last+1))
		for next := w.Group(1).Next(); next < last+200; next++ { // which frees space
			check(t, w.Group(1).Append(entries(1, next, next, 1, 3000)))
			check(t, w.Group(1).CutBelow(next))
		}
		check(t, w.Close())
	})
}

// TestFullDiskFreesSegments: a log resumes as soon as its groups need less of it, even if the disk
// has no space for another file. Without the reserved file it could not start a segment, and so
// could not free the others.
func TestFullDiskFreesSegments(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		m.SetTotal(12 * 8 * pageSize)
		w := open(t, m, small())
		last, waiting := fill(t, w, 1, 3000)
		wantWaiting(t, w, waiting)
		check(t, w.Group(1).CutBelow(last))
		check(t, <-waiting)
		for next := last + 2; next < last+200; next++ {
			check(t, w.Group(1).Append(entries(1, next, next, 1, 3000)))
			check(t, w.Group(1).CutBelow(next))
		}
		check(t, w.Close())
	})
}

// TestFullDiskHurry: pending requests return when a node stops with a full disk.
func TestFullDiskHurry(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := vfs.NewMem()
		m.SetTotal(12 * 8 * pageSize)
		w := open(t, m, small())
		_, waiting := fill(t, w, 1, 3000)
		w.Hurry()
		if err := <-waiting; !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("answered with %v", err)
		}
		if err := w.Close(); !errors.Is(err, syscall.ENOSPC) {
			t.Fatalf("closed with %v", err)
		}
	})
}
