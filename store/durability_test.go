package store

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math"
	"math/rand/v2"
	"path"
	"strings"
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// TestOrderOfCalls pins the durability order: write and sync the files, rename them, sync the
// directory, then append and sync the manifest. Sizes are omitted, because package rowset
// determines them.
func TestOrderOfCalls(t *testing.T) {
	rec := vfs.NewRecorder(vfs.NewMem())
	calls := func() string {
		var out strings.Builder
		last := ""
		for _, line := range strings.SplitAfter(rec.Take(), "\n") {
			if f := strings.Fields(line); len(f) == 3 && f[0] == "write" {
				line = "write " + f[1] + "\n"
			}
			if line != last {
				out.WriteString(line)
			}
			last = line
		}
		return out.String()
	}
	s := newSingle(t, rec)
	golden := func(what, want string) {
		t.Helper()
		if got := calls(); got != strings.TrimLeft(want, "\n") {
			t.Errorf("%s:\n%s", what, got)
		}
	}
	golden("a new tablet", `
mkdirall d
syncdir .
mkdirall d/3
syncdir d
create d/3/manifest.tmp
write d/3/manifest.tmp
sync d/3/manifest.tmp
rename d/3/manifest.tmp d/3/manifest
syncdir d/3
openfile d/3/manifest
`)
	s.apply(pairs(batch.Upsert, 1, 1), 100)
	s.flush(0)
	golden("a flush", `
create d/3/0000000000000002.flush.parquet
create d/3/0000000000000002.flush.keys
write d/3/0000000000000002.flush.parquet
write d/3/0000000000000002.flush.keys
sync d/3/0000000000000002.flush.parquet
sync d/3/0000000000000002.flush.keys
rename d/3/0000000000000002.flush.parquet d/3/0000000000000002.parquet
rename d/3/0000000000000002.flush.keys d/3/0000000000000002.keys
syncdir d/3
write d/3/manifest
sync d/3/manifest
`)
	s.apply(AdvanceEntry(200), 0)
	s.flush(0)
	golden("a flush of nothing", `
write d/3/manifest
sync d/3/manifest
`)
	d, body, _ := s.Manifest()
	other := newSingle(t, rec)
	rec.Take()
	_ = other
	empty := vfs.NewRecorder(vfs.NewMem())
	o := newSingle(t, empty)
	empty.Take()
	rec = empty
	if err := o.Prepare(context.Background(), body, func(_ context.Context, name string, off int64) (io.ReadCloser, error) {
		return s.OpenFile(name, off)
	}); err != nil {
		t.Fatal(err)
	}
	prepared := strings.ReplaceAll(calls(), "\n", "|")
	if err := o.Restore(d, body); err != nil {
		t.Fatal(err)
	}
	for _, part := range []string{"sync d/3/0000000000000002.parquet.", "sync d/3/0000000000000002.keys."} {
		if !strings.Contains(prepared, part) {
			t.Errorf("prepare: %s lacks %s", prepared, part)
		}
	}
	installed := calls()
	if i, j := strings.LastIndex(installed, ".fetch "), strings.Index(installed, "syncdir d/3\ncreate d/3/manifest.tmp\nwrite "+
		"d/3/manifest.tmp\nsync d/3/manifest.tmp\nrename d/3/manifest.tmp d/3/manifest\nsyncdir d/3\n"); i < 0 || j < i {
		t.Errorf("restore:\n%s", installed)
	}
}

