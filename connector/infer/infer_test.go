package infer

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/ingest/registry"
)

const noon = 1_790_000_000_000 // 2026-09-21, in milliseconds

// sampleOf builds records from "value" or "key => value". Records without a value are tombstones.
func sampleOf(records ...string) *ingest.Sample {
	s := &ingest.Sample{Topic: "shop.orders", Partitions: 2}
	for i, text := range records {
		r := decode.Record{Offset: int64(i), Timestamp: noon}
		if key, value, ok := strings.Cut(text, " => "); ok {
			r.Key, text = []byte(key), value
		}
		if text != "" {
			r.Value = []byte(text)
		}
		s.Records = append(s.Records, r)
	}
	return s
}

func compacted(records ...string) *ingest.Sample {
	s := sampleOf(records...)
	s.Compacted = true
	return s
}

// registryOf serves canned responses by path.
func registryOf(t *testing.T, answers map[string]json.RawMessage) *registry.Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if body, ok := answers[r.URL.Path]; ok {
			w.Write(body)
		} else if strings.HasPrefix(r.URL.Path, "/subjects") {
			http.Error(w, `{"error_code":40401}`, http.StatusNotFound)
		} else {
			http.Error(w, `{"error_code":40403}`, http.StatusNotFound)
		}
	}))
	t.Cleanup(server.Close)
	c, err := registry.New(registry.Options{URL: server.URL})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

func answer(kind, text string) json.RawMessage {
	return fmt.Appendf(nil, `{"schemaType":%q,"schema":%q}`, kind, text)
}

// wantWords checks that the sections or the error contain all the words, and none that starts
// with !.
func wantWords(t *testing.T, s *ingest.Sample, schemas *registry.Client, words ...string) {
	t.Helper()
	got, _, err := Propose(t.Context(), s, schemas, nil)
	for _, w := range words {
		if word, absent := strings.CutPrefix(w, "!"); strings.Contains(fmt.Sprint(got, err), word) == absent {
			t.Errorf("got %v\n%s\nwant %q", err, got, w)
			return
		}
	}
}

// printedType returns a type as a proposal spells it.
func printedType(kind string) string {
	if strings.Contains(kind, ",") {
		return `"` + kind + `"`
	}
	return kind
}

func TestTypesFromValues(t *testing.T) {
	wantWords(t, sampleOf(
		`{"id":"6f1c2d3e-0000-4000-8000-0123456789ab","price":1,"born":"1980-01-01T00:00:00Z","createdAt":1790000001,"phone":1790000001,"on":"2026-01-31","local":"2026-01-31 10:00:00","x":1,"never":null}`,
		`{"id":"6f1c2d3e-0000-4000-8000-0123456789ac","price":1.5,"born":"1981-01-01T00:00:00Z","createdAt":1790000002.5,"x":"a","tags":[]}`, `broken`), nil,
		"accepts 2 of the last 3", "bad_syntax", "id, type: uuid", "price, type: float64", "born, type: timestamp", "phone, type: int64",
		`"on", type: date`,
		"local, type: string", "time_zone", "x, type: string", "tags, type: json", `Field "never"`, "createdAt: {path: createdAt, unit: s}",
		"event_time: time.createdAt", "range: {column: event_time, every: 30d, past: 3650d, future: 365d}", "infer again with --key id",
		"primary_key: [event_time, kafka_partition, kafka_offset]", "rescue: rescued", "{name: rescued, type: json, nullable: true}")
	wantWords(t, sampleOf("a,b", "c,d"), nil, "accepts 2 of", "format: raw", "value, type: string")
	wantWords(t, sampleOf("\xff\x01"), nil, "accepts 1 of", "value, type: binary")
	wantWords(t, sampleOf(), nil, "has no records")
	wantWords(t, sampleOf("{}"), nil, "have no field")
}

