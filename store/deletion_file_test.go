package store

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math"
	"path"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/internal/disk"
	"nyala/store/internal/manifest"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// The tables of these tests have an integer key and an integer value. Rows are written as text, in the
// form that single.want expects: "1=2 2=1" is key 1 with value 2, and key 2 with value 1.

// rowsOfChunk is the number of rows whose deletions a deletion file stores together.
const rowsOfChunk = 1 << 15

// writeOf returns a Write of the rows in a text.
func writeOf(op batch.Op, rows string) []byte {
	var values []int64
	for row := range strings.FieldsSeq(rows) {
		var key, value int64
		if _, err := fmt.Sscanf(row, "%d=%d", &key, &value); err != nil {
			panic(fmt.Sprintf("got the row %q, want key=value: %v", row, err))
		}
		values = append(values, key, value)
	}
	return pairs(op, values...)
}

// compactAll compacts all rowsets.
func (s *single) compactAll() {
	s.tb.Helper()
	c, err := s.compact(context.Background(), s.mu.disks, &compactor{})
	if err != nil {
		s.tb.Fatal(err)
	}
	s.apply(c.entry(), 0)
	if err := s.work(); err != nil {
		s.tb.Fatal(err)
	}
}

// Deletions in several chunks, as lists and as bitmaps, keep their times through flushes, a split and
// restarts, with and without a cache.
func TestDeletionsKeepTheirTimes(t *testing.T) {
	const (
		rows       = 2*rowsOfChunk + 1000
		insertTime = 100
		firstKey   = 77 // of the scans, which then start in the middle of a bitmap's word
	)
	mem := vfs.NewMem()
	s := newSingle(t, mem)
	s.apply(every(batch.Upsert, 1, rows, 0), insertTime)
	s.flush(0)

	// The model has the first delete time of each key, or 0. A scan at any earlier time must agree
	// with it.
	deletedAt := make([]Timestamp, rows)
	readTimes := []Timestamp{insertTime}
	check := func(when string) {
		t.Helper()
		for _, at := range readTimes {
			want := len(slices.DeleteFunc(slices.Clone(deletedAt[firstKey:]), func(d Timestamp) bool { return d != 0 && d <= at }))
			if got, err := s.count(ScanOptions{At: at, From: schema.AppendKeyInt(nil, firstKey, 8)}); got != want || err != nil {
				t.Fatalf("%s, at %d: got %d rows and %v, want %d", when, at, got, err, want)
			}
		}
		if problems := Check(mem, "d"); problems != nil {
			t.Fatalf("%s: %v", when, problems)
		}
	}

	// Each round deletes every step-th key. Small steps produce bitmaps, and large ones lists. The
	// times grow by a byte in each round, so that they are stored in various widths. The last round
	// stays in memory.
	for i, step := range []int64{7, 5000, 11, 997, 40_001, 3} {
		at := s.apply(every(batch.Delete, step, rows, 0), 1000<<(8*i)).Timestamp
		for key := int64(0); key < rows; key += step {
			deletedAt[key] = cmp.Or(deletedAt[key], at)
		}
		readTimes = append(readTimes, at)
		if step != 3 {
			s.flush(0)
		}
		check(fmt.Sprint("step ", step))
	}

	// Outputs of 40,000 rows do not end where a chunk does, so the deletions move to other
	// positions.
	s.manager.options.FileBytes = 40_000 * rowBytesMin
	s.compactAll()
	if st := s.Status(); st.RowSets != 2 || st.Height != 1 {
		t.Fatalf("got %+v, want two files side by side", st)
	}
	check("after the split")

	// A truncation must not change the times of the rows that are dead already.
	at := s.apply(truncation(offsets.Source{Connector: "c"}, 0), 0).Timestamp
	for key := range deletedAt {
		deletedAt[key] = cmp.Or(deletedAt[key], at)
	}
	readTimes = append(readTimes, at)
	check("after a truncation")

	s.flush(0)
	s = newSingle(t, mem)
	s.manager.budget.SetAside(0, 0) // no cache
	check("after a restart")
}

func TestDeletionFilesStayFew(t *testing.T) {
	const otherFiles, deletionFilesMax = 3, 8 // the manifest and one rowset; log2 of the flushes
	s := newSingle(t, vfs.NewMem())
	s.apply(every(batch.Upsert, 1, 1000, 0), 0)
	for key := range int64(200) {
		s.flush(0)
		s.apply(writeOf(batch.Delete, fmt.Sprintf("%d=0", key)), 0)
		if names, _ := s.fs.List(s.dir); len(names) > otherFiles+deletionFilesMax {
			t.Fatalf("after %d flushes: got %v", key, names)
		}
	}
}

