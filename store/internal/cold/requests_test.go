package cold

import (
	"context"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// The rowset of these tests has 8 row groups, in each of which a column has about 1 MB.
const (
	testRows    = 1 << 20
	testColumns = 6
	latency     = 30 * time.Millisecond
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

var testSchema = func() *schema.Schema {
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}}
	for i := range testColumns {
		c := schema.Column{ID: schema.ColumnID(i + 1), Name: string(rune('a' + i)), Type: schema.Type{Kind: schema.Int64}}
		s.Columns = append(s.Columns, c)
	}
	return s
}()

// written is a rowset with its stub.
type written struct {
	fs      vfs.FS
	keys    *batch.Keys
	objects map[string][]byte // by suffix
}

var testRowSet = sync.OnceValue(func() written {
	random, b := rand.New(rand.NewPCG(1, 1)), batch.NewBuilder(testSchema.Columns, testRows)
	rows := &rowset.Rows{Births: [][]int64{{1}}}
	for row := range testRows {
		b.Columns[0].AppendInt(int64(row)<<32 | int64(random.Uint32()))
		for i := 1; i < testColumns; i++ {
			b.Columns[i].AppendInt(random.Int64())
		}
		rows.Refs = append(rows.Refs, rowset.Ref{Row: uint32(row)})
	}
	rows.Batches = []*batch.Batch{new(b.View())}
	w := written{vfs.NewMem(), batch.NewKeys(testSchema), map[string][]byte{}}
	w.keys.Append(rows.Batches[0], 0, testRows)
	must(0, must(must(rowset.NewWriter(testSchema, rowset.Options{GroupRows: testRows / 8})).Write(w.fs, "1", rows)).Sync())
	for _, suffix := range suffixes {
		w.objects[suffix] = must(vfs.ReadFile(w.fs, "1"+suffix))
	}
	stub := must(w.fs.Create("1" + StubSuffix))
	must(stub.Write(must(EncodeStub(w.fs, "1"))))
	must(0, stub.Close())
	return w
})

// cost is what a read has needed of cold storage.
type cost struct {
	waits           int // requests in sequence
	requests, bytes int64
}

// measure reads the rowset with an empty cache. Only requests take time, so the waits are those of a reader that
// is infinitely fast.
func measure(t *testing.T, read func(*rowset.RowSet)) (c cost) {
	w := testRowSet()
	summary, _, err := rowset.Summarize(w.fs, "1")
	must(0, err)
	synctest.Test(t, func(*testing.T) {
		var requests, bytes atomic.Int64
		var cache rowset.Cache
		cache.SetLimit(128 << 20)
		r := NewReader(Options{Cache: cache.Shared(), Memory: 448 << 20, Lend: func(int64) {},
			Request: func(_ context.Context, location string, off int64, into ...[]byte) error {
				requests.Add(1)
				time.Sleep(latency)
				for _, b := range into {
					off += int64(copy(b, w.objects[location][off:]))
					bytes.Add(int64(len(b)))
				}
				return nil
			}})
		files := &Files{FS: w.fs, Stub: "1" + StubSuffix}
		for i, suffix := range suffixes {
			files.Objects[i] = r.Object(suffix, int64(len(w.objects[suffix])), nil)
		}
		h := rowset.NewHandle(files, "1", rowset.HandleOptions{Rows: testRows, ParquetSize: files.Objects[0].size,
			KeysSize: files.Objects[1].size, Checksum: summary.Checksum, Cache: &cache, ReadAhead: r.ReadAhead(),
			Unreadable: func(_ string, cause error) error { return cause }})
		defer h.Close()
		began := time.Now()
		read(must(h.Load()))
		c.waits = int(time.Since(began) / latency)
		r.Close()
		c.requests, c.bytes = requests.Load(), bytes.Load()
	})
	return c
}

// scanOf returns a read of at most that many rows.
func scanOf(o rowset.ScanOptions, limit int) func(*rowset.RowSet) {
	return func(r *rowset.RowSet) {
		s := must(r.Scan(o))
		defer s.Close()
		for rows := 0; rows < limit; {
			b, err := s.Next()
			if err == io.EOF {
				return
			}
			rows += must(b, err).Rows
		}
	}
}

// getOf returns a read of all columns of that many scattered rows.
func getOf(count int) func(*rowset.RowSet) {
	return func(r *rowset.RowSet) {
		var set rowset.KeySet
		for i := range count {
			set.Keys = append(set.Keys, testRowSet().keys.At((2*i+1)*testRows/(2*count)+5000))
		}
		scanOf(rowset.ScanOptions{Columns: testSchema.Columns, Only: must(r.Locate(&set)), Cached: true}, testRows)(r)
	}
}

// engineRead reads the pages in pieces, as for an engine's request of a range.
func engineRead(r *rowset.RowSet) {
	const from, end, piece = 1 << 20, 33 << 20, 256 << 10
	b := make([]byte, piece)
	for off := int64(from); off < end; off += piece {
		r.RequestPages(off, end)
		must(0, r.ReadPages(b, off))
	}
}

func TestReadsWaitForFewRequests(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const mb = 1 << 20
	all, one := testSchema.Columns, testSchema.Columns[2:3]
	where := func(op rowset.Op, value int64) *rowset.Filter {
		return must(rowset.NewFilter([]rowset.Predicate{{Column: 2, Op: op, Values: []schema.Value{{Int: value}}}}, all))
	}
	for name, c := range map[string]struct {
		read func(*rowset.RowSet)
		most cost
	}{
		"all columns":       {scanOf(rowset.ScanOptions{Columns: all}, testRows), cost{6, 100, 48 * mb}},
		"in small batches":  {scanOf(rowset.ScanOptions{Columns: all, Rows: 1000}, testRows), cost{6, 100, 48 * mb}},
		"one column":        {scanOf(rowset.ScanOptions{Columns: one}, testRows), cost{3, 12, 11 * mb}},
		"half of the rows":  {scanOf(rowset.ScanOptions{Columns: all, Where: where(rowset.Less, 1<<62)}, testRows), cost{8, 100, 48 * mb}},
		"a filter for none": {scanOf(rowset.ScanOptions{Columns: all, Where: where(rowset.Equal, 1<<62)}, testRows), cost{3, 12, 11 * mb}},
		"a limit":           {scanOf(rowset.ScanOptions{Columns: all}, 10), cost{1, 20, 8 * mb}},
		"a get":             {getOf(1), cost{2, 1 + testColumns, 3 * mb}},
		"a get of 8 keys":   {getOf(8), cost{2, 8 * (1 + testColumns), 20 * mb}},
		"an engine":         {engineRead, cost{5, 14, 33 * mb}},
	} {
		got := measure(t, c.read)
		t.Logf("%s: %+v", name, got)
		if got.waits == 0 || got.waits > c.most.waits || got.requests > c.most.requests || got.bytes > c.most.bytes {
			t.Errorf("%s: got %+v, want at most %+v", name, got, c.most)
		}
	}
}