func TestFormsThatTheDecoderAccepts(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for want, values := range map[string][]string{
		"timestamp": {`"Mon, 21 Sep 2026 10:00:00 GMT"`, `"21/Sep/2026:10:00:00 +0200"`, `"/Date(1790000001000)/"`, `"20260921T100000Z"`,
			`{"$date":{"$numberLong":"1"}}`, `{"seconds":1790000001,"nanos":5000}`},
		"date":          {`"2026/9/21"`, `[2026,9,21]`},
		"uuid":          {`"6F1C2D3E-0000-4000-8000-0123456789AB"`, `{"$uuid":"6f1c2d3e-0000-4000-8000-0123456789ab"}`},
		"int64":         {`{"$numberLong":"1790000001"}`},
		"float64":       {`{"$numberDouble":"1"}`, `NaN`},
		"decimal(38,9)": {`{"$numberDecimal":"12.50"}`},
		"binary":        {`{"$binary":{"base64":"AQI=","subType":"00"}}`},
		"string": {`{"$oid":"5f0c1a2b7d3e4a109c550001"}`, `"1790000001"`, `"007"`, `"20260921"`, `"6f1c2d3e0000400080000123456789ab"`,
			`"abcd"`, `""`},
	} {
		for _, value := range values {
			wantWords(t, sampleOf(`{"v":`+value+`}`), nil, "{name: v, type: "+printedType(want)+",", "!warning")
		}
	}
	wantWords(t, sampleOf(`{"took":{"seconds":5},"rgb":[1,2,3]}`), nil, "took_seconds, type: float64", "!type: date")
	wantWords(t, sampleOf(`{"timeUnixNano":"1790000001000000000"}`), nil, "type: timestamp, nullable", "unit: ns")
}

func TestEachFieldIsJudgedAlone(t *testing.T) {
	wantWords(t, sampleOf(`{"n":1,"cpu":{"idle":99.5,"iowait":0,"core_id":1,"count":2,"cycles":12345678901}}`), nil,
		"cpu_iowait, type: float64", `"n", type: float64`, "core_id, type: int64", "count, type: int64", "cycles, type: float64")
}

func TestWideRecordsNeedFewTrials(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	allocations := func(groups int) float64 {
		s := wideSample(3, groups)
		return testing.AllocsPerRun(1, func() { wantWords(t, s, nil, "group_a_part_a_bytes, type: float64") })
	}
	if narrow, wide := allocations(2), allocations(8); wide > 5*narrow {
		t.Errorf("got %.0f allocations for 40 values, and %.0f for 160", narrow, wide)
	}
}

// wideSample has records with groups of ten small objects, as Beats write them.
func wideSample(records, groups int) *ingest.Sample {
	var values []string
	for n := range records {
		record := map[string]map[string]any{}
		for i := range 10 * groups {
			group := fmt.Sprintf("group_%c", 'a'+i/10)
			if i%10 == 0 {
				record[group] = map[string]any{}
			}
			record[group][fmt.Sprintf("part_%c", 'a'+i%10)] = map[string]any{"name": fmt.Sprint("host-", n), "bytes": n}
		}
		value, _ := json.Marshal(record)
		values = append(values, string(value))
	}
	return sampleOf(values...)
}

func BenchmarkWideRecords(b *testing.B) {
	s := wideSample(Records, 10)
	for b.Loop() {
		if _, _, err := Propose(b.Context(), s, nil, nil); err != nil {
			b.Fatal(err)
		}
	}
}

func TestOddNames(t *testing.T) {
	wantWords(t, sampleOf(`{"a.b":1,"A_B":2,"${HOME}":3,"x\n# y: ":4,"/p":5,"null":6,"kafka_offset":"x","password":"p","\u2028":null}`),
		nil, "accepts 1 of", `a_b: "a\\.b"`, "A_B_2: A_B", `"$${HOME}"`, `Field "/p"`, "kafka_offset_2: offset")
	wantWords(t, sampleOf(`{"":1,"a":2}`), nil, "warning: 1 of the sample's 1 rows have values that only the column rescued takes")
	wantWords(t, sampleOf(`{"温度":21.5,"मौसम":{"ветер":"N"},"rescued":1}`), nil, `name: "温度"`, `name: "मौसम_ветер"`, "rescue: rescued_2")
}

