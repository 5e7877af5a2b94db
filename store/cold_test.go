package store

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// bucket is cold storage in memory.
type bucket struct {
	mu       sync.Mutex
	objects  map[string][]byte
	requests int
	fails    func() bool // decides about each request; may be nil
	lost     map[string]string
}

func newBucket() *bucket { return &bucket{objects: map[string][]byte{}, lost: map[string]string{}} }

var errBucketDown = errors.New("503 Service Unavailable")

func (b *bucket) Read(_ context.Context, location string, off int64, into ...[]byte) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.requests++
	object, exists := b.objects[location]
	switch {
	case b.fails != nil && b.fails():
		return errBucketDown
	case !exists:
		return fs.ErrNotExist
	}
	for _, part := range into {
		if off+int64(len(part)) > int64(len(object)) {
			return ErrObjectShort
		}
		off += int64(copy(part, object[off:]))
	}
	return nil
}

func (b *bucket) Check(ID, string) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.fails != nil && b.fails() {
		return errBucketDown
	}
	return nil
}

func (b *bucket) Lost(_ ID, location, problem string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.lost[location] = problem
}

func (b *bucket) put(f ColdFile, in io.Reader) error {
	content, err := io.ReadAll(in)
	b.mu.Lock()
	defer b.mu.Unlock()
	if err == nil {
		b.objects[f.Location] = content
	}
	return err
}

func (b *bucket) setFails(fails func() bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.fails = fails
}

func (b *bucket) setDown(down bool) { b.setFails(func() bool { return down }) }

// failSome makes every third request fail, at random, until the function that it returns is called.
func (b *bucket) failSome(seed uint64) (end func()) {
	rng := rand.New(rand.NewPCG(seed, 5))
	b.setFails(func() bool { return rng.IntN(3) == 0 })
	return func() {
		synctest.Wait() // a later read must not join a request that fails
		b.setFails(nil)
	}
}

// named returns the location of the only object with a suffix.
func (b *bucket) named(t *testing.T, suffix string) string {
	t.Helper()
	names := slices.DeleteFunc(slices.Collect(maps.Keys(b.objects)), func(name string) bool { return path.Ext(name) != suffix })
	if len(names) != 1 {
		t.Fatalf("got the objects %q, want one %s", names, suffix)
	}
	return names[0]
}

const coldDirectory = "s3://lake/cold/cluster/1-1/3"

// coldSingle is a single with a bucket.
type coldSingle struct {
	*single
	bucket *bucket
}

func openColdSingle(tb testing.TB, fsys vfs.FS, s *schema.Schema, b *bucket) coldSingle {
	tb.Helper()
	m, err := NewManager(ManagerOptions{FS: fsys, Dir: "d", FlushBytes: 1 << 40, Cold: b})
	if err != nil {
		tb.Fatal(err)
	}
	tb.Cleanup(func() { m.cancel(); <-m.done; m.coldReader.Close() })
	t, err := m.load(Spec{ID: 3, Table: "t", Schema: s}, 0)
	if err != nil {
		tb.Fatal(err)
	}
	return coldSingle{&single{t, tb}, b}
}

const threeColdRows = "1=10 2=20 3=30 "

// newThreeColdRows returns a tablet with one cold rowset, and an empty cache.
func newThreeColdRows(t *testing.T) coldSingle {
	s := openColdSingle(t, vfs.NewMem(), pairSchema(), newBucket())
	s.apply(pairs(batch.Upsert, 1, 10, 2, 20, 3, 30), 100)
	s.flush(0)
	s.offload()
	return s
}

func (s coldSingle) upload() Offload {
	s.tb.Helper()
	o, err := s.Upload(coldDirectory, s.bucket.put)
	if err != nil {
		s.tb.Fatal(err)
	}
	return o
}

// offload makes all rowsets cold.
func (s coldSingle) offload() {
	s.tb.Helper()
	if o := s.upload(); len(o.Files) > 0 {
		if r := s.apply(o.Entry(0), 0); r.Outcome != Applied {
			s.tb.Fatalf("got %+v", r)
		}
	}
	if err := s.work(); err != nil {
		s.tb.Fatal(err)
	}
}

func (s coldSingle) restart() coldSingle { return openColdSingle(s.tb, s.fs, s.spec.Schema, s.bucket) }

