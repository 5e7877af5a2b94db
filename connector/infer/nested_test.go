package infer

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/registry"
	"nyala/store/batch"
)

const firstID = "\x00\x00\x00\x00\x01"

func registryWith(t *testing.T, kind, text string) *registry.Client {
	return registryOf(t, map[string]json.RawMessage{"/schemas/ids/1": answer(kind, text)})
}

func TestNestedObjectsBecomeColumns(t *testing.T) {
	wantWords(t, sampleOf(`{"context":{"geo":{"country":"NO"},"ts":1790000001},"scores":{"u1234":1},"mixed":{"a":1},"empty":{}}`,
		`{"context":{"geo":null,"a.b":1.5},"mixed":[],"context_ts":true}`), nil, "accepts 2 of",
		"context_geo_country, type: string", "context_geo_country: context.geo.country", "context_ts: {path: context.ts, unit: s}",
		"context_a_b, type: float64", `scores, type: "map<string,float64>"`, "mixed, type: json", "empty, type: json")
	const proto = `syntax = "proto3"; message V { In in = 1; map<string, int32> tags = 2; } message In { uint64 hash = 1; In next = 2; }`
	wantWords(t, sampleOf(firstID+"\x00\x12\x03\x0a\x01a"), registryWith(t, decode.Protobuf, proto), "accepts 1 of",
		`in_hash, type: "decimal(20,0)"`, "in_next, type: json", `tags, type: "map<string,int32>"`)
	wantWords(t, sampleOf(eventOf("c", "after", "a", `{"point":{"x":1}}`)), nil, "point, type: struct", "schemas.enable")
	wantWords(t, sampleOf(`{"data":"{\"event\":\"open\"}","note":"{}"}`), nil, "data_event: data.event", "note, type: string")
}

func TestNestedTypesFromValues(t *testing.T) {
	for value, want := range map[string]string{
		`["a",null]`:                 "list<string>",
		`[[1],[2.5],[]]`:             "list<list<float64>>",
		`["2026-01-31T10:00:00Z"]`:   "list<timestamp>",
		`[1,"a"]`:                    "list<json>",
		`[{},{}]`:                    "list<json>",
		`[]`:                         "json",
		`{"u1234":[1],"u1235":null}`: "map<string,list<float64>>",
		`{"$os":"Linux","$n":1}`:     "json",
		`[[[[[[[[[["a"]]]]]]]]]]`:    "list<list<list<list<list<list<list<list<json>>>>>>>>",
	} {
		wantWords(t, sampleOf(`{"id":1,"v":`+value+`}`), nil, "{name: v, type: "+printedType(want)+",", "nested: typed", "!warning")
	}
	wantWords(t, sampleOf(`{"id":1,"v":[{"x":1,"X":"a","null":true,"at":1790000001,"in":{"a.b":[1]}},{"x":"1","never":null}]}`), nil,
		"{name: x, type: json}", "{name: X_2, type: string, from: X}", `{name: null_2, type: bool, from: "null"}`, "{name: at, type: int64}",
		"{name: in, type: struct, fields: [", "{name: a_b, type: list<float64>, from: a.b}]}]}\n", "!never", "!warning")
}

func TestNestedTypesFromSchemas(t *testing.T) {
	const avro = `{"type":"record","name":"V","fields":[{"name":"id","type":"long"},{"name":"more","type":["null","int","string"]},
		{"name":"items","type":{"type":"array","items":{"type":"record","name":"I","fields":[{"name":"hash","type":"bytes"},
			{"name":"parts","type":{"type":"array","items":"I"}}]}}}]}`
	wantWords(t, sampleOf(firstID+"\x02\x02\x02\x02\x02a\x00\x00"), registryWith(t, decode.Avro, avro), "more, type: json",
		"items, type: list<struct>", "{name: hash, type: binary}", "{name: parts, type: list<json>}", "accepts 1 of", "!warning")
	const text = `{"properties":{"a":{"type":"array","items":{"type":"number"}},"b":{"type":"array","items":{"type":"integer"}},
		"m":{"type":"object","additionalProperties":{"type":"string"}}}}`
	wantWords(t, sampleOf(firstID+`{"a":[1],"b":["x"],"m":{"plan":"pro"}}`), registryWith(t, decode.JSONSchema, text),
		"a, type: list<float64>", "b, type: list<string>", `m, type: "map<string,string>"`, "!warning")
}

