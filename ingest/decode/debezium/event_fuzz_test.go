package debezium

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
)

const fuzzTable = usualTable +
	"; v json null; price decimal(12,2) null; at timestamp null; place json null; x float32 null; kind string null"

var fuzzOptions = decode.Options{Fields: map[string]string{"x": "place.x", "kind": "op"}, TimestampUnit: decode.Microseconds}

// bounded decodes a record and checks its allocations, including those for parsing its schema.
func bounded(t *testing.T, f decode.Format, r decode.Record) {
	t.Helper()
	decodetest.Bounded(t, len(r.Key)+len(r.Value), 512<<10, func() {
		if d, ok := f.(*JSON); ok {
			d.schemas = connectSchemas{}
		}
		_, _ = decode.Decode(f, &r, batch.NewBuilder(f.AsRow().Options.Schema.Columns, 1)) // any outcome is acceptable
	})
}

// FuzzEvents also checks that a record's outcome does not depend on earlier records.
func FuzzEvents(f *testing.F) {
	for _, form := range forms {
		for _, r := range append(records(form, "kinds")[:4:4], records(form, "toast")[1]) {
			f.Add(r.Key, r.Value)
		}
	}
	for _, c := range shapes {
		f.Add([]byte(c.key), []byte(c.value))
	}
	inAvro, inJSON, forgetful := newFormat(f, "avro", fuzzTable, fuzzOptions), newFormat(f, "json", fuzzTable, fuzzOptions),
		newFormat(f, "json", fuzzTable, fuzzOptions)
	shardOptions := decode.Options{TimeZone: "+01:00", Fields: map[string]string{"shard": "source.table"}}
	const shardTable = "id int32 key; small int32 key; shard string key; at timestamp null; days json null"
	shards := []decode.Format{newFormat(f, "avro", shardTable, shardOptions), newFormat(f, "json", shardTable, shardOptions)}
	f.Fuzz(func(t *testing.T, key, value []byte) {
		r := one(string(key), string(value))[0]
		outcome(inAvro, r)
		outcome(shards[0], r)
		outcome(shards[1], r)
		bounded(t, inAvro, r)
		bounded(t, forgetful, r)
		evolving := fuzzOptions
		evolving.Evolve = true
		got := outcome(inJSON, r)
		if want := outcome(newFormat(t, "json", fuzzTable, evolving), r); got != want {
			t.Fatalf("got %s, and from a new decoder %s", got, want)
		}
		if got[0] != '!' && len(value) > 0 && !json.Valid(value[beginning(value):]) {
			t.Fatalf("got %s from a value that is not JSON", got)
		}
	})
}

// TestMemoryOfLargeRecords uses the inputs that expand most, at sizes that a fuzzer does not reach.
func TestMemoryOfLargeRecords(t *testing.T) {
	const n = 30_000
	var fields strings.Builder
	for i := range n {
		fmt.Fprintf(&fields, `{"type":"map","field":"%x"},`, i)
	}
	for name, value := range map[string]string{
		"fields":   wrapped(`"type":"struct","fields":[`+fields.String()+`{"type":"map","field":"z"}]`, "{}"),
		"decimals": wrapped(`"type":"array","items":{`+decimalOf(40)+`}`, "["+strings.Repeat(`"",`, 10*n)+`""]`),
		"dates": wrapped(`"type":"array","items":{"type":"int32","name":"io.debezium.time.Date"}`,
			"["+strings.Repeat(`20000,`, 5*n)+`1]`),
		"names": `{` + strings.Repeat(`"\n":1,`, 5*n) + `"id":1}`,
	} {
		t.Run(name, func(t *testing.T) { bounded(t, newFormat(t, "json", fuzzTable, fuzzOptions), one("", value)[0]) })
	}
}
