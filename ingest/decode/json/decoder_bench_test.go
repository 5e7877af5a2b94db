package json

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"nyala/ingest/decode"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/tools/broker"
)

// eventSchema is the table of the reference event.
func eventSchema(session schema.Kind) *schema.Schema {
	kinds := []struct {
		name string
		kind schema.Kind
	}{
		{"tenant", schema.Int32}, {"event_time", schema.Timestamp}, {"event_id", schema.Int64},
		{"user_id", schema.String}, {"session", session}, {"event_name", schema.String},
		{"url", schema.String}, {"country", schema.String}, {"duration_ms", schema.Int64},
		{"value", schema.Float64}, {"ok", schema.Bool},
	}
	s := &schema.Schema{Version: 1, Key: []int{0, 1, 2}, Hash: []int{2}, Buckets: 4}
	for i, k := range kinds {
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: k.name, Type: schema.Type{Kind: k.kind}})
	}
	return s
}

func eventRecords(n int) [][]byte {
	g := broker.NewGenerator(1, 1_795_000_000_000_000, 20, 0)
	out := make([][]byte, n)
	var e broker.Event
	for i := range out {
		g.Next(&e)
		out[i] = e.AppendJSON(nil)
	}
	return out
}

// benchmarkRecords exceeds what the branch predictor memorizes, which is about a thousand.
const benchmarkRecords = 16384

func benchmarkEvents(b *testing.B, s *schema.Schema, events [][]byte) {
	d, err := New(decode.Options{Schema: s, TimestampUnit: decode.Microseconds})
	if err != nil {
		b.Fatal(err)
	}
	rows := batch.NewBuilder(s.Columns, 4096)
	var r decode.Record
	bytes := 0
	for _, e := range events {
		bytes += len(e)
	}
	b.SetBytes(int64(bytes / len(events)))
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if i%4096 == 0 {
			rows.Reset()
		}
		r.Value = events[i%len(events)]
		if _, err := decode.Decode(d, &r, rows); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkEvent decodes one reference event into columns, with all text as strings.
func BenchmarkEvent(b *testing.B) {
	benchmarkEvents(b, eventSchema(schema.String), eventRecords(benchmarkRecords))
}

// BenchmarkEventUUID has the session as a UUID.
func BenchmarkEventUUID(b *testing.B) {
	benchmarkEvents(b, eventSchema(schema.UUID), eventRecords(benchmarkRecords))
}

// BenchmarkWide decodes a record that has 30 of 300 fields, in random order.
func BenchmarkWide(b *testing.B) {
	s := &schema.Schema{Version: 1, Key: []int{0}, Columns: []schema.Column{{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}}}}
	for i := range 300 {
		kind := []schema.Kind{schema.Int64, schema.String}[i%2]
		s.Columns = append(s.Columns,
			schema.Column{ID: schema.ColumnID(i + 2), Name: fmt.Sprint("field_", i), Type: schema.Type{Kind: kind}, Nullable: true})
	}
	r, events := rand.New(rand.NewPCG(1, 2)), make([][]byte, benchmarkRecords)
	for i := range events {
		e := fmt.Appendf(nil, `{"id":%d`, i)
		for _, f := range r.Perm(300)[:30] {
			e = fmt.Appendf(e, []string{`,"field_%d":%d`, `,"field_%d":"v%d"`}[f%2], f, r.IntN(1000))
		}
		events[i] = append(e, '}')
	}
	benchmarkEvents(b, s, events)
}
