package aggregate

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
)

// eventRows returns an hour of rows, with a time, a device (i32), a price (f64) and one of some texts.
func eventRows(n, texts int) []row {
	rng := rand.New(rand.NewPCG(1, 4))
	rows := make([]row, n)
	for i := range rows {
		r := make(row, len(samples))
		r[3] = schema.Value{Int: rng.Int64N(1000)}
		r[6] = schema.Value{Float: float64(rng.IntN(40_000)) / 4}
		r[9] = schema.Value{Bytes: fmt.Append(nil, "https://example.com/products/", rng.IntN(texts))}
		r[13] = schema.Value{Int: 1795168800e6 + int64(i)*3600e6/int64(n)}
		rows[i] = r
	}
	return rows
}

// withCodes replaces the texts of a batch with ids, as a file with a dictionary does.
func withCodes(b *batch.Batch, id schema.ColumnID) {
	c, values := b.Column(id), &batch.NewBuilder(table.Columns[id-1:id], 0).Columns[0]
	coded, ids := &batch.Coded{}, map[string]int32{}
	for r := range b.Rows {
		if _, known := ids[string(c.Bytes(r))]; !known {
			ids[string(c.Bytes(r))] = int32(len(ids))
			values.AppendBytes(c.Bytes(r))
		}
		coded.IDs = append(coded.IDs, ids[string(c.Bytes(r))])
	}
	coded.Dictionary = new(values.View())
	c.Values, c.Offsets, c.Coded = nil, nil, coded
}

// BenchmarkPiece aggregates 65,536 rows in a state of their own, and merges that into another.
func BenchmarkPiece(b *testing.B) {
	const rows, fewTexts = 1 << 16, 20
	for _, c := range []struct {
		name, keys, aggregates string
		texts                  int
	}{
		{"count by name", "text", "count", fewTexts},
		{"count by day and name", "bucket(time,1d),text", "count", fewTexts},
		{"sum by hour", "bucket(time,1h)", "sum(f64)", 1},
		{"sum by second", "bucket(time,1s)", "sum(f64)", 1},
		{"latest of each device", "i32", "max(time),last(f64,time)", 1},
		{"count by URL", "text", "count", 100_000},
	} {
		b.Run(c.name, func(b *testing.B) {
			p := mustBind(b, c.keys, c.aggregates)
			var batches []*batch.Batch
			for part := range slices.Chunk(eventRows(rows, c.texts), 8192) {
				next := batchOf(p.Inputs, part)
				if c.texts == fewTexts {
					withCodes(next, p.Coded()[0])
				}
				batches = append(batches, next)
			}

			all := p.NewGroups(p.Bytes())
			b.ReportAllocs()
			for b.Loop() {
				piece := p.NewGroups(p.Bytes())
				add := piece.Adder()
				var err error
				for _, next := range batches {
					err = errors.Join(err, add(next))
				}
				if err := errors.Join(err, each(piece.Partial(), all.Merge)); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
