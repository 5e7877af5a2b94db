package ordered

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
)

func TestSpoolBlockKeepsEachLayoutAndDetectsDamage(t *testing.T) {
	var columns []schema.Column
	for i, kind := range []schema.Kind{schema.Bool, schema.Int8, schema.Int32, schema.Int64, schema.Float64, schema.UUID, schema.String} {
		columns = append(columns, schema.Column{ID: schema.ColumnID(i + 1), Type: schema.Type{Kind: kind}, Nullable: true})
	}
	rng, block := rand.New(rand.NewPCG(1, 1)), new(spoolBlock)
	for rows := 1; rows < 300; rows++ {
		in := batch.NewBuilder(columns, rows)
		for i, c := range columns {
			nulls, shift := rng.IntN(3), rng.IntN(64)
			for range rows {
				v := schema.Value{Null: rng.IntN(2) < nulls, Int: int64(rng.Uint64()) >> shift, Float: rng.Float64()}
				v.Bytes = fmt.Appendf(nil, "%016x", rng.Uint64())[:max(c.Type.Width(), rng.IntN(17))]
				in.Columns[i].AppendValue(v)
			}
		}
		want := in.View()
		if err := block.encode(&want); err != nil {
			t.Fatal(err)
		}
		got, err := block.decode(columns)
		if err != nil || !bytes.Equal(batch.AppendRows(nil, got, batch.Header{}), batch.AppendRows(nil, &want, batch.Header{})) {
			t.Fatalf("%d rows: got %v and %v, want %v", rows, got, err, want)
		}
		block.stored[rng.IntN(len(block.stored))] ^= 1
		if _, err := block.decode(columns); err == nil {
			t.Fatalf("%d rows: a damaged block was decoded", rows)
		}
	}
}