// A deletion file that one short run would keep is rewritten.
func TestMostlyUnusedDeletionFileIsReplaced(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	for _, write := range [][]byte{
		every(batch.Upsert, 1, 1000, 0),        // the first rowset, with the keys 0 to 999
		writeOf(batch.Upsert, "1000=0 1001=0"), // the second
		every(batch.Delete, 1, 1001, 0),        // one file with a long run for the first, and a short one for the second
	} {
		s.apply(write, 0)
		s.flush(math.MaxInt64)
	}

	// Compacting the first rowset away leaves only the short run in use.
	c, err := s.compact(t.Context(), s.mu.disks[:1], &compactor{})
	if err != nil {
		t.Fatal(err)
	}
	s.apply(c.entry(), 0)
	if err := s.work(); err != nil {
		t.Fatal(err)
	}

	if run := s.mu.disks[0].Runs[0]; run.Size != run.In.Size {
		t.Errorf("a run of %d bytes keeps a file of %d", run.Size, run.In.Size)
	}
	s.want(0, "1001=0 ")
}

// withDeadRow returns a tablet with the rows 1=2 and 2=1 in one rowset. It also has the dead row 1=1,
// which was inserted at time 100 and replaced at 200.
func withDeadRow(t *testing.T) *single {
	s := newSingle(t, vfs.NewMem())
	s.apply(writeOf(batch.Upsert, "1=1 2=1"), 100)
	s.apply(writeOf(batch.Upsert, "1=2"), 200)
	s.flush(0)
	return s
}

func TestUnreadableDeletionsReviveNoRow(t *testing.T) {
	for name, use := range map[string]func(*single) error{
		"scan": func(s *single) error {
			_, err := s.count(ScanOptions{Columns: []schema.ColumnID{1}})
			return err
		},
		"compaction": func(s *single) error {
			_, err := s.compact(t.Context(), s.mu.disks, &compactor{})
			return err
		},
		"part": func(s *single) error {
			parts, _ := s.Parts(0)
			_, err := parts[0].Hidden(s.LastTimestamp())
			return err
		},
		"write": func(s *single) error {
			s.apply(writeOf(batch.Insert, "1=3"), 0)
			return s.Err()
		},
		"erase": func(s *single) error {
			s.apply(Erase{Keys: [][]byte{schema.AppendKeyInt(nil, 1, 8)}, AsOf: 300}.Entry(), 0)
			return s.Err()
		},
	} {
		s := withDeadRow(t)
		s.flush(200) // at this horizon, a compaction must read the deletions to drop the row
		corrupt(t, s.Tablet, manifest.DeletionsSuffix)
		if err := use(s); !errors.Is(err, rowset.ErrCorrupt) {
			t.Errorf("%s: got %v, want an error for the deletion file", name, err)
		}
	}
}

// A flush that needs a damaged file which no other replica has any more stops the tablet, and the next
// open reports the damage, so that the replica is repaired.
func TestUnrepairableFileStopsTheTablet(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: time.Hour})
		defer g.close()
		hurt := g.tablets[1]
		flush := func() {
			if err := g.managers[0].Flush(t.Context(), 3); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}

		// Replacing the row of key 1 gives every replica a deletion file.
		g.write(1, 1, 2, 1)
		g.write(1, 2)
		flush()

		// The next flush merges that file into a new one. One replica is held back, with a damaged
		// copy, until the others have replaced theirs.
		g.write(2, 2)
		corrupt(t, hurt, manifest.DeletionsSuffix)
		hurt.files.Lock()
		flush()
		synctest.Wait()

		hurt.manager.options.Fetch = func(_ context.Context, id ID, name string, off int64) (io.ReadCloser, error) {
			return g.managers[0].OpenFile(id, name, off)
		}
		hurt.files.Unlock()
		time.Sleep(time.Minute)
		if err := hurt.Err(); !errors.Is(err, ErrDamaged) {
			t.Fatalf("got %v, want ErrDamaged", err)
		}

		if err := hurt.manager.CloseTablet(3); err != nil {
			t.Fatal(err)
		}
		if _, err := hurt.manager.Open(hurt.spec); !errors.Is(err, ErrDamaged) {
			t.Errorf("open: got %v, want ErrDamaged", err)
		}
	})
}

func TestIdleManifestWaitsForDeletions(t *testing.T) {
	s := withDeadRow(t)
	s.apply(Erase{Keys: [][]byte{schema.AppendKeyInt(nil, 2, 8)}, AsOf: 300}.Entry(), 0)
	if saved, err := s.saveIdle(); saved || err != nil {
		t.Errorf("the manifest passed a deletion that is only in memory: %v", err)
	}
}