// scanError returns the error with which a scan of all rows ends, or nil.
func (s coldSingle) scanError() error {
	scan, err := s.Scan(ScanOptions{Columns: []schema.ColumnID{1, 2}})
	if err != nil {
		return err
	}
	defer scan.Close()
	for err == nil {
		_, err = scan.Next()
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func (s coldSingle) wantUndamaged() {
	s.tb.Helper()
	if err := errors.Join(s.Err(), s.mu.damage()); err != nil {
		s.tb.Fatalf("the replica is taken for damaged: %v", err)
	}
}

func TestOffloadLeavesAStubThatOpensWithoutRequests(t *testing.T) {
	s := newThreeColdRows(t).restart()
	names, err := s.fs.List(s.dir)
	if want := []string{manifest.StubName(s.mu.disks[0].ID), manifest.FileName}; err != nil || !slices.Equal(names, want) {
		t.Fatalf("got the files %q, %v, want %q", names, err, want)
	}
	pruned := ScanOptions{Where: []rowset.Predicate{{Column: 2, Op: rowset.Greater, Values: []schema.Value{{Int: 30}}}}}
	if got, problems := s.rows(pruned), Check(s.fs, "d"); got != "" || problems != nil || s.bucket.requests != 0 {
		t.Fatalf("got the rows %q, the problems %v and %d requests, want none", got, problems, s.bucket.requests)
	}
	var stored int64
	for _, object := range s.bucket.objects {
		stored += int64(len(object))
	}
	if status := s.Status(); status.ColdBytes != stored || status.WarmBytes != 0 || status.Rows != 3 {
		t.Errorf("got %+v, want 3 rows and %d cold bytes", status, stored)
	}
	s.want(0, threeColdRows)
}

func TestOffloadIsRejectedWhenItIsStale(t *testing.T) {
	for name, c := range map[string]struct {
		meanwhile func(coldSingle)
		want      Outcome
	}{
		"closed":      {func(s coldSingle) { s.apply(CloseEntry(0), 0) }, Closed},
		"woken again": {func(s coldSingle) { s.apply(CloseEntry(0), 0); s.apply(OpenEntry(1, 0), 0) }, Superseded},
		"compacted":   {func(s coldSingle) { s.compactAll() }, Superseded},
		"cold":        {coldSingle.offload, Superseded},
	} {
		t.Run(name, func(t *testing.T) {
			s := openColdSingle(t, vfs.NewMem(), pairSchema(), newBucket())
			s.apply(pairs(batch.Upsert, 1, 10, 2, 20, 3, 30), 100)
			s.flush(0)
			uploaded := s.upload()
			c.meanwhile(s)
			if r := s.apply(uploaded.Entry(0), 0); r.Outcome != c.want {
				t.Fatalf("got %+v, want %v", r, c.want)
			}
		})
	}
}

func TestDamagedFileIsNotUploaded(t *testing.T) {
	s := openColdSingle(t, vfs.NewMem(), pairSchema(), newBucket())
	s.apply(pairs(batch.Upsert, 1, 10), 100)
	s.flush(0)
	flipByte(t, s.fs, path.Join(s.dir, manifest.ParquetName(s.mu.disks[0].ID)), 10)
	if _, err := s.Upload(coldDirectory, s.bucket.put); !errors.Is(err, rowset.ErrCorrupt) || len(s.bucket.objects) > 0 {
		t.Fatalf("got %v and %d objects", err, len(s.bucket.objects))
	}
	if s.mu.damage() == nil {
		t.Error("the file will not be copied from another replica")
	}
}

func flipByte(t *testing.T, fsys vfs.FS, name string, at int) {
	t.Helper()
	content, err := vfs.ReadFile(fsys, name)
	if err == nil {
		content[(at+len(content))%len(content)] ^= 1
		err = vfs.ReplaceFile(fsys, name, content)
	}
	if err != nil {
		t.Fatal(err)
	}
}

func TestUnreadableObjectIsNotLocalDamage(t *testing.T) {
	for name, c := range map[string]struct {
		harm    func(b *bucket, location string)
		problem string
	}{
		"outage":    {func(b *bucket, _ string) { b.setDown(true) }, ""},
		"missing":   {func(b *bucket, location string) { delete(b.objects, location) }, ObjectMissing},
		"truncated": {func(b *bucket, location string) { b.objects[location] = b.objects[location][:20] }, ObjectCorrupt},
		"corrupt":   {func(b *bucket, location string) { b.objects[location][30] ^= 1 }, ObjectCorrupt},
	} {
		t.Run(name, func(t *testing.T) {
			s := newThreeColdRows(t)
			location := s.bucket.named(t, rowset.ParquetSuffix)
			intact := bytes.Clone(s.bucket.objects[location])
			c.harm(s.bucket, location)
			if err := s.scanError(); !errors.Is(err, ErrColdUnavailable) || errors.Is(err, ErrDamaged) || unusable(err) {
				t.Fatalf("got %v", err)
			}
			if got := s.bucket.lost[location]; got != c.problem {
				t.Errorf("the object is reported as %q, want %q", got, c.problem)
			}
			s.wantUndamaged()
			s.bucket.setDown(false)
			s.bucket.objects[location] = intact
			s.want(0, threeColdRows)
		})
	}
}

func TestDamagedStubIsReportedAndReadFromTheObject(t *testing.T) {
	s := newThreeColdRows(t)
	stub := manifest.StubName(s.mu.disks[0].ID)
	content, _ := vfs.ReadFile(s.fs, path.Join(s.dir, stub))
	flipByte(t, s.fs, path.Join(s.dir, stub), bytes.LastIndex(content, []byte("PAR1"))-20) // in the footer
	s.want(0, threeColdRows)
	if !s.mu.isDamaged(stub) || len(s.bucket.lost) > 0 {
		t.Errorf("got the damage %v and the lost objects %v, want only the stub", s.mu.damage(), s.bucket.lost)
	}
}

// newManyColdRows returns a tablet whose key file is too large for its stub. Each key is its value.
func newManyColdRows(t *testing.T) coldSingle {
	s := openColdSingle(t, vfs.NewMem(), pairSchema(), newBucket())
	s.apply(segment(0, 0, 20_000), 100)
	s.flush(0)
	s.offload()
	return s
}

func TestApplyWaitsForColdStorage(t *testing.T) {
	key := schema.AppendKeyInt(nil, 7, 8)
	for name, c := range map[string]struct {
		entry []byte
		rows  int64
	}{
		"insert": {pairs(batch.Insert, 7, 1), 20_000},
		"upsert": {pairs(batch.Upsert, 7, 1), 20_000},
		"delete": {pairs(batch.Delete, 7, 0), 19_999},
		"erase":  {Erase{Keys: [][]byte{key}, AsOf: 100}.Entry(), 19_999},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				s := newManyColdRows(t)
				s.bucket.setDown(true)
				if _, err := s.Throttle(c.entry); !errors.Is(err, ErrColdUnavailable) {
					t.Errorf("a leader would propose it: %v", err)
				}
				applied := make(chan Result, 1)
				go func() { applied <- s.apply(c.entry, 0) }()
				time.Sleep(time.Hour)
				if err := s.scanError(); len(applied) > 0 || !s.WaitsForCold() || !errors.Is(err, ErrColdUnavailable) {
					t.Fatalf("the entry does not wait, or a scan gets %v", err)
				}
				s.bucket.setDown(false)
				if r := <-applied; r.Outcome != Applied || s.Status().Rows != c.rows || s.WaitsForCold() {
					t.Fatalf("got %+v and %d rows, want %d", r, s.Status().Rows, c.rows)
				}
				s.wantUndamaged()
			})
		})
	}
}

