package rowset

import (
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// A file depends only on its rows, whichever of its batches are sparse. The long text ends pages early.
func TestSparseBatchesGiveTheSameFile(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	s, r := everyType(), seeded(1)
	long := schema.Column{ID: 999, Name: "long", Type: schema.Type{Kind: schema.Binary}, Nullable: true}
	s.Columns = append(slices.Clone(s.Columns), long)
	dense, mixed := &Rows{}, &Rows{}
	for n := range 6 {
		one, other := batch.NewBuilder(s.Columns, 1), batch.NewBuilder(s.Columns, 1)
		for range 700 {
			for i, c := range s.Columns {
				v := randomValue(r, c.Type, 0)
				if c.ID == long.ID {
					v.Bytes = make([]byte, r.IntN(2*dictValueMax))
				}
				v.Null = c.Nullable && r.IntN(10) > 0
				one.Columns[i].AppendValue(v)
				other.Columns[i].AppendValue(v)
			}
		}
		view := other.SparseView()
		if view.Column(long.ID).Sparse == nil {
			t.Fatal("the column is not sparse")
		}
		if n == 2 {
			view = other.View()
		}
		dense.Batches, mixed.Batches = append(dense.Batches, new(one.View())), append(mixed.Batches, &view)
		dense.Births = append(dense.Births, []int64{int64(n + 1)})
	}
	dense.Refs = sortRefs(s, dense.Batches)
	mixed.Refs, mixed.Births = dense.Refs, dense.Births
	fsys := vfs.NewMem()
	got, want := write(t, fsys, "mixed", s, mixed, Options{}), write(t, fsys, "dense", s, dense, Options{})
	if got.Parquet != want.Parquet {
		t.Errorf("got %+v, want %+v", got.Parquet, want.Parquet)
	}
}