func TestKeysMergeOnlyWhatTheTopicMerges(t *testing.T) {
	const all, kafkas = "kafka_partition, kafka_offset]\n", "primary_key: [kafka_key]"
	wantWords(t, sampleOf(`1 => {"id":1}`, `2 => {"id":2}`), nil, all, "{name: kafka_key, type: string, nullable: true}", "!warning")
	wantWords(t, sampleOf(`1 => {"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":{"id":1}}`), nil, all,
		"id, type: int32", "!write: changes")
	wantWords(t, sampleOf(`1 => {"id":1}`, `2 => {"id":2}`, `1 => `), nil, all, "warning: the topic has tombstones", "accepts 2 of")
	wantWords(t, compacted(`p1 => {"thread":"p1","id":"p1"}`, `p1 => `), nil, kafkas, "write: changes", "key_format: text", "accepts 2 of")
	wantWords(t, compacted(`{"id":1} => {"id":1}`), nil, kafkas)
	wantWords(t, compacted("\x00\x00\x00\x00\x00\x00\x00\x07 => {\"id\":7}"), nil, "kafka_key, type: binary", "accepts 1 of")
}

func TestFromSchemas(t *testing.T) {
	const first, second = "\x00\x00\x00\x00\x01", "\x00\x00\x00\x00\x02"
	for _, c := range []struct{ kind, key, value, record, format, column string }{
		{decode.Avro, `{"type":"record","name":"K","fields":[{"name":"id","type":"long"}]}`,
			`{"type":"record","name":"V","fields":[{"name":"id","type":"long"},{"name":"more","type":["null",{"type":"bytes","logicalType":"decimal","precision":9,"scale":2}]}]}`,
			first + "\x02 => " + second + "\x02\x00", "avro", "decimal(9,2)"},
		{decode.Protobuf, `syntax = "proto3"; message K { int64 id = 1; }`,
			`syntax = "proto3"; message V { int64 id = 1; float more = 2; }`,
			first + "\x00\x08\x01 => " + second + "\x00\x08\x01", "protobuf", "float32"},
		{decode.JSONSchema, `{"properties":{"id":{"type":"integer"}}}`,
			`{"properties":{"id":{"type":"integer"},"more":{"type":["null","number"]}}}`,
			first + `{"id":1} => ` + second + `{"id":1,"more":1}`, "json-schema", "float64"},
	} {
		key, value := answer(c.kind, c.key), answer(c.kind, c.value)
		schemas := registryOf(t, map[string]json.RawMessage{
			"/schemas/ids/1": key, "/subjects/shop.orders-key/versions/latest": key, "/schemas/ids/2": value,
			"/subjects/shop.orders-value/versions/latest": value,
		})
		words := []string{"format: " + c.format + " ", "more, type: " + printedType(c.column),
			"primary_key: [id]", "value_id: id", "add: {id: key}"}
		wantWords(t, compacted(), schemas, words...)
		wantWords(t, compacted(c.record), schemas, append(words, "accepts 1 of")...)
	}
	scalar := registryOf(t, map[string]json.RawMessage{"/schemas/ids/1": answer(decode.Avro, `"string"`),
		"/schemas/ids/2": answer(decode.Avro, `{"type":"record","name":"V","fields":[{"name":"id","type":"long"}]}`)})
	wantWords(t, compacted(first+"\x02a => "+second+"\x02"), scalar, "{name: kafka_key, type: string}", "accepts 1 of")
	wantWords(t, sampleOf(second+"\x02"), nil, "pass --schema-registry")
	wantWords(t, sampleOf(), registryOf(t, nil), "no subject shop.orders-value")
}

// TestDebezium uses events that Debezium captured from PostgreSQL, in each of its formats.
func TestDebezium(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	file, err := os.Open("../../ingest/decode/debezium/testdata/captured.json.gz")
	if err != nil {
		t.Fatal(err)
	}
	defer file.Close()
	var captured struct {
		Topics   map[string][]decode.Record
		Registry map[string]json.RawMessage
	}
	text, err := gzip.NewReader(file)
	if err == nil {
		err = json.NewDecoder(text).Decode(&captured)
	}
	if err != nil {
		t.Fatal(err)
	}
	schemas := registryOf(t, captured.Registry)
	for _, form := range []string{"avro", "bare", "schemas", "flat_avro", "flat_bare", "flat_schemas"} {
		for _, table := range []string{"keyed", "kinds", "last", "toast"} {
			s := &ingest.Sample{Topic: form + ".public." + table, Partitions: 1}
			s.Records = captured.Topics[s.Topic]
			taken, why := len(s.Records), ""
			if table == "toast" { // a key changed, and the large values were not sent
				taken, why = taken-1, "REPLICA IDENTITY FULL"
			}
			wantWords(t, s, schemas, fmt.Sprintf("accepts %d of", taken), why, "format: debezium-", "write: changes",
				"These columns are the records' key", "!only the column rescued")
			format := map[bool]string{true: "avro", false: "json"}[strings.HasSuffix(form, "avro")]
			wantTable(t, s, schemas, "on_unknown_field: evolve, format: debezium-"+format, "created_from")
		}
	}
}