// If the files or the manifest cannot be made durable, the work is retried, and nothing is reported
// as durable until it succeeds.
func TestFaultyDisk(t *testing.T) {
	broken := errors.New("broken disk")
	for _, rule := range []vfs.Rule{
		{Op: vfs.OpCreate, Path: "*.parquet"}, {Op: vfs.OpWrite, Path: "*.keys", Short: 10}, {Op: vfs.OpSync, Path: "*.parquet"},
		{Op: vfs.OpSync, Path: "*.keys"}, {Op: vfs.OpRename, Path: "*.parquet"}, {Op: vfs.OpRename, Path: "*.keys"},
		{Op: vfs.OpSyncDir, Path: "3"}, {Op: vfs.OpCreate, Path: "*.deletions"}, {Op: vfs.OpWrite, Path: "*.deletions", Short: 10},
		{Op: vfs.OpSync, Path: "*.deletions"}, {Op: vfs.OpRename, Path: "*.deletions"},
		{Op: vfs.OpOpen, Path: "*.keys"}, {Op: vfs.OpRead, Path: "*.keys"}, {Op: vfs.OpWrite, Path: "manifest", Short: 30},
		{Op: vfs.OpSync, Path: "manifest"},
	} {
		t.Run(string(rule.Op)+" "+rule.Path, func(t *testing.T) {
			mem := vfs.NewMem()
			faulty := vfs.NewFaulty(mem)
			s := newSingle(t, faulty)
			s.apply(pairs(batch.Upsert, 1, 1, 2, 2), 100)
			s.flush(0)
			s.apply(pairs(batch.Upsert, 1, 3), 200)
			s.apply(freezeCommand{after: s.mu.lastFreeze}.entry(), 0)
			rule.Err, rule.Count = broken, 2
			faulty.Add(rule)
			var failures int
			for range 10 {
				if len(s.mu.frozen) == 1 && s.mu.frozen[0].encoded != nil && len(s.mu.waiting) == 0 {
					f := s.mu.frozen[0]
					s.apply(s.commitOf(f).entry(), 0)
				}
				before := s.Durable().Index
				if err := s.work(); err != nil {
					failures++
					if !errors.Is(err, broken) || s.Durable().Index != before {
						t.Fatalf("got %v, durable %d after %d", err, s.Durable().Index, before)
					}
				}
			}
			if failures == 0 || len(s.mu.frozen) > 0 {
				t.Fatalf("%d failures, %d frozen", failures, len(s.mu.frozen))
			}
			s.want(100, "1=1 2=2 ")
			s.want(0, "1=3 2=2 ")
			durable := s.Durable()
			after := newSingle(t, mem.Crash(rand.New(rand.NewPCG(1, 1)), 0))
			if after.Durable().Index != durable.Index {
				t.Fatalf("durable %d after a crash, want %d", after.Durable().Index, durable.Index)
			}
			after.want(0, "1=3 2=2 ")
		})
	}
}

// A replica whose flush differs adopts the others' files, and finds concurrently deleted rows by
// key.
func TestDivergentFlushAdoptsLeaderFiles(t *testing.T) {
	a, b := newSingle(t, vfs.NewMem()), newSingle(t, vfs.NewMem())
	both := func(data []byte) {
		for _, s := range []*single{a, b} {
			if r := s.apply(bytes.Clone(data), 0); r.Outcome != Applied {
				t.Fatalf("got %+v", r)
			}
		}
	}
	both(pairs(batch.Upsert, 1, 1, 2, 2, 3, 3, 4, 4))
	both(pairs(batch.Upsert, 2, 5))
	both(freezeCommand{}.entry())
	both(pairs(batch.Upsert, 1, 6))
	both(pairs(batch.Delete, 3, 0))
	other := b.mu.frozen[0] // encode as if the deletions after the Freeze had preceded it
	saved := other.manifest
	other.manifest.Timestamp, other.manifest.Horizon = math.MaxInt64, math.MaxInt64
	if err := errors.Join(a.work(), b.work()); err != nil {
		t.Fatal(err)
	}
	other.manifest = saved
	f := a.mu.frozen[0]
	both(a.commitOf(f).entry())
	both(pairs(batch.Delete, 4, 0))
	streams := 0
	b.manager.options.Fetch = func(_ context.Context, _ ID, name string, off int64) (io.ReadCloser, error) {
		in, err := a.OpenFile(name, off)
		streams++
		if streams%2 == 1 && err == nil { // every other stream is interrupted
			return struct {
				io.Reader
				io.Closer
			}{io.LimitReader(in, 100), in}, nil
		}
		return in, err
	}
	if err := errors.Join(a.work(), b.work()); err != nil {
		t.Fatal(err)
	}
	for at := a.mu.last - 7; at <= a.mu.last; at++ {
		if got, want := b.rows(ScanOptions{At: at, Ordered: true}), a.rows(ScanOptions{At: at, Ordered: true}); got != want {
			t.Errorf("at %d: got %q, want %q", at, got, want)
		}
	}
	if a.Status().Hash != b.Status().Hash {
		t.Error("manifests differ")
	}
	if err := b.Status().Differs; err == nil ||
		!strings.Contains(err.Error(), "flush 3: files differ from the leader's: got [3 rows 2 parquet ") || a.Status().Differs != nil {
		t.Errorf("noticed %v", err)
	}
}

