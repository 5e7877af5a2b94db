package store

import (
	"fmt"
	"io"
	"math/rand/v2"
	"path"
	"slices"
	"strings"
	"syscall"
	"testing"

	"nyala/store/batch"
	"nyala/store/internal/deletion"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// spoolCounter is a readCounter that includes the temporary files of scans.
type spoolCounter struct{ readCounter }

func (c *spoolCounter) Create(name string) (vfs.File, error) {
	f, err := c.FS.Create(name)
	if err != nil || path.Ext(name) != rowset.SpillSuffix {
		return f, err
	}
	return countedFile{f, &c.readCounter}, nil
}

// interleavedFiles returns a tablet with a key of device and time. The devices take turns among its files.
func interleavedFiles(tb testing.TB, fsys vfs.FS, files, rows int64) *single {
	table := pairSchema()
	table.Key, table.Columns[1].Nullable = []int{0, 1}, false
	s, rng := newSingleOf(tb, fsys, table), rand.New(rand.NewPCG(1, 1))
	for file := range files {
		var values []int64
		for row := range rows {
			values = append(values, row*files+file, file<<50|rng.Int64N(1<<50))
		}
		s.apply(pairs(batch.Upsert, values...), s.mu.last+1)
		s.flush(0)
	}
	return s
}

func orderedPairs(memory int64) ScanOptions {
	return ScanOptions{Columns: []schema.ColumnID{1, 2}, Ordered: true, Memory: memory}
}

// scanSome starts a scan, and reads at least this many rows.
func scanSome(t *testing.T, s *single, o ScanOptions, rows int) *Scanner {
	sc, err := s.Scan(o)
	for err == nil && sc.found < rows {
		_, err = sc.Next()
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { sc.Close() })
	return sc
}

// Each file is a single page, which is read again whenever the read-ahead grows.
func TestMergeReadsTheSameForARowOfManyFiles(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, files := range []int64{10, 100} {
		fsys := &spoolCounter{readCounter{FS: vfs.NewMem()}}
		s := interleavedFiles(t, fsys, files, 2000)
		read := func(o ScanOptions) int64 {
			fsys.bytes.Store(0)
			if n, err := s.count(o); err != nil || int64(n) != files*2000 {
				t.Fatalf("got %d rows and %v", n, err)
			}
			return fsys.bytes.Load()
		}
		plain, o := read(ScanOptions{Columns: []schema.ColumnID{1, 2}}), orderedPairs(256<<10)
		for _, o.Descending = range []bool{false, true} {
			if got := read(o); got > 8*plain {
				t.Errorf("%d files, descending %t: read %d bytes, and %d without an order", files, o.Descending, got, plain)
			}
		}
	}
}

func TestMergeContinuesWithoutItsTemporaryFile(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	fsys := vfs.NewFaulty(vfs.NewMem())
	s, o := interleavedFiles(t, fsys, 64, 200), orderedPairs(64<<10)
	for _, o.Descending = range []bool{false, true} {
		all := o
		all.Memory = 1 << 40
		want := collect(t, s.Tablet, all)
		for _, rule := range []vfs.Rule{
			{Op: vfs.OpSync}, {Op: vfs.OpCreate}, {Op: vfs.OpRemove}, {Op: vfs.OpWrite}, {Op: vfs.OpWrite, After: 5, Short: 9},
			{Op: vfs.OpWrite, After: 90}, {Op: vfs.OpWrite, After: 400},
		} {
			rule.Path, rule.Err = "*"+rowset.SpillSuffix, syscall.ENOSPC
			remove := fsys.Add(rule)
			if got := collect(t, s.Tablet, o); !slices.Equal(got, want) {
				t.Errorf("%+v, descending %t: got %d rows that differ from the %d wanted", rule, o.Descending, len(got), len(want))
			}
			remove()
		}
	}
}

func TestMergeFailsIfItsTemporaryFileIsTruncated(t *testing.T) {
	fsys := vfs.NewFaulty(vfs.NewMem(), vfs.Rule{Op: vfs.OpRead, Path: "*" + rowset.SpillSuffix, Err: io.EOF})
	if n, err := interleavedFiles(t, fsys, 3, 500).count(orderedPairs(8 << 10)); err == nil {
		t.Errorf("got %d rows, want an error", n)
	}
}

func TestMergeSpillsOnlyForLongScansAndWithFreeSpace(t *testing.T) {
	mem := vfs.NewMem()
	fsys := vfs.NewRecorder(mem)
	s := interleavedFiles(t, fsys, 3, 500)
	spills := func(rows int) bool {
		scanSome(t, s, orderedPairs(8<<10), rows).Close()
		return strings.Contains(fsys.Take(), rowset.SpillSuffix)
	}
	mem.SetTotal(1 << 30)
	short, long := spills(10), spills(1500)
	space, _ := mem.Space("d")
	mem.SetTotal((space.Total - space.Free) * 100 / 89)
	if full := spills(1500); short || !long || full {
		t.Errorf("got a temporary file for a short scan: %t, a long one: %t, on a nearly full disk: %t", short, long, full)
	}
}

// The temporary file may still contain the rows of a file that the scan has finished.
func TestPurgeWaitsForTheTemporaryFileOfAScan(t *testing.T) {
	mem := vfs.NewMem()
	s := interleavedFiles(t, mem, 3, 500)
	sc := scanSome(t, s, orderedPairs(8<<10), 1500)
	if _, err := sc.Next(); err != io.EOF {
		t.Fatal(err)
	}
	if names, _ := mem.List(s.dir); strings.Contains(fmt.Sprint(names), rowset.SpillSuffix) {
		t.Errorf("a crash would leave %v", names)
	}
	row := collect(t, s.Tablet, orderedPairs(0))[700]
	key := schema.AppendKeyInt(schema.AppendKeyInt(nil, row[1], 8), row[0], 8)
	s.apply(Erase{Keys: [][]byte{key}, AsOf: deletion.EndOfTime, Purge: deletion.EndOfTime}.Entry(), 0)
	s.finishPurge()
	if err := s.Sweep(t.Context(), 0); err == nil {
		t.Error("the purge ended during the scan")
	}
	sc.Close()
	if err := s.Sweep(t.Context(), 0); err != nil {
		t.Error(err)
	}
}

// BenchmarkMergeOfManyFiles has the memory of an ordered scan on a small node.
func BenchmarkMergeOfManyFiles(b *testing.B) {
	const rows = 20_000
	for _, files := range []int64{10, 100, 1000} {
		b.Run(fmt.Sprint(files), func(b *testing.B) {
			fsys := &spoolCounter{readCounter{FS: vfs.NewMem()}}
			s := interleavedFiles(b, fsys, files, rows)
			fsys.bytes.Store(0)
			for b.Loop() {
				eachScanned(b, s.Tablet, orderedPairs(4<<20), func(*batch.Batch) {})
			}
			n := float64(b.N) * float64(files*rows)
			b.ReportMetric(float64(b.Elapsed())/n, "ns/row")
			b.ReportMetric(float64(fsys.bytes.Load())/n, "read-B/row")
		})
	}
}
