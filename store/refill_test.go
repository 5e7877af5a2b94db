package store

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// TestRefill copies three files at once. One has an intact spare, and one a damaged spare.
func TestRefill(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const size = 3 << 20
		mem, content, hasher := vfs.NewMem(), bytes.Repeat([]byte{7}, size), rowset.NewHasher()
		hasher.Write(content)
		want := manifest.File{Size: size, Hash: hasher.Sum()}
		m, err := NewManager(ManagerOptions{FS: mem, Dir: "t", RefillRate: 1 << 20})
		for _, err := range []error{err, mem.MkdirAll("t/5"), vfs.ReplaceFile(mem, "t/5/good", content),
			vfs.ReplaceFile(mem, "t/5/bad", make([]byte, size)), m.SetAside(5)} {
			if err != nil {
				t.Fatal(err)
			}
		}
		defer m.Close()
		fetch := func(_ context.Context, _ string, off int64) (io.ReadCloser, error) {
			return io.NopCloser(bytes.NewReader(content[off:])), nil
		}
		began := time.Now()
		var all sync.WaitGroup
		for _, name := range []string{"good", "bad", "new"} {
			all.Go(func() {
				if err := m.refill(t.Context(), 5, fetch, name, want, name); err != nil || verifyFile(mem, name, want) != nil {
					t.Errorf("%s: got %v, or other bytes", name, err)
				}
			})
		}
		all.Wait()
		if copied, reused := m.Refilled(); copied != 2*size || reused != size || time.Since(began).Round(time.Second) != 6*time.Second {
			t.Errorf("copied %d bytes and reused %d in %s, want 6 MiB and 3 MiB in 6s", copied, reused, time.Since(began))
		}
		err = m.DropSpares([]string{"t"})
		if left, _ := mem.List("t"); err != nil || len(left)+len(m.Spares()) > 0 {
			t.Errorf("got %v, and %q is left", err, left)
		}
	})
}

// TestRefillsTakeTurns: however many replicas are copied, a peer is not asked for more files than it sends at once.
func TestRefillsTakeTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		content, hasher := []byte("rows"), rowset.NewHasher()
		hasher.Write(content)
		want := manifest.File{Size: int64(len(content)), Hash: hasher.Sum()}
		m, err := NewManager(ManagerOptions{FS: vfs.NewMem(), Dir: "t"})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()

		// The first attempt of each file fails, which must free its place too.
		var fetching atomic.Int64
		var all sync.WaitGroup
		for id := range ID(5 * refillsMax) {
			failed := false
			fetch := func(context.Context, string, int64) (io.ReadCloser, error) {
				defer fetching.Add(-1)
				if n := fetching.Add(1); n > refillsMax {
					t.Errorf("%d files are fetched at once", n)
				}
				time.Sleep(time.Second)
				if !failed {
					failed = true
					return nil, io.ErrClosedPipe
				}
				return io.NopCloser(bytes.NewReader(content)), nil
			}
			all.Go(func() {
				if err := m.refill(t.Context(), id, fetch, "file", want, fmt.Sprint("t/", id)); err != nil {
					t.Error(err)
				}
			})
		}
		all.Wait()
	})
}
