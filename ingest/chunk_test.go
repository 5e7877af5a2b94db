package ingest

import (
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
)

func TestEntriesOfMergesGrowOnlyWhileRowsAreSmall(t *testing.T) {
	for rowBytes, want := range map[int64]int{0: keepingRowsMax, 100: 2048, 2 << 10: 1024, 1 << 20: keepingRowsMax} {
		q := &tabletQueue{sender: NewSender(SenderOptions{}), merges: mergeRowsAfter(Answer{Rows: 512, MergedBytes: 512 * rowBytes})}
		for range 100 {
			q.mu.pieces = append(q.mu.pieces, piece{chunk: &chunk{grows: true, schema: &schema.Schema{}}, rows: 128})
		}
		if got := 128 * len(q.take()); got != want {
			t.Errorf("rows of %d bytes: got an entry of %d, want %d", rowBytes, got, want)
		}
		q.sender.Close()
	}
}

func TestOnlyValuesThatMayGrowShortenAChunk(t *testing.T) {
	integer, text := schema.Type{Kind: schema.Int64}, schema.Type{Kind: schema.String}
	for _, c := range []struct {
		column schema.Column
		grows  bool
	}{
		{schema.Column{Name: "document", Type: text}, true},
		{schema.Column{Name: "source", Type: text, Merge: schema.MergeFirst}, true},
		{schema.Column{Name: "entry_page", Type: text, Merge: schema.MergeFirst, By: "started"}, false},
		{schema.Column{Name: "revenue", Type: integer, Merge: schema.MergeSum}, false},
	} {
		s := &schema.Schema{Columns: []schema.Column{c.column}}
		k := &chunk{schema: s, decoded: &decoded{rows: batch.NewBuilder(s.Columns, 1)}}
		k.rows.Columns[0].AppendNull()
		k.rows.Columns[0].KeepLast()
		k.seal()
		if ends := k.endsAfter(keepingRowsMax); ends != c.grows || k.grows != c.grows {
			t.Errorf("%s: the chunk ends: %v, and bounds its entry: %v; want %v", c.column.Name, ends, k.grows, c.grows)
		}

		for k.rows.Rows() < keepingRowsMax {
			k.rows.Columns[0].AppendNull()
		}
		if full := k.fullOfBatches(2 * keepingRowsMax); full != c.grows {
			t.Errorf("%s: a chunk of batches ends: %v, want %v", c.column.Name, full, c.grows)
		}
	}
}