func eventOf(op, side, table, row string) string {
	return fmt.Sprintf(`{"op":%q,%q:%s,"source":{"db":"shop","table":%q,"lsn":1}}`, op, side, row, table)
}

func TestSourceTablesStayApart(t *testing.T) {
	const routed = `{"id":1,"__dbz__physicalTableIdentifier":"pg.public.a"}`
	const wrapped = `{"schema":{"type":"struct","fields":[{"field":"id","type":"int32"}]},"payload":` + routed + `}`
	const key = "primary_key: [id, source_db, source_table]"
	a, b := " => "+eventOf("c", "after", "a", `{"id":1}`), " => "+eventOf("c", "after", "b", `{"id":1}`)
	wantWords(t, sampleOf(routed+a), nil, key, "source_table: source.table")
	wantWords(t, sampleOf(wrapped+a, wrapped+" => "), nil, key, "accepts 2 of")
	wantWords(t, sampleOf(`{"id":1}`+a, `{"id":1}`+b, `{"id":1} => `), nil, key, "accepts 3 of")
	wantWords(t, sampleOf(`{"id":1}`+a, `{"id":1}`+a), nil, "primary_key: [id]")
	const flat = `{"id":1} => {"id":1,"__deleted":"false","__table":`
	wantWords(t, sampleOf(flat+`"a"}`, flat+`"b"}`), nil, "primary_key: [id, source_table]", "source_table: __table")
	wantWords(t, sampleOf(wrapped+` => {"id":1,"__deleted":"false"}`), nil, "primary_key: [kafka_key]", "accepts 1 of")
}

func TestEventsWithoutKeysAreAHistory(t *testing.T) {
	wantWords(t, sampleOf(eventOf("c", "after", "a", `{"n":1}`), eventOf("d", "before", "a", `{"n":1}`)), nil,
		"accepts 2 of", "write: insert", "op: __op", "kafka_offset]")
	wantWords(t, sampleOf(`{"n":1,"__deleted":"false"}`, `{"n":1,"__deleted":"true"}`), nil,
		"accepts 2 of", "write: insert", "deleted: __deleted")
}

func TestOnlyNumbersNamedLikeTimesBecomeTimes(t *testing.T) {
	for want, names := range map[string]string{
		"timestamp": "created created_at updatedAt modified_on ts eventTime event_timestamp_s epoch_seconds start_date time_flow_start_ns",
		"int64":     "created_by updated_by_id date_id time_zone_id lifetime_bytes ts_sequence status format",
	} {
		for name := range strings.FieldsSeq(names) {
			wantWords(t, sampleOf(`{"`+name+`":1790000001}`), nil, "name: "+name+", type: "+printedType(want))
		}
	}
}

func TestBucketsWithoutARangeNameTheirCapacity(t *testing.T) {
	s := compacted(`p1 => {"id":"p1"}`)
	s.Partitions = 2
	wantWords(t, s, nil, "enough for 100 GB", "!raise hash.buckets")
	s.Partitions = 48
	wantWords(t, s, nil, "buckets: 4}", "warning: the topic has 48 partitions")
}

func TestRawHasAWarningIfManyRecordsHaveAFormat(t *testing.T) {
	const framed = "\x00\x00\x00\x00\x01\x02"
	wantWords(t, sampleOf("junk", `{"id":1}`), nil, "format: raw", "warning: 1 of the last 2 records are JSON objects, but 1 are not")
	wantWords(t, sampleOf("junk", framed), nil, "format: raw", "warning: 1 of the last 2 records have schema", "pass --schema-registry")
	wantWords(t, sampleOf("junk", "more junk"), nil, "format: raw", "!warning")

	// A log of text may have an occasional line of JSON.
	wantWords(t, sampleOf(append(strings.Fields("a b c d e f g h i j"), `{"id":1}`)...), nil, "format: raw", "!warning")
}
