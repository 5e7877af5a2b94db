package store

import (
	"cmp"
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// An ordered scan stays within its memory limit, regardless of how many files overlap.
func TestMergeRespectsMemoryLimit(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const files, rows = 120, 400
	s, rng := newSingle(t, vfs.NewMem()), rand.New(rand.NewPCG(1, 1))
	for range files {
		s.apply(pairs(batch.Upsert, randomPairs(rng, rows, 1<<40)...), s.mu.last+1)
		s.flush(0)
	}
	descending := false
	most := func(memory int64) (most int64) {
		sc, err := s.Scan(ScanOptions{Columns: []schema.ColumnID{1, 2}, Ordered: true, Memory: memory, Descending: descending})
		if err != nil {
			t.Fatal(err)
		}
		defer sc.Close()
		for {
			if _, err := sc.Next(); err == io.EOF {
				return most
			} else if err != nil {
				t.Fatal(err)
			}
			most = max(most, sc.merge.HeldBytes())
		}
	}
	for _, memory := range []int64{256 << 10, 1 << 20, 16 << 20} {
		for _, descending = range []bool{true, false} {
			if got := most(memory); got > memory || got < memory/100 {
				t.Errorf("%d files of %d rows, descending %t: a merge of %d bytes held %d", files, rows, descending, memory, got)
			}
		}
	}
	if got := most(1 << 40); got < files*rows*16 {
		t.Errorf("without a bound it held %d bytes, want all files open", got)
	}
}

// randomPairs returns n distinct keys below most, with values.
func randomPairs(rng *rand.Rand, n int, most int64) (out []int64) {
	keys := map[int64]bool{}
	for len(keys) < n {
		keys[rng.Int64N(most)] = true
	}
	for k := range keys {
		out = append(out, k)
	}
	slices.Sort(out)
	return slices.Collect(func(yield func(int64) bool) {
		for _, k := range out {
			if !yield(k) || !yield(rng.Int64N(1000)) {
				return
			}
		}
	})
}

// With any memory and row limit, a merge returns the same as sorting all rows.
func TestMergeIsASort(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range uint64(48) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { mergeIsASort(t, rand.New(rand.NewPCG(seed, 5))) })
	}
}

func mergeIsASort(t *testing.T, rng *rand.Rand) {
	s := newSingle(t, vfs.NewFaulty(vfs.NewMem())) // whose page cache has only some of each file
	space, drift := int64(1)<<(4+rng.IntN(20)), rng.Int64N(3)*rng.Int64N(2000)
	files := 1 + rng.Int64N(25)
	if rng.IntN(8) == 0 { // enough for merges of merges
		files, drift = 70, drift/100
	}
	for i := range files {
		for range 1 + rng.IntN(3) {
			p := randomPairs(rng, 1+rng.IntN(min(300, int(space/2))), space)
			for k := 0; k < len(p); k += 2 {
				p[k] += i * drift // keys either increase with time or overlap
			}
			s.apply(pairs([]batch.Op{batch.Upsert, batch.Upsert, batch.Delete}[rng.IntN(3)], p...), s.mu.last+1)
		}
		if rng.IntN(8) > 0 {
			s.flush(0)
		}
	}
	o := ScanOptions{Columns: []schema.ColumnID{2, 1}[rng.IntN(2):]}
	if rng.IntN(2) == 0 {
		o.Where = []rowset.Predicate{{Column: 2, Op: rowset.Less, Values: []schema.Value{{Int: rng.Int64N(1000)}}}}
	}
	if rng.IntN(3) == 0 {
		o.From, o.To = schema.AppendKeyInt(nil, space/4, 8), schema.AppendKeyInt(nil, space/2+drift, 8)
	}
	want := collect(t, s.Tablet, o)
	slices.SortFunc(want, func(a, b [2]int64) int { return cmp.Compare(a[1], b[1]) })
	o.Descending = rng.IntN(2) == 0
	if o.Descending {
		slices.Reverse(want)
	}
	o.Ordered, o.Memory = true, 1<<(5+rng.IntN(22))
	if got := collect(t, s.Tablet, o); !slices.Equal(got, want) {
		t.Fatalf("with %d bytes: got %d rows %v, want %d rows %v", o.Memory, len(got), got, len(want), want)
	}
	o.Limit = 1 + rng.Int64N(400)
	got, n := collect(t, s.Tablet, o), min(int(o.Limit), len(want))
	if len(got) < n || !slices.Equal(got[:n], want[:n]) {
		t.Fatalf("with %d bytes, the first %d: got %v, want %v", o.Memory, n, got, want[:n])
	}
}

