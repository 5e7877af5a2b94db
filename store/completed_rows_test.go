package store

import (
	"bytes"
	"math/rand/v2"
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/schema"
)

func profileSchema() *schema.Schema {
	integer, text := schema.Type{Kind: schema.Int64}, schema.Type{Kind: schema.String}
	return &schema.Schema{Key: []int{0}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "id", Type: integer},
		{ID: 2, Name: "events", Type: integer, Merge: schema.MergeSum},
		{ID: 3, Name: "low", Type: integer, Nullable: true, Merge: schema.MergeMin},
		{ID: 4, Name: "high", Type: schema.Type{Kind: schema.Int32}, Nullable: true, Merge: schema.MergeMax},
		{ID: 5, Name: "source", Type: text, Nullable: true, Merge: schema.MergeFirst},
		{ID: 6, Name: "plan", Type: text, Nullable: true, Merge: schema.MergeMax},
		{ID: 7, Name: "age", Type: integer, Nullable: true},
		{ID: 8, Name: "document", Type: text, Nullable: true},
	}}
}

// profileEntry returns merges as release 0.5.0 logs them, with repeated keys, nulls and kept values.
func profileEntry(rng *rand.Rand, first int64, rows int, textBytes func(*rand.Rand) int) []byte {
	columns := profileSchema().Columns
	b := batch.NewBuilder(columns, rows)
	w := &batch.Write{Op: batch.Merge, Segment: make([]uint16, rows)}
	w.Header = batch.Header{Kind: batch.KindWrite, Semantics: batch.SecondSemantics}
	covered := offsets.Range{First: first, Next: first + int64(rows)}
	w.Segments = []offsets.Segment{{Source: offsets.Source{Connector: "app"}, Range: covered}}
	for row := range rows {
		for i, column := range columns {
			k := &b.Columns[i]
			switch {
			case column.Nullable && rng.IntN(3) == 0:
				k.AppendNull()
				if rng.IntN(2) == 0 {
					k.KeepLast()
				}
			case column.Type.Integral():
				k.AppendInt(rng.Int64N(int64(rows)))
			default:
				k.AppendBytes(bytes.Repeat([]byte{byte('a' + rng.IntN(26))}, textBytes(rng)))
			}
		}
		w.Refs, w.Delta = append(w.Refs, batch.Ref{Row: uint32(row)}), append(w.Delta, uint32(row))
	}
	w.Batches = []batch.Batch{b.View()}
	return batch.AppendWrite(nil, w)
}

// Replicas compare a checksum of their completed rows, which includes the invisible ones and the ends of the
// batches. If it changed, an upgraded replica would report that it differs from its leader. The expected values
// come from running this test at release 0.5.0.
func TestCompletedRowsKeepTheirReleasedChecksums(t *testing.T) {
	for _, c := range []struct {
		name      string
		textBytes func(*rand.Rand) int
		batches   int
		sum       uint64
	}{
		{"short texts", func(rng *rand.Rand) int { return rng.IntN(20) }, 3, 0xbe3d4445b8aa9424},
		{"long texts", func(rng *rand.Rand) int { return rng.IntN(3000) }, 6, 0x75875bc7fa1cc296},
		{"a few very long texts", func(rng *rand.Rand) int { return 10 + rng.IntN(300)/299*400_000 }, 6, 0x57721e54526d9d9f},
	} {
		const rows = 2000
		tablet, rng := benchTablet(t, profileSchema()), rand.New(rand.NewPCG(1, 2))
		for i := range int64(3) {
			if r := applyNext(tablet, profileEntry(rng, i*rows, rows, c.textBytes)); r.Rows != rows {
				t.Fatalf("%s: got %+v", c.name, r)
			}
		}
		f := &frozenRowSet{memRowSet: tablet.mu.mem, schema: tablet.mu.schema}
		if sum := f.checksums().entries; sum != c.sum || len(f.Batches) != c.batches {
			t.Errorf("%s: got %#x in %d batches, want %#x in %d", c.name, sum, len(f.Batches), c.sum, c.batches)
		}
	}
}