// A replica that compresses the same rows to different bytes adopts the leader's files, and does
// not count as divergent.
func TestDifferentCompressionIsNotDivergence(t *testing.T) {
	a, b := newSingle(t, vfs.NewMem()), newSingle(t, vfs.NewMem())
	w, err := b.manager.takeWorker(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	w.schema = pairSchema()
	if w.writer, err = rowset.NewWriter(w.schema, rowset.Options{Level: rowset.Default}); err != nil {
		t.Fatal(err)
	}
	b.manager.returnWorker(w)
	both := func(data []byte) {
		for _, s := range []*single{a, b} {
			if r := s.apply(bytes.Clone(data), 0); r.Outcome != Applied {
				t.Fatalf("got %+v", r)
			}
		}
	}
	var values []int64
	for i := range int64(2000) {
		values = append(values, i, i*i%97)
	}
	both(pairs(batch.Upsert, values...))
	both(freezeCommand{}.entry())
	if err := errors.Join(a.work(), b.work()); err != nil {
		t.Fatal(err)
	}
	f := a.mu.frozen[0]
	if f.encoded.added[0] == b.mu.frozen[0].encoded.added[0] {
		t.Fatal("both wrote the same bytes")
	}
	both(a.commitOf(f).entry())
	b.manager.options.Fetch = func(_ context.Context, _ ID, name string, off int64) (io.ReadCloser, error) {
		return a.OpenFile(name, off)
	}
	if err := errors.Join(a.work(), b.work()); err != nil {
		t.Fatal(err)
	}
	if b.Status().Differs != nil || a.Status().Hash != b.Status().Hash {
		t.Errorf("got %v, and hashes %s and %s", b.Status().Differs, a.Status().Hash, b.Status().Hash)
	}
}

func TestCheck(t *testing.T) {
	mem := vfs.NewMem()
	s := newSingle(t, mem)
	s.apply(pairs(batch.Upsert, 1, 1, 2, 2), 100)
	s.flush(0)
	s.apply(pairs(batch.Upsert, 1, 3), 200)
	s.flush(0)
	if p := Check(mem, "d"); len(p) != 0 {
		t.Fatal(p)
	}
	if p := Check(mem, "nowhere"); len(p) != 0 {
		t.Fatal(p)
	}
	var dump strings.Builder
	if err := DumpManifestFile(mem, "d/3/manifest", &dump); err != nil || strings.Count(dump.String(), "record ") != 3 ||
		!strings.Contains(dump.String(), "rows 2 dead 1") {
		t.Fatalf("%v\n%s", err, dump.String())
	}
	for _, name := range []string{manifest.ParquetName(2), manifest.KeysName(2), manifest.FileName} {
		f, err := mem.OpenFile(path.Join("d/3", name))
		if err != nil {
			t.Fatal(err)
		}
		var was [1]byte
		if _, err := f.ReadAt(was[:], 60); err != nil {
			t.Fatal(err)
		}
		flip := func(b byte) {
			if _, err := f.WriteAt([]byte{b}, 60); err != nil {
				t.Fatal(err)
			}
		}
		flip(was[0] ^ 4)
		p := Check(mem, "d")
		if len(p) != 1 || !errors.Is(p[0], rowset.ErrCorrupt) && !errors.Is(p[0], batch.ErrCorrupt) {
			t.Errorf("%s with a flipped bit: %v", name, p)
		}
		flip(was[0])
	}
	if err := mem.Remove(path.Join("d/3", manifest.KeysName(2))); err != nil {
		t.Fatal(err)
	}
	if p := Check(mem, "d"); len(p) != 1 {
		t.Errorf("a missing file: %v", p)
	}
}

// A failed attempt or a killed process leaves a manifest that can be read but is not durable. The next open
// relies on it: the log is truncated, and files that it does not list are deleted.
func TestOpenSyncsWhatItFinds(t *testing.T) {
	broken := errors.New("broken disk")
	// reopen opens the tablet, calls use, cuts the power, and expects to find the same manifest.
	reopen := func(t *testing.T, mem *vfs.Mem, use func(*single)) {
		t.Helper()
		s := newSingle(t, mem)
		use(s)
		m, err := manifest.Read(mem.Crash(rand.New(rand.NewPCG(1, 1)), 0), "d/3")
		if err != nil || m.Durable.Index != s.Durable().Index {
			t.Fatalf("after a power loss: got %+v, %v, want a manifest up to index %d", m, err, s.Durable().Index)
		}
	}
	t.Run("name", func(t *testing.T) {
		mem := vfs.NewMem()
		faulty := vfs.NewFaulty(mem)
		faulty.Add(vfs.Rule{Op: vfs.OpSyncDir, Path: "3", Err: broken})
		m, err := NewManager(ManagerOptions{FS: faulty, Dir: "d"})
		if err != nil {
			t.Fatal(err)
		}
		defer m.Close()
		if _, err := m.Open(Spec{ID: 3, Table: "t", Schema: pairSchema()}); !errors.Is(err, broken) {
			t.Fatalf("got %v, want %v", err, broken)
		}
		reopen(t, mem, func(s *single) { s.flush(0) })
	})
	t.Run("record", func(t *testing.T) {
		mem := vfs.NewMem()
		s := newSingle(t, unsyncedAppends{mem})
		s.apply(AdvanceEntry(100), 0)
		s.flush(0)
		reopen(t, mem, func(*single) {})
	})
	t.Run("garbage of a sleeping tablet", func(t *testing.T) {
		rec := vfs.NewRecorder(vfs.NewMem())
		s := newSingle(t, rec)
		s.apply(CloseEntry(0), 100)
		if err := s.Rest(); err != nil {
			t.Fatal(err)
		}
		for _, garbage := range []bool{false, true} {
			if garbage {
				if err := vfs.ReplaceFile(rec, "d/3/old.parquet", nil); err != nil {
					t.Fatal(err)
				}
			}
			rec.Take()
			if _, err := s.manager.load(s.spec, s.Durable().Index+1); err != nil {
				t.Fatal(err)
			}
			calls := rec.Take()
			if garbage && !strings.Contains(calls, "syncdir d/3\nremove d/3/old.parquet") || !garbage && strings.Contains(calls, "sync") {
				t.Errorf("with garbage: %v, got the calls:\n%s", garbage, calls)
			}
		}
	})
}

// neverSynced is the file of a process that is killed before its sync.
type neverSynced struct{ vfs.File }

func (neverSynced) Sync() error { return nil }

// TestBulkTabletSyncsNothingBeforeItsFlush cuts the power after the first flush, which allows the log
// to be truncated.
func TestBulkTabletSyncsNothingBeforeItsFlush(t *testing.T) {
	mem := vfs.NewMem()
	rec := vfs.NewRecorder(mem)
	m := newSingle(t, rec).manager
	rec.Take()
	tablet, err := m.load(Spec{ID: 4, Table: "t", Schema: pairSchema(), Bulk: true}, 0)
	if calls := rec.Take(); err != nil || strings.Contains(calls, "sync") {
		t.Fatalf("got %v after\n%s", err, calls)
	}
	s := &single{tablet, t}
	s.apply(pairs(batch.Upsert, 1, 1), 100)
	s.flush(0)
	if got, err := manifest.Read(mem.Crash(rand.New(rand.NewPCG(1, 1)), 0), "d/4"); err != nil || len(got.RowSets) != 1 {
		t.Fatalf("after a power loss: got %+v, %v, want a manifest with one rowset", got, err)
	}
}

// unsyncedAppends ignores the syncs of the files that are opened for appending, as a manifest is.
type unsyncedAppends struct{ vfs.FS }

func (u unsyncedAppends) OpenFile(name string) (vfs.File, error) {
	f, err := u.FS.OpenFile(name)
	if err != nil {
		return nil, err
	}
	return neverSynced{f}, nil
}
