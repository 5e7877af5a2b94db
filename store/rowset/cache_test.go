package rowset

import (
	"io"
	"testing"

	"nyala/store/vfs"
)

// Scattered rows of every type must read the same, whatever the cache holds or evicts meanwhile.
func TestCachedScansOfScatteredRows(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const n = 5000
	for seed := range uint64(2) {
		r, fsys, s := seeded(seed), vfs.NewMem(), everyType()
		if seed == 1 {
			s = randomNestedTable(r)
		}
		rows := modelRows(t, r, s, n)
		write(t, fsys, "a", s, rows, Options{GroupRows: 3000})
		set, cache := open(t, fsys, "a"), new(Cache)
		set.handle.pages.Cache = cache
		for range 40 {
			o, c := ScanOptions{Columns: s.Columns, Cached: true, Rows: r.IntN(2) * 3}, &s.Columns[r.IntN(len(s.Columns))]
			if r.IntN(2) == 0 {
				o.Where, _ = NewFilter([]Predicate{{Column: c.ID, Op: IsNotNull}}, s.Columns)
			}
			var want []int
			for row := r.IntN(n); row < n; row += 1 + r.IntN(2)*r.IntN(600) {
				o.Only = o.Only.Add(row, row+1)
				if ref := rows.Refs[row]; o.Where == nil || !rows.Batches[ref.Batch].Column(c.ID).IsNull(int(ref.Row)) {
					want = append(want, row)
				}
			}
			scan, err := set.Scan(o)
			var got []*ScanBatch
			for err == nil {
				cache.SetLimit(16 << 20 >> (r.IntN(8) / 7 * r.IntN(8)))
				var b *ScanBatch
				if b, err = scan.TryNext(); err == ErrNotCached {
					b, err = scan.Next()
				}
				if err == nil {
					got = append(got, b)
				}
			}
			scan.Close()
			if err != io.EOF {
				t.Fatal(err)
			}
			checkScan(t, s.Columns, rows, got, want)
		}
		if err := set.Close(); err != nil || cache.Stats().Hits == 0 || cache.Stats().Bytes != 0 {
			t.Errorf("seed %d: got %+v and %v after Close, want hits and an empty cache", seed, cache.Stats(), err)
		}
	}
}
