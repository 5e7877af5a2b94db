package ingest

import (
	"context"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/offsets"
	"nyala/tools/broker"
)

// benchChunks returns decoded runs of reference events. They exceed the CPU caches, as chunks do
// when their entries are built.
func benchChunks(b *testing.B, chunks, rows int) []*chunk {
	s := benchSchema()
	d, err := newConverter(&Settings{Options: decode.Options{TimestampUnit: decode.Microseconds}}, s, nil, nil)
	if err != nil {
		b.Fatal(err)
	}
	pool := newDecodedPool(s, 1<<30)
	g := broker.NewGenerator(1, 1_795_000_000_000_000, 20, 0)
	out := make([]*chunk, chunks)
	var e broker.Event
	offset := int64(0)
	for i := range out {
		c := &chunk{decoded: pool.get(rows), schema: s, packs: true}
		for range rows {
			g.Next(&e)
			if _, rejection := d.Convert(&kgo.Record{Value: e.AppendJSON(nil), Offset: offset}, c.rows); rejection != nil {
				b.Fatal(rejection.Message)
			}
			c.offsets = append(c.offsets, offset)
			offset++
		}
		c.owner = &owner{source: offsets.Source{Connector: "bench", Partition: int32(i)}}
		c.span = offsets.Range{First: offset - int64(rows), Next: offset}
		c.seal()
		out[i] = c
	}
	return out
}

func benchLayout() *Layout {
	return &Layout{Schema: benchSchema(), Ranges: []RangeTablets{{Low: -1 << 62, High: 1 << 62, Tablets: []uint64{2, 3, 4, 5}}}}
}

// BenchmarkRoute sorts the rows of chunks by tablet.
func BenchmarkRoute(b *testing.B) {
	const rows = 4096
	chunks, l := benchChunks(b, 16, rows), benchLayout()
	for i := 0; b.Loop(); i++ {
		if _, err := chunks[i%len(chunks)].route(context.Background(), nil, "events", l); err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows, "ns/row")
}

// BenchmarkEntry builds entries, each from a quarter of the rows of four chunks: keys, sort,
// gather, checksum.
func BenchmarkEntry(b *testing.B) {
	const rows, together = 4096, 4
	chunks, l := benchChunks(b, 64, rows), benchLayout()
	for _, c := range chunks {
		if _, err := c.route(context.Background(), nil, "events", l); err != nil {
			b.Fatal(err)
		}
		c.fillBlocks()
	}
	var builder entryBuilder
	built, pieces := 0, make([]piece, 0, together)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		at, tablet := i/4*together%len(chunks), i%4
		pieces = pieces[:0]
		for _, c := range chunks[at : at+together] {
			pieces = append(pieces, piece{chunk: c, block: tablet, rows: len(c.slots[tablet].rows),
				lane: &lane{owner: c.owner, next: c.span.First}})
			built += len(c.slots[tablet].rows)
		}
		builder.build(pieces)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(built), "ns/row")
}

// BenchmarkEntryOfMany builds the entries of 256 tablets.
func BenchmarkEntryOfMany(b *testing.B) {
	const rows, tablets, together = 4096, 256, 16
	chunks := manyTablets(b, 64, rows, tablets)
	pieces := make([][]piece, tablets*len(chunks)/together)
	for at, c := range chunks {
		c.fillBlocks()
		for i := range c.slots {
			k := at/together*tablets + int(c.slots[i].tablet)
			pieces[k] = append(pieces[k], piece{chunk: c, block: i, rows: len(c.slots[i].rows),
				lane: &lane{owner: c.owner, next: c.span.First}})
		}
	}
	var builder entryBuilder
	built := 0
	for i := 0; b.Loop(); i++ {
		for _, p := range pieces[i%len(pieces)] {
			built += p.rows
		}
		builder.build(pieces[i%len(pieces)])
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(built), "ns/row")
}

// manyTablets returns chunks that are routed to the given number of tablets.
func manyTablets(b *testing.B, chunks, rows, tablets int) []*chunk {
	l := benchLayout()
	l.Ranges[0].Tablets = nil
	for i := range tablets {
		l.Ranges[0].Tablets = append(l.Ranges[0].Tablets, uint64(i))
	}
	all := benchChunks(b, chunks, rows)
	for _, c := range all {
		if _, err := c.route(context.Background(), nil, "events", l); err != nil {
			b.Fatal(err)
		}
	}
	return all
}

// BenchmarkFillBlocks copies chunks of rows of 256 tablets into blocks.
func BenchmarkFillBlocks(b *testing.B) {
	const rows = 4096
	c := manyTablets(b, 1, rows, 256)[0]
	for b.Loop() {
		c.fillBlocks()
		c.pool.putBlocks(c.blocks)
	}
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N)/rows, "ns/row")
}