func TestBatchesBecomeRows(t *testing.T) {
	const key = "kafka_offset, kafka_index]"
	wantWords(t, sampleOf(`{"id":"b","batch":[{"id":1,"user":{"id":2}},{"id":2}]}`), nil, "accepts 1 of", "\n    rows: batch", key,
		"id, type: int64", "user_id: user.id", "$.id")
	wantWords(t, sampleOf(`[{"id":1},{"n":2}]`, "{\"id\":1}\n{\"id\":2}", `{"id":3}`), nil, "accepts 3 of", "\n    rows: ", key)
	wantWords(t, sampleOf(`{"id":1,"items":[{"n":1}]}`), nil, "items, type: list<struct>", "set rows: items")
	wantWords(t, sampleOf(`{"data":[{"n":1}]}`, `{"data":[{"n":1},2]}`), nil, "accepts 2 of", "data, type: list<json>")
	wantWords(t, compacted(`1 => {"id":1,"data":[{"n":1}]}`), nil, "!rows:")
	wantWords(t, sampleOf(`{"name":"span","events":[{"name":"sent"}]}`), nil, "!\n    rows:")
	wantWords(t, sampleOf(`{"batch":[{"n":1}]}`, `{"other":1}`), nil, "!\n    rows:")
	wantWords(t, sampleOf(`{"gauges":[{"name":"cpu"}]}`), nil, "\n    rows: gauges")
	wantWords(t, sampleOf(`{"data":[{"item":"tea"}],"isDdl":false,"table":"t"}`, `{"data":null,"isDdl":true}`), nil,
		"\n    rows: data", "item, type: string", `table: "$.table"`)
}

func TestRowsCrossEnvelopesInEnvelopes(t *testing.T) {
	const logs = `{"resourceLogs":[{"resource":{"host":"a"},"scopeLogs":[{"scope":{"name":"app"},"logRecords":[{"level":"INFO"}]}]}]}`
	want := []string{`rows: "resourceLogs[].scopeLogs[].logRecords"`, "level, type: string", "accepts 1 of", "!warning",
		`resource_host: "$.resourceLogs[].resource.host"`}
	wantWords(t, sampleOf(logs), nil, append(want, `scope_name: "$.resourceLogs[].scopeLogs[].scope.name"`)...)
	const proto = `syntax = "proto3"; message T { repeated R resourceLogs = 1; } message H { bytes host = 1; }
		message R { H resource = 1; repeated S scopeLogs = 2; } message S { repeated L logRecords = 1; } message L { string level = 1; }`
	wantWords(t, sampleOf(firstID+"\x00\x0a\x0c\x0a\x03\x0a\x01a\x12\x05\x0a\x03\x0a\x01I"), registryWith(t, decode.Protobuf, proto),
		append(want, "resource_host, type: binary")...)
}

func TestEnvelopeWithoutElementsHasARowOnlyForItsFields(t *testing.T) {
	sections, _, _ := Propose(t.Context(), sampleOf(`{"batch":[{"id":1}],"app":"a"}`), nil, nil)
	records := sampleOf(`{"batch":[],"app":"b"}`, `{"batch":[]}`, `{"app":"c"}`).Records
	for change, want := range map[[2]string]string{
		{}: "[0 2] 0",
		{"id, type: int64, nullable: true", "id, type: int64"}: "[] 1",
		{"    rescue: rescued\n", ""}:                          "[] 1",
	} {
		v, err := settingsOf(strings.Replace(sections, change[0], change[1], 1))
		if err != nil {
			t.Fatal(err)
		}
		trial, _ := ingest.Try(t.Context(), v, nil, records, nil)
		if got := fmt.Sprint(trial.Records, len(trial.Refused)); got != want {
			t.Errorf("%q: got %s, want %s", change, got, want)
		}
	}
}

