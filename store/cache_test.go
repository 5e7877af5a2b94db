package store

import (
	"cmp"
	"io"
	"math/rand/v2"
	"path"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// evict sometimes empties the cache of a replica. It uses its own random source, so that it does not
// change a seed's other choices.
func (m *model) evict(r *modelReplica) {
	if rand.New(rand.NewPCG(m.seed, uint64(len(m.log)))).IntN(3) == 0 {
		emptyCache(r.manager)
	}
}

func emptyCache(m *Manager) {
	m.budget.CacheOfFiles().SetLimit(0)
	m.budget.Lend(0)
}

// readCounter counts the bytes that are read from all files but manifests.
type readCounter struct {
	vfs.FS
	bytes atomic.Int64
}

type countedFile struct {
	vfs.File
	of *readCounter
}

func (c *readCounter) Open(name string) (vfs.File, error) {
	f, err := c.FS.Open(name)
	if err != nil || path.Base(name) == manifest.FileName {
		return f, err
	}
	return countedFile{f, c}, nil
}

func (f countedFile) ReadAt(b []byte, off int64) (int, error) {
	f.of.bytes.Add(int64(len(b)))
	return f.File.ReadAt(b, off)
}

// every returns a Write of every step-th key in [0, end), with one value.
func every(op batch.Op, step, end, value int64) []byte {
	var values []int64
	for k := int64(0); k < end; k += step {
		values = append(values, k, value)
	}
	return pairs(op, values...)
}

func (s *single) count(o ScanOptions) (n int, _ error) {
	sc, err := s.Scan(o)
	if err != nil {
		return 0, err
	}
	defer sc.Close()
	for {
		b, err := sc.Next()
		if err == io.EOF {
			return n, nil
		} else if err != nil {
			return n, err
		}
		n += b.Rows
	}
}

func TestOpenAndCountReadOnlyTheManifest(t *testing.T) {
	const rows = 50_000
	fsys := &readCounter{FS: vfs.NewMem()}
	s := newSingle(t, fsys)
	for _, step := range []int64{1, 2, 3} {
		s.apply(every(batch.Upsert, step, rows, step), 0)
		s.flush(0)
	}
	if _, body, _ := s.Manifest(); len(body) > 2<<10 || s.Status().Resident > 8<<10 {
		t.Errorf("%d dead rows: got a manifest of %d bytes, and %d in memory", s.Status().Deleted, len(body), s.Status().Resident)
	}
	fsys.bytes.Store(0)
	s = newSingle(t, fsys)
	if n, err := s.count(ScanOptions{}); n != rows || err != nil || fsys.bytes.Load() != 0 {
		t.Errorf("got %d rows and %v after reading %d bytes, want %d from the manifest", n, err, fsys.bytes.Load(), rows)
	}
	if got := s.rows(ScanOptions{Keys: [][]byte{schema.AppendKeyInt(nil, 40_000, 8)}}); got != "40000=2 " {
		t.Errorf("got %q", got)
	}
}

// corrupt inverts the bytes of a tablet's files with a suffix, in place.
func corrupt(t *testing.T, of *Tablet, suffix string) {
	t.Helper()
	for name := range of.durableFiles() {
		if !strings.HasSuffix(name, suffix) {
			continue
		}
		data, err := vfs.ReadFile(of.fs, path.Join(of.dir, name))
		f, opening := of.fs.OpenFile(path.Join(of.dir, name))
		if err := cmp.Or(err, opening); err != nil {
			t.Fatal(err)
		}
		for i := range data {
			data[i] ^= 0xff
		}
		if _, err := f.WriteAt(data, 0); cmp.Or(err, f.Close()) != nil {
			t.Fatal(err)
		}
	}
	emptyCache(of.manager)
}

// Apply reads a damaged file from another replica, and the file is repaired.
func TestApplyPassesDamagedFiles(t *testing.T) {
	for _, suffix := range []string{rowset.KeysSuffix, manifest.DeletionsSuffix} {
		synctest.Test(t, func(t *testing.T) {
			g := newGroup(t, ManagerOptions{FlushAge: time.Hour})
			defer g.close()
			g.write(1, 1, 2, 2, 3, 3)
			g.write(1, 2)
			if err := g.managers[0].Flush(t.Context(), 3); err != nil {
				t.Fatal(err)
			}
			g.equal(1)
			hurt := g.tablets[1]
			corrupt(t, hurt, suffix)
			if len(Check(hurt.fs, "d")) != 1 {
				t.Errorf("%s: got the problems %v, want one", suffix, Check(hurt.fs, "d"))
			}
			g.write(1, 3, 2, 3)
			g.equal(1)
			(&single{hurt, t}).want(0, "1=3 2=3 3=3 ")
			if problems := Check(hurt.fs, "d"); problems != nil {
				t.Errorf("%s: not repaired: %v", suffix, problems)
			}
		})
	}
}