// The last rows before a key cost a few steps, however large the file is.
func TestDescendingScanReadsOnlyTheEnd(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	s.apply(pairs(batch.Upsert, randomPairs(rand.New(rand.NewPCG(1, 1)), 50_000, 1<<40)...), s.mu.last+1)
	s.flush(0)
	sc, err := s.Scan(ScanOptions{Columns: []schema.ColumnID{1}, Ordered: true, Descending: true, Limit: 20,
		To: schema.AppendKeyInt(nil, 1<<39, 8)})
	if err != nil {
		t.Fatal(err)
	}
	defer sc.Close()
	if b, err := sc.Next(); err != nil || b.Rows != 20 || sc.Steps() > 2 || sc.merge.HeldBytes() > 1000 {
		t.Errorf("got %v, %v after %d steps, with %d bytes held", b, err, sc.Steps(), sc.merge.HeldBytes())
	}
}

// A short scan needs no goroutine once its pages are in memory, and never waits for the disk without one.
func TestShortOrderedScanIsTriedInMemory(t *testing.T) {
	fsys := &readCounter{FS: vfs.NewMem()}
	s := interleavedFiles(t, fsys, 3, 200)
	s.apply(pairs(batch.Upsert, 100, -1, 119, 1<<60), s.mu.last+1) // the first row in either order is in memory
	for _, descending := range []bool{false, true} {
		o := orderedPairs(0)
		o.Limit, o.Descending, o.From, o.To = 20, descending, pairKeys(100)[0], pairKeys(120)[0]
		tried := func() (rows int) {
			sc := scanSome(t, s, o, 0)
			before := fsys.bytes.Load()
			for b, ok, err := sc.TryNext(); ok && err == nil; b, ok, err = sc.TryNext() {
				rows += b.Rows
			}
			if read := fsys.bytes.Load() - before; read > 0 {
				t.Errorf("TryNext has read %d bytes", read)
			}
			return rows
		}
		s.manager.budget.CacheOfFiles().SetLimit(0)
		if rows := tried(); rows > 0 {
			t.Errorf("got %d rows from an empty cache, want no batch before the disk has responded", rows)
		}
		s.manager.budget.CacheOfFiles().SetLimit(1 << 24)
		if want, got := len(collect(t, s.Tablet, o)), tried(); got != want || want != 22 {
			t.Errorf("descending %t: got %d of %d rows from the cache, want 22", descending, got, want)
		}
	}
}

// A condition on many rows prunes pages by their index, which is read from the file.
func TestTriedScanOfALongRangeReadsNoIndex(t *testing.T) {
	fsys := &readCounter{FS: vfs.NewMem()}
	s := newSingle(t, fsys)
	s.apply(pairs(batch.Upsert, randomPairs(rand.New(rand.NewPCG(1, 1)), 20_000, 1<<60)...), s.mu.last+1)
	s.flush(0)
	o := orderedPairs(0)
	o.Limit = 20
	scanSome(t, s, o, 1) // loads the footers
	o.Where = []rowset.Predicate{{Column: 1, Op: rowset.GreaterEqual, Values: []schema.Value{{Int: 0}}}}
	sc, before := scanSome(t, s, o, 0), fsys.bytes.Load()
	if _, ok, err := sc.TryNext(); ok || err != nil || fsys.bytes.Load() > before {
		t.Errorf("TryNext has read %d bytes, and returned %t and %v", fsys.bytes.Load()-before, ok, err)
	}
}

// collect returns pairs of value and key. The value is 0 if the scan does not select it.
func collect(t *testing.T, tablet *Tablet, o ScanOptions) (out [][2]int64) {
	t.Helper()
	sc, err := tablet.Scan(o)
	if err != nil {
		t.Fatal(err)
	}
	defer sc.Close()
	for {
		b, err := tryThenNext(sc)
		if err == io.EOF {
			return out
		}
		if err != nil {
			t.Fatal(err)
		}
		for i := range b.Rows {
			row := [2]int64{0, b.Column(1).Int(i)}
			if c := b.Column(2); c != nil {
				row[0] = c.Int(i)
			}
			out = append(out, row)
		}
	}
}
