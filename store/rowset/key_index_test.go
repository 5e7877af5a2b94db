package rowset

import (
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// Blocks of close integers are so small that one read and one entry of the cache serve many.
func TestSmallKeyBlocksAreReadInBundles(t *testing.T) {
	const n = 100*keyBlockRows + 7
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0},
		Columns: []schema.Column{{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}}}}
	b, r := batch.NewBuilder(s.Columns, n), seeded(1)
	rows := &Rows{Births: [][]int64{slices.Repeat([]int64{1}, n)}}
	for row := range n {
		b.Columns[0].AppendInt(int64(100*row + r.IntN(100)))
		rows.Refs = append(rows.Refs, Ref{Row: uint32(row)})
	}
	rows.Batches = []*batch.Batch{new(b.View())}
	fsys := &meteredFS{FS: vfs.NewMem()}
	write(t, fsys, "1", s, rows, Options{Format: SmallPages})
	h, keys := handleOf(t, fsys, "1", cacheOf(1<<20)), requestOf(s, rows, 0, 1).keys
	for _, readsMax := range []int{20, 0} {
		fsys.reads = 0
		for _, row := range r.Perm(n) {
			if got, count, err := h.Lookup(keys.At(row)); got != row || count != 1 || err != nil {
				t.Fatalf("got %d rows from %d on and %v, want row %d", count, got, err, row)
			}
		}
		if fsys.reads > readsMax {
			t.Errorf("got %d reads for %d blocks, want at most %d", fsys.reads, n/keyBlockRows, readsMax)
		}
	}
}