func TestJSONSchemaReferences(t *testing.T) {
	const text = `{"$ref":"#/$defs/Order","$defs":{"Base":{"properties":{"tax":{"type":"number"}}},
		"Line":{"type":"object","properties":{"price":{"type":"number"},"order":{"$ref":"#/$defs/Order"}}},
		"Order":{"allOf":[{"$ref":"#/$defs/Base"}],"properties":{"line":{"anyOf":[{"type":"null"},{"$ref":"#/$defs/Line"}]},
			"other":{"$ref":"missing.json"},"events":{"type":"array","items":{"$ref":"#/$defs/Line"}}}}}}`
	schemas := registryWith(t, decode.JSONSchema, text)
	wantWords(t, sampleOf(firstID+`{"tax":1,"line":{"price":2},"other":true}`), schemas, "accepts 1 of",
		"tax, type: float64", "line_price, type: float64", "other, type: bool")
	const batch = `{"properties":{"events":{"type":"array","items":{"properties":{"price":{"type":"number"}}}}}}`
	wantWords(t, sampleOf(firstID+`{"events":[{"price":2}]}`), registryWith(t, decode.JSONSchema, batch), "\n    rows: events",
		" price, type: float64")
}

func TestTypesHoldTheSample(t *testing.T) {
	wantWords(t, sampleOf(`{"hash":5,"big":1e999}`, `{"hash":18446744073709551615}`), nil, "accepts 2 of",
		`hash, type: "decimal(20,0)"`, "big, type: string")
	const text = `{"properties":{"at":{"type":"string","format":"date-time"},"n":{"type":"integer"}}}`
	wantWords(t, sampleOf(firstID+`{"n":[],"at":"never"}`), registryWith(t, decode.JSONSchema, text), "accepts 1 of",
		"at, type: string", `"n", type: json`)
}

func TestKeysAndVersions(t *testing.T) {
	wantWords(t, compacted(`{"shop":"a","day":1} => {"app_version":1,"seq":null,"version":1}`, `{"shop":"a","day":1} => `,
		`{"shop":"a","day":2} => {"seq":1,"version":1}`), nil,
		"accepts 3 of", "# version_column: version\n")
	const row = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"},{"field":"__deleted","type":"string"}]},`
	wantWords(t, sampleOf(`{"id":1} => `+row+`"payload":{"id":1,"__deleted":"false"}}`), nil, "{name: id, type: int64}")
	const day = `{"day":"2026-01-31"}`
	wantWords(t, sampleOf(day+" => "+eventOf("c", "after", "a", day)), nil, "{name: day, type: string}")
}

func TestMongoDBDocuments(t *testing.T) {
	document := func(id, more string) string {
		return fmt.Sprintf(`{"id":%q} => {"op":"c","after":%q,"source":{"connector":"mongodb"}}`, id, `{"_id":`+id+more+"}")
	}
	wantWords(t, sampleOf(document("7", `,"price":{"$numberDecimal":"12.50"}`)), nil, `price, type: "decimal(`, "!warning")
	wantWords(t, sampleOf(document(`{"$oid":"5f0c1a2b7d3e4a109c550001"}`, "")), nil, "{name: _id, type: string, nullable")

	sections, _, err := Propose(t.Context(), sampleOf(document("7", "")), nil, nil)
	v, errSettings := settingsOf(sections)
	if err != nil || errSettings != nil {
		t.Fatal(err, errSettings)
	}
	const withSchema = `{"schema":{"type":"struct","fields":[{"field":"id","type":"string"}]},"payload":{"id":"7"}}`
	later := sampleOf(document("7", ""), document(`"7"`, ""), withSchema+` => {"op":"d","source":{"connector":"mongodb"}}`)
	trial, err := ingest.Try(t.Context(), v, nil, later.Records, nil)
	if err != nil || trial.Rows.Rows != 3 {
		t.Fatalf("got %+v, %v", trial, err)
	}
	keys := trial.Rows.Columns[v.Schema.Key[0]]
	if got := fmt.Sprintf("%s %s %s %v", keys.Bytes(0), keys.Bytes(1), keys.Bytes(2), trial.Ops[2] == batch.Delete); got != `7 "7" 7 true` {
		t.Errorf("got the keys %s: the string must not replace the number, and the delete must find it", got)
	}
}
