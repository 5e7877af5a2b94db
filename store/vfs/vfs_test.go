package vfs

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"syscall"
	"testing"
)

// The OS file system reports its free space, and wrappers pass it through.
func TestSpace(t *testing.T) {
	for _, fsys := range []FS{OS(), NewFaulty(NewRecorder(NewPool(OS(), 10)))} {
		s, err := SpaceOf(fsys, t.TempDir())
		if err != nil || s.Total <= 0 || s.Free < 0 || s.Free > s.Total {
			t.Errorf("%T: %+v, %v", fsys, s, err)
		}
	}
	if _, err := SpaceOf(struct{ FS }{OS()}, t.TempDir()); err != ErrNoSpaceKnown {
		t.Errorf("an FS that does not tell: %v", err)
	}
}

// A write to a full Mem is partial. Existing data can still be overwritten, and freed space can
// be reused.
func TestFullMemReturnsENOSPC(t *testing.T) {
	m := NewMem()
	if _, err := SpaceOf(m, "/"); err != ErrNoSpaceKnown {
		t.Fatalf("without a bound: %v", err)
	}
	m.SetTotal(4 * blockSize)
	m = m.Crash(rand.New(rand.NewPCG(1, 1)), 1)
	a, err := m.Create("/a")
	check(t, err)
	b, err := m.Create("/b")
	check(t, err)
	if _, err := a.WriteAt([]byte("x"), 0); err != nil {
		t.Fatal(err)
	}
	n, err := b.WriteAt(bytes.Repeat([]byte("y"), 4*blockSize), 0)
	if n != 3*blockSize || !errors.Is(err, syscall.ENOSPC) || !IsFull(err) {
		t.Fatalf("wrote %d, %v", n, err)
	}
	if s, err := SpaceOf(m, "/"); err != nil || s != (Space{0, 4 * blockSize}) {
		t.Fatalf("full: %+v, %v", s, err)
	}
	if _, err := a.WriteAt(make([]byte, blockSize), 0); err != nil {
		t.Fatalf("over what is there: %v", err)
	}
	check(t, m.Remove("/b"))
	if _, err := a.WriteAt(make([]byte, 3*blockSize), blockSize); err != nil {
		t.Fatalf("after a file was removed: %v", err)
	}
}
