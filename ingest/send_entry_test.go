package ingest

import (
	"bytes"
	"context"
	"math"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

// TestBuilderOfTwoTables checks that a builder reused from another table builds the same entry as a
// new one. Both tables have variable-length keys, in different columns.
func TestBuilderOfTwoTables(t *testing.T) {
	text, number := schema.Type{Kind: schema.String}, schema.Type{Kind: schema.Int64}
	first := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}, Hash: []int{0}, Columns: []schema.Column{{ID: 1, Name: "k", Type: text},
		{ID: 2, Name: "v", Type: number}}}
	second := &schema.Schema{Version: 1, Buckets: 1, Key: []int{1}, Hash: []int{1},
		Columns: []schema.Column{{ID: 1, Name: "v", Type: number}, {ID: 2, Name: "k", Type: text}}}
	third := &schema.Schema{Version: 1, Buckets: 1, Key: []int{1}, Hash: []int{1}, Columns: []schema.Column{{ID: 1, Name: "v", Type: text},
		{ID: 2, Name: "k", Type: text}}}
	pieces := func(s *schema.Schema) []piece {
		o := &owner{source: offsets.Source{Connector: "a"}}
		c := &chunk{decoded: newDecodedPool(s, 1<<20).get(8), schema: s, owner: o}
		for row := range int64(5) {
			for i := range s.Columns {
				if s.Columns[i].Type == number {
					c.rows.Columns[i].AppendInt(row)
				} else {
					c.rows.Columns[i].AppendBytes([]byte{'a' + byte(7*(row+int64(i))%5), 'x'}) // unsorted, and different in each column
				}
			}
			c.offsets = append(c.offsets, row)
			c.addOp(batch.Upsert)
		}
		c.span.Next = 5
		c.seal()
		if _, err := c.route(context.Background(), nil,
			"t", &Layout{Schema: s, Ranges: []RangeTablets{{Low: math.MinInt64, High: math.MaxInt64, Tablets: []uint64{1}}}}); err != nil {
			t.Fatal(err)
		}
		c.fillBlocks()
		return []piece{{chunk: c, rows: 5, lane: &lane{owner: o}}}
	}
	var b entryBuilder
	for i, s := range []*schema.Schema{first, second, third, first} {
		p := pieces(s)
		want, _ := new(entryBuilder).build(p)
		if got, _ := b.build(p); !bytes.Equal(got, want) {
			t.Errorf("table %d: the entry differs from that of a new builder", i)
		}
	}
}