func TestStoppedReplicaNoLongerWaitsForColdStorage(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := newManyColdRows(t)
		s.bucket.setDown(true)
		time.AfterFunc(time.Minute, s.StopWaiting)
		if r := s.apply(pairs(batch.Upsert, 7, 1), 0); r.Outcome != Failed || errors.Is(s.Err(), ErrDamaged) {
			t.Fatalf("got %+v and %v", r, s.Err())
		}
		s.bucket.setDown(false)
		s = s.restart()
		if r := s.apply(pairs(batch.Upsert, 7, 1), 0); r.Outcome != Applied || s.Status().Rows != 20_000 {
			t.Fatalf("got %+v and %d rows", r, s.Status().Rows)
		}
	})
}

func TestFamilyDeletesOfColdRowsSurviveFailedRequests(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, rng, model := openColdSingle(t, vfs.NewMem(), qualifierSchema(), newBucket()), rand.New(rand.NewPCG(1, 2)), &familyModel{}
		for step := range int64(120) {
			entry := qualifiedEntry(model.draw(rng, 1+step/3+rng.Int64N(6)), model.draw(rng, 1+step/3+rng.Int64N(6)))
			emptyCache(s.manager)
			end := s.bucket.failSome(uint64(step))
			r := s.apply(entry, 0)
			end()
			s.want(r.Timestamp, model.String())
			if len(s.mu.disks) > 4 {
				s.compactAll()
			} else if step%3 == 0 {
				s.flush(0)
				s.offload()
			}
		}
	})
}

