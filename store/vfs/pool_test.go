package vfs

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
)

// countingFS counts open files, and runs out of descriptors above most.
type countingFS struct {
	FS
	open, opened, most atomic.Int64
}

type countedFile struct {
	File
	fs *countingFS
}

func (c *countingFS) Open(name string) (File, error) {
	if c.open.Add(1) > c.most.Load() {
		c.open.Add(-1)
		return nil, &os.PathError{Op: "open", Path: name, Err: syscall.EMFILE}
	}
	c.opened.Add(1)
	f, err := c.FS.Open(name)
	if err != nil {
		c.open.Add(-1)
		return nil, err
	}
	return &countedFile{f, c}, nil
}

func (f *countedFile) Close() error {
	f.fs.open.Add(-1)
	return f.File.Close()
}

func poolOf(t *testing.T, files, limit int, most int64) (*countingFS, *Pool, []File) {
	c := &countingFS{FS: NewMem()}
	c.most.Store(most)
	p := NewPool(c, limit)
	var all []File
	for i := range files {
		name := fmt.Sprint(i)
		if err := ReplaceFile(c, name, []byte(name)); err != nil {
			t.Fatal(err)
		}
		f, err := p.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		all = append(all, f)
	}
	return c, p, all
}

func readName(f File, i int) error {
	want := fmt.Sprint(i)
	b := make([]byte, len(want))
	if n, err := f.ReadAt(b, 0); n != len(b) || string(b) != want {
		return fmt.Errorf("file %d: got %q, %v", i, b[:n], err)
	}
	if size, err := f.Size(); size != int64(len(want)) || err != nil {
		return fmt.Errorf("file %d: got a size of %d, %v", i, size, err)
	}
	return nil
}

func TestPoolKeepsFewFilesOpen(t *testing.T) {
	c, p, files := poolOf(t, 100, 10, 1000)
	var wg sync.WaitGroup
	for worker := range 8 {
		wg.Go(func() {
			rng := rand.New(rand.NewPCG(uint64(worker), 1))
			for range 2000 {
				i := rng.IntN(len(files))
				if err := readName(files[i], i); err != nil {
					t.Error(err)
				}
				if n := c.open.Load(); n > 10+8+8 { // idle, being read, about to be closed
					t.Errorf("%d files are open", n)
				}
			}
		})
	}
	wg.Wait()
	if n := c.open.Load(); n != 10 {
		t.Errorf("%d files are open when none is read, want 10", n)
	}
	for _, f := range files {
		if err := f.Close(); err != nil {
			t.Error(err)
		}
	}
	if n := c.open.Load(); n != 0 || p.mu.open != 0 || p.mu.idle.Len() != 0 {
		t.Errorf("%d files are open after all were closed; the pool counts %d, and %d idle", n, p.mu.open, p.mu.idle.Len())
	}
	if _, err := files[0].ReadAt(make([]byte, 1), 0); !errors.Is(err, os.ErrClosed) {
		t.Errorf("read of a closed file: %v", err)
	}
	if err := files[0].Close(); !errors.Is(err, os.ErrClosed) {
		t.Errorf("second close: %v", err)
	}
}

// A file that is read repeatedly is opened only once.
func TestPoolReusesOpenFiles(t *testing.T) {
	c, _, files := poolOf(t, 10, 10, 1000)
	for range 100 {
		for i, f := range files {
			if err := readName(f, i); err != nil {
				t.Fatal(err)
			}
		}
	}
	if n := c.opened.Load(); n != 10 {
		t.Errorf("files were opened %d times, want 10", n)
	}
}

// When the process runs out of descriptors, the pool closes its idle files.
func TestPoolClosesIdleFilesWhenOutOfDescriptors(t *testing.T) {
	c, p, files := poolOf(t, 10, 10, 10)
	if err := ReplaceFile(c, "more", []byte("x")); err != nil {
		t.Fatal(err)
	}
	more, err := p.Open("more")
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(readName(files[3], 3), more.Close()); err != nil {
		t.Error(err)
	}
	c.most.Store(0)
	if err := p.closeIdle(0); err != nil {
		t.Fatal(err)
	}
	if _, err := files[3].ReadAt(make([]byte, 1), 0); !OutOfFiles(err) {
		t.Errorf("without any descriptor: %v", err)
	}
	c.most.Store(10)
	if err := readName(files[3], 3); err != nil {
		t.Error(err)
	}
}

func TestPoolOfMissingFile(t *testing.T) {
	if _, err := NewPool(NewMem(), 1).Open("none"); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("got %v", err)
	}
}
