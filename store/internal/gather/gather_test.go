package gather

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
)

// TestGather checks gathered columns of every type, value by value.
func TestGather(t *testing.T) {
	var columns []schema.Column
	for k := schema.Bool; k <= schema.JSON; k++ {
		typ := schema.Type{Kind: k}
		if k == schema.Decimal {
			typ.Precision, typ.Scale = 9, 2
		}
		columns = append(columns, schema.Column{ID: schema.ColumnID(k), Name: k.String(), Type: typ, Nullable: true})
	}
	rng := rand.New(rand.NewPCG(5, 6))
	var batches []*batch.Batch
	for n := range 4 {
		b := batch.NewBuilder(columns, 0)
		for range 1 + n*37 {
			for i := range columns {
				v := schema.Value{Int: int64(rng.IntN(2)), Float: float64(rng.IntN(100)), Bytes: fmt.Appendf(nil, "%016d", rng.IntN(1000))}
				if columns[i].Type.Layout() == schema.Bytes {
					v.Bytes = v.Bytes[rng.IntN(17):]
				}
				v.Null = n > 1 && rng.IntN(5) == 0
				if v.Null {
					v = schema.Null
				}
				b.Columns[i].AppendValue(v)
			}
		}
		view := b.View()
		batches = append(batches, &view)
	}
	for _, n := range []int{0, 1, 64, 200} {
		var refs []batch.Ref
		for range n {
			b := rng.IntN(len(batches))
			refs = append(refs, batch.Ref{Batch: uint32(b), Row: uint32(rng.IntN(batches[b].Rows))})
		}
		out := Rows(columns, batches, refs)
		if out.Rows != n {
			t.Fatalf("%d rows, want %d", out.Rows, n)
		}
		for i := range columns {
			nulls := 0
			for k, r := range refs {
				got, want := out.Columns[i].Value(k), batches[r.Batch].Columns[i].Value(int(r.Row))
				if got.Null != want.Null || schema.Compare(columns[i].Type, got, want) != 0 {
					t.Fatalf("%s row %d: got %+v, want %+v", columns[i].Name, k, got, want)
				}
				if got.Null {
					nulls++
				}
			}
			if out.Columns[i].Nulls != nulls {
				t.Fatalf("%s: %d nulls, want %d", columns[i].Name, out.Columns[i].Nulls, nulls)
			}
		}
	}
}
