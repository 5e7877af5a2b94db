package store

import (
	"io"
	"maps"
	"math/rand/v2"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// An incremental scan returns the newest version of each key that changed since the previous scan,
// exactly once, wherever it is stored.
func TestScanAfter(t *testing.T) {
	for seed := range uint64(20) {
		rng := rand.New(rand.NewPCG(seed, 6))
		s := newSingle(t, vfs.NewMem())
		insertTime, value, times := map[int64]int64{}, map[int64]int64{}, []int64{0}
		for range 30 {
			p, op := randomPairs(rng, 1+rng.IntN(40), 100), []batch.Op{batch.Upsert, batch.Upsert, batch.Delete}[rng.IntN(3)]
			at := s.mu.last + 1
			s.apply(pairs(op, p...), at)
			for k := 0; k < len(p); k += 2 {
				insertTime[p[k]], value[p[k]] = at, p[k+1]
				if op == batch.Delete {
					delete(insertTime, p[k])
				}
			}
			times = append(times, at)
			if rng.IntN(4) == 0 {
				s.flush(0)
			}
		}
		after := times[rng.IntN(len(times))]
		want := map[int64]int64{}
		for k, at := range insertTime {
			if at > after {
				want[k] = value[k]
			}
		}
		for _, ordered := range []bool{false, true} {
			sc, err := s.Scan(ScanOptions{Columns: []schema.ColumnID{1, 2}, After: after, Ordered: ordered})
			if err != nil {
				t.Fatal(err)
			}
			got, rows := map[int64]int64{}, 0
			for {
				b, err := sc.Next()
				if err == io.EOF {
					break
				} else if err != nil {
					t.Fatal(err)
				}
				for i := range b.Rows {
					got[b.Columns[0].Int(i)] = b.Columns[1].Int(i)
					rows++
				}
			}
			sc.Close()
			if !maps.Equal(got, want) || rows != len(want) {
				t.Errorf("seed %d, after %d, ordered %v: got %d rows, %v, want %v", seed, after, ordered, rows, got, want)
			}
		}
	}
}