// A tablet whose log has the Commits of release 0.4.0 writes that release's manifest, and then converts itself.
func TestTabletConvertsItself(t *testing.T) {
	const versionWithFiles = 7 // of the manifest
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: time.Second, FileBytes: 64, FlushBytes: 1 << 20})
		defer g.close()
		s := &single{g.tablets[2], t}

		// The first Commit is old, and the Freeze after it has to wait.
		resume := make(chan struct{})
		g.edit = func(entry []byte) []byte {
			commit, err := parseCommit(entry[batch.HeaderSize:])
			if batch.Kind(entry[4]) != batch.KindCommit || err != nil {
				return entry
			}
			g.edit, g.hang = nil, resume
			commit.deletionFiles = false
			return commit.entry()
		}

		past := g.write(1, 1, 2, 1).Timestamp
		g.write(1, 2)
		for _, converted := range []bool{false, true} {
			time.Sleep(5 * time.Second)
			if converted {
				close(resume)
				time.Sleep(5 * time.Second)
				g.equal(1)
			}

			// A converted tablet has the new manifest, and a deletion file beside the rowset's two.
			if _, body, _ := s.Manifest(); (body[0] == versionWithFiles) != converted || (len(s.durableFiles()) == 3) != converted {
				t.Errorf("converted %t: got version %d with %v", converted, body[0], s.durableFiles())
			}
			if c, err := s.compact(t.Context(), s.diskRowSets(), &compactor{}); err != nil || len(c.added) < 2 {
				t.Errorf("converted %t: got the compaction %v, %v, want several outputs", converted, c, err)
			}

			s.want(past, "1=1 2=1 ")
			s.want(0, "1=2 2=1 ")
		}
	})
}

// A replica is copied although each file of its manifest is replaced meanwhile.
func TestCopyOutlastsCompactions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		from, to := withDeadRow(t), newSingle(t, vfs.NewMem())

		// Each fetch takes most of a lease, so the copy succeeds only if fetches extend it.
		d, body, _ := from.Manifest()
		err := to.Prepare(t.Context(), body, func(_ context.Context, name string, off int64) (io.ReadCloser, error) {
			time.Sleep(disk.CopyLease * 2 / 3)
			from.compactAll()
			return from.OpenFile(name, off)
		})
		if err := cmp.Or(err, to.Restore(d, body)); err != nil {
			t.Fatal(err)
		}
		to.want(0, "1=2 2=1 ")

		time.Sleep(2 * disk.CopyLease)
		from.sweep()
		if names, _ := from.fs.List(from.dir); len(names) != 4 {
			t.Errorf("after the lease: got %v, want the manifest and three files", names)
		}
	})
}

func TestPurgeRemovesKeysFromTheManifest(t *testing.T) {
	const secret = 0x1122334455667788 // the greatest key, which the manifest has as the rowset's bound
	s := newSingle(t, vfs.NewMem())
	key := schema.AppendKeyInt(nil, secret, 8)
	s.apply(writeOf(batch.Upsert, fmt.Sprintf("1=1 %d=1", int64(secret))), 100)
	s.flush(0)

	hasKey := func() bool {
		data, err := vfs.ReadFile(s.fs, path.Join(s.dir, manifest.FileName))
		if err != nil {
			t.Fatal(err)
		}
		return bytes.Contains(data, key)
	}
	newest := func() *manifest.Manifest {
		m, err := manifest.Read(s.fs, s.dir)
		if err != nil {
			t.Fatal(err)
		}
		return m
	}

	before := newest()
	s.apply(Erase{Keys: [][]byte{key}, AsOf: 200, Purge: 200}.Entry(), 200)
	s.flush(200)
	s.compactAll()
	if hasKey() {
		t.Error("the manifest still has the dropped key")
	}

	// A compaction of release 0.5.0 only appended its record.
	after := newest()
	if err := errors.Join(s.manifest.Close(), s.manifest.Add(before), s.manifest.Add(after)); err != nil || !hasKey() {
		t.Fatalf("got %v, want an earlier record with the key", err)
	}
	if err := s.Sweep(t.Context(), 0); err != nil || hasKey() {
		t.Errorf("the manifest still has the purged key: %v", err)
	}
}

// A manifest whose write has failed may be durable, so its files stay.
func TestFilesOfAnUncertainManifestStay(t *testing.T) {
	from := withDeadRow(t)
	mem := vfs.NewMem()
	faulty := vfs.NewFaulty(mem)
	to := newSingle(t, faulty)
	d, body, _ := from.Manifest()
	fetch := func(_ context.Context, name string, off int64) (io.ReadCloser, error) {
		return from.OpenFile(name, off)
	}
	if err := to.Prepare(t.Context(), body, fetch); err != nil {
		t.Fatal(err)
	}

	// The first sync of the directory follows the renames. The second, which fails, follows the
	// manifest.
	repair := faulty.Add(vfs.Rule{Op: vfs.OpSyncDir, After: 1, Err: errors.New("broken disk")})
	if to.Restore(d, body) == nil {
		t.Fatal("the manifest was synced")
	}

	// A restart finds the new manifest, so the sweep must have left its files.
	repair()
	to.sweep()
	newSingle(t, mem).want(0, "1=2 2=1 ")
}
