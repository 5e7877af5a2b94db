package avro

import (
	"testing"

	library "github.com/twmb/avro"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/ingest/decode/json"
	"nyala/store/batch"
	"nyala/tools/broker"
)

const eventTable = "tenant int32 key; event_time timestamp key; event_id int64 key; user_id string; session string; event_name string; " +
	"url string; country string; duration_ms int64; value float64; ok bool"

var eventSchema = record("Event", "tenant", `"int"`, "event_time", logical("long", "timestamp-micros"), "event_id", `"long"`,
	"user_id", `"string"`, "session", `"string"`, "event_name", `"string"`, "url", `"string"`, "country", `"string"`,
	"duration_ms", `"long"`, "value", `"double"`, "ok", `"boolean"`)

// events returns reference events in both formats. Two schema ids alternate.
func events(n int) (asAvro, asJSON [][]byte) {
	g, writer := broker.NewGenerator(1, 1_795_000_000_000_000, 20, 0), library.MustParse(eventSchema)
	var e broker.Event
	for i := range n {
		g.Next(&e)
		asJSON = append(asJSON, e.AppendJSON(nil))
		asAvro = append(asAvro, must(writer.AppendEncode(framed(byte(1+i%2)), map[string]any{
			"tenant": e.Tenant, "event_time": e.EventTime, "event_id": e.EventID, "user_id": e.UserID, "session": e.Session,
			"event_name": e.EventName, "url": e.URL, "country": e.Country, "duration_ms": e.DurationMs, "value": e.Value, "ok": e.OK,
		})))
	}
	return asAvro, asJSON
}

func eventDecoders(t testing.TB) (*Decoder, *json.Decoder) {
	s := avroSchema(eventSchema)
	d := newDecoder(t, eventTable, decode.Options{TimestampUnit: decode.Microseconds,
		Schemas: decodetest.Schemas{{Number: 1}: s, {Number: 2}: s}})
	return d, must(json.New(d.Options))
}

func TestEventIsTheSameRow(t *testing.T) {
	a, j := eventDecoders(t)
	asAvro, asJSON := events(500)
	for i := range asAvro {
		got, want := decodetest.Outcome(a, decode.Record{Value: asAvro[i]}), decodetest.Outcome(j, decode.Record{Value: asJSON[i]})
		if got != want {
			t.Fatalf("got %s, want %s", got, want)
		}
	}
}

func TestNoAllocation(t *testing.T) {
	check := func(d *Decoder, records ...[]byte) {
		rows, r := batch.NewBuilder(d.Options.Schema.Columns, 2), &decode.Record{}
		if n := testing.AllocsPerRun(20, func() {
			rows.Reset()
			for _, r.Value = range records {
				must(decode.Decode(d, r, rows))
			}
		}); n > 0 {
			t.Errorf("%s %q: got %v allocations", d.Options.Given.Value, records, n)
		}
	}
	d, _ := eventDecoders(t)
	asAvro, _ := events(2)
	check(d, asAvro...)
	for _, c := range values {
		if beyond64Bits := c.avro == money && len(c.data) > 9; c.want != "" && c.want[0] != '!' && !beyond64Bits {
			o := decode.Options{TimeZone: "+01:00", Given: decode.Given{Value: record("R", "v", c.avro)}}
			check(newDecoder(t, "v "+c.column, o), []byte(c.data))
			o.Add = map[string]string{"at": "offset"} // the value is skipped
			check(newDecoder(t, "at int64", o), []byte(c.data))
		}
	}
}

// BenchmarkEvent decodes one reference event into columns, from Avro and from JSON, and into maps
// with the library's generic decoder.
func BenchmarkEvent(b *testing.B) {
	a, j := eventDecoders(b)
	asAvro, asJSON := events(16384)
	b.Run("avro", func(b *testing.B) { benchmarkFormat(b, a, asAvro) })
	b.Run("json", func(b *testing.B) { benchmarkFormat(b, j, asJSON) })
	b.Run("library", func(b *testing.B) {
		reader := library.MustParse(eventSchema)
		b.ReportAllocs()
		for i := 0; b.Loop(); i++ {
			var v any
			must(reader.Decode(asAvro[i%len(asAvro)][5:], &v))
		}
	})
}

func benchmarkFormat(b *testing.B, f decode.Format, records [][]byte) {
	rows := batch.NewBuilder(f.AsRow().Options.Schema.Columns, 4096)
	var r decode.Record
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		if i%4096 == 0 {
			rows.Reset()
		}
		r.Value = records[i%len(records)]
		must(decode.Decode(f, &r, rows))
	}
}
