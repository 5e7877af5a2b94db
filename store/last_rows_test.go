package store

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// The files are large enough for several windows, and have dead rows.
func TestLastRowsWithAConditionEqualTheSortedScan(t *testing.T) {
	rng, s := rand.New(rand.NewPCG(1, 2)), newSingle(t, vfs.NewMem())
	const space = 1 << 16
	for round, op := range []batch.Op{batch.Upsert, batch.Delete, batch.Upsert} {
		var values []int64
		for _, key := range rng.Perm(space)[:30_000>>round] {
			values = append(values, int64(key), rng.Int64N(2000))
		}
		s.apply(pairs(op, values...), s.mu.last+1)
		s.flush(0)
	}

	for range 40 {
		rare := rowset.Predicate{Column: 2, Op: rowset.Less, Values: []schema.Value{{Int: rng.Int64N(1 << rng.IntN(8))}}}
		o := ScanOptions{Columns: []schema.ColumnID{2, 1}, Where: []rowset.Predicate{rare}}
		if rng.IntN(2) == 0 {
			o.From, o.To = schema.AppendKeyInt(nil, rng.Int64N(space/2), 8), schema.AppendKeyInt(nil, space/2+rng.Int64N(space/2), 8)
		}
		want := collect(t, s.Tablet, o)
		slices.SortFunc(want, func(a, b [2]int64) int { return cmp.Compare(b[1], a[1]) })

		o.Ordered, o.Descending = true, true
		o.Limit = 1 + rng.Int64N(128)
		o.Memory = 1 << (12 + rng.IntN(14))
		got, n := collect(t, s.Tablet, o), min(int(o.Limit), len(want))
		if len(got) < n || len(got) > len(want) || !slices.Equal(got, want[:len(got)]) {
			t.Fatalf("%+v: got %v, want %v", o, got, want)
		}
	}
}