func TestInventoryProvesOnlyWhatTheReplicaHasReplaced(t *testing.T) {
	s := newThreeColdRows(t)
	name := path.Base(s.bucket.named(t, rowset.ParquetSuffix))
	_, hash, _ := strings.Cut(name, "-")
	want := func(when, name string, replaced bool) {
		t.Helper()
		if inventory, err := s.Inventory(); err != nil || inventory.HasReplaced(name) != replaced {
			t.Fatalf("%s: got %+v, %v, want replaced to be %v for %s", when, inventory, err, replaced, name)
		}
	}
	want("listed", name, false)
	want("a later rowset", fmt.Sprint(manifest.BaseName(100), "-", hash), false)
	want("a second output of an earlier compaction", fmt.Sprint(manifest.BaseName(manifest.OutputID(1, 1)), "-", hash), true)
	want("no object of a rowset", "notes.txt", false)
	scan, err := s.Scan(ScanOptions{})
	if err != nil {
		t.Fatal(err)
	}
	s.compactAll()
	s.flush(0)
	want("read by a scan", name, false)
	scan.Close()
	want("compacted", name, true)
	want("uploaded, and not yet recorded", path.Base(s.upload().Files[0].Location), false)
}

func TestImageHasTheRowsOfColdRowSets(t *testing.T) {
	for name, directory := range map[string]string{"to the disk": "", "to another directory": "s3://lake/other/c/2-2/3"} {
		t.Run(name, func(t *testing.T) {
			s := newThreeColdRows(t)
			image, saved := backUp(t, s.Tablet)
			other, rowSet := newBucket(), vfs.NewMem()
			open := func(_ context.Context, o Object, off int64) (io.ReadCloser, error) {
				return io.NopCloser(bytes.NewReader(saved[o.Hash][off:])), nil
			}
			m, err := NewManager(ManagerOptions{FS: rowSet, Dir: "d"})
			if err != nil {
				t.Fatal(err)
			}
			var copied sync.Mutex
			err = m.Import(t.Context(), ImportOptions{
				ID: 3, Image: image, Open: open, ColdDirectory: directory,
				Seed:    func(index uint64) (Durable, error) { return Durable{Index: index, Term: 1}, nil },
				Rename:  func(s offsets.Source) offsets.Source { return s },
				Copied:  func(bytes int64) { copied.Lock(); image.Bytes -= bytes; copied.Unlock() },
				PutCold: func(_ context.Context, f ColdFile) error { return other.put(f, bytes.NewReader(saved[f.Hash])) },
			})
			if err = errors.Join(err, m.Close()); err != nil || image.Bytes != 0 {
				t.Fatalf("got %v, and %d bytes that were not counted", err, image.Bytes)
			}
			restored := openColdSingle(t, rowSet, pairSchema(), other)
			restored.want(0, threeColdRows)
			if isCold := restored.Status().ColdBytes > 0; isCold != (directory != "") {
				t.Errorf("got %+v", restored.Status())
			}
		})
	}
}

// backUp returns the image of a tablet, and its objects by hash.
func backUp(t *testing.T, tablet *Tablet) (Image, map[string][]byte) {
	pin, err := tablet.Pin()
	if err != nil {
		t.Fatal(err)
	}
	defer pin.Release()
	saved := map[string][]byte{}
	for _, o := range pin.Objects() {
		in, err := pin.Open(o.Hash)
		if err != nil {
			t.Fatal(err)
		}
		if saved[o.Hash], err = io.ReadAll(o.Verified(in)); errors.Join(err, in.Close()) != nil {
			t.Fatal(err)
		}
	}
	return pin.Image, saved
}
