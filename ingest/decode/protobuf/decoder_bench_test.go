package protobuf

import (
	"testing"

	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/dynamicpb"

	"nyala/ingest/decode"
	"nyala/ingest/decode/json"
	"nyala/store/batch"
	"nyala/tools/broker"
)

// The reference event.
const (
	eventText = proto3 +
		`message Event { int32 tenant = 1; int64 event_time = 2; int64 event_id = 3; string user_id = 4; string session = 5;
		string event_name = 6; string url = 7; string country = 8; int64 duration_ms = 9; double value = 10; bool ok = 11; }`
	eventTable = `tenant int32 key; event_time timestamp key; event_id int64 key; user_id string; session string;
		event_name string; url string; country string; duration_ms int64; value float64; ok bool`
)

// BenchmarkEvent decodes the reference event: into columns from both forms, and by the library.
func BenchmarkEvent(b *testing.B) {
	const count = 16384 // too many for the branch predictor to memorize
	m := dynamicpb.NewMessage(descriptorOf(eventText, ""))
	g := broker.NewGenerator(1, 1_795_000_000_000_000, 20, 0)
	var texts, messages [][]byte
	for i := range count {
		var e broker.Event
		g.Next(&e)
		texts = append(texts, e.AppendJSON(nil))
		must(0, protojson.Unmarshal(texts[i], m))
		messages = append(messages, must(proto.MarshalOptions{Deterministic: true}.MarshalAppend([]byte(prefix+"\x00"), m)))
	}
	columns := func(f decode.Format, records [][]byte) func(*testing.B) {
		return func(b *testing.B) {
			rows, r := batch.NewBuilder(f.AsRow().Options.Schema.Columns, 4096), &decode.Record{}
			for i := 0; b.Loop(); i++ {
				r.Value = records[i%count]
				if i%4096 == 0 {
					rows.Reset()
				}
				must(decode.Decode(f, r, rows))
			}
		}
	}
	d := registered(eventText, eventTable, decode.Options{TimestampUnit: decode.Microseconds})
	b.Run("protobuf", columns(d, messages))
	b.Run("json", columns(must(json.New(d.Options)), texts))
	b.Run("dynamicpb", func(b *testing.B) {
		for i := 0; b.Loop(); i++ {
			must(0, proto.Unmarshal(messages[i%count][len(prefix)+1:], m))
		}
	})
}

// TestNoAllocation alternates records of two messages.
func TestNoAllocation(t *testing.T) {
	d := registered(allText, "inner json; text string null; at timestamp null", decode.Options{})
	plain := &decode.Record{Value: append([]byte(prefix+"\x00"),
		encode(descriptorOf(allText, "Plain"), "text: 'a' inner {numbers: 1 named {key: 'b'} named {key: 'a'}}")...)}
	known := &decode.Record{Value: append([]byte(prefix+"\x02\x02"),
		encode(descriptorOf(allText, "Known"), "at {} inner {at {} price {}}")...)}
	rows := batch.NewBuilder(d.Options.Schema.Columns, 4096)
	if n := testing.AllocsPerRun(50, func() { must(decode.Decode(d, plain, rows)); must(decode.Decode(d, known, rows)) }); n > 0 {
		t.Errorf("%v allocations for two records", n)
	}
}
