package convert

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
)

// convertedRows formats the rows of a record as decodetest.Text does, separated by semicolons. It
// converts the record twice, because no outcome may depend on an earlier record.
func convertedRows(t *testing.T, table string, settings Settings, r *kgo.Record) string {
	t.Helper()
	s := decodetest.Table(table)
	c, err := New(&settings, s, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	rows := batch.NewBuilder(s.Columns, 1)
	c.Convert(r, rows)
	above := rows.Rows()
	op, why := c.Convert(r, rows)
	if why != nil && rows.Rows() == 0 {
		return convertedText(t, table, settings, r)
	} else if why != nil || rows.Rows() != 2*above || len(c.RowOps(op)) != above {
		t.Fatalf("%d rows and then %d, with %d operations and %v", above, rows.Rows(), len(c.RowOps(op)), why)
	}
	var lines []string
	for i, op := range c.RowOps(op) {
		one := batch.NewBuilder(s.Columns, 1)
		for k, column := range rows.View().Columns {
			one.Columns[k].AppendValue(column.Value(above + i))
		}
		lines = append(lines, decodetest.Text(s, one, op, nil))
	}
	return strings.Join(lines, "; ")
}

const batchTable = "id int64 key; db string null; i int32"

// batchSettings has the settings for each kind of batch.
func batchSettings(name string) Settings {
	s := Settings{Options: decode.Options{Rows: "in.data", Fields: map[string]string{"db": "$.db"}, Add: map[string]string{"i": "index"}}}
	array := `{"type":"array","items":` + avroRecord("E", "id", `"long"`) + "}"
	for word := range strings.FieldsSeq(name) {
		switch word {
		case ".":
			s.Rows, s.Fields, s.Given.Value = ".", nil, array
		case "avro":
			s.Format, s.Given.Value = word, avroRecord("R", "in", avroRecord("In", "data", `["null",`+array+"]"), "db", `"string"`)
		case "protobuf":
			s.Format, s.Given.Value = word, `syntax = "proto3"; message R { In in = 1; string db = 2; }
				message In { repeated E data = 1; } message E { int64 id = 1; }`
		case "prefixed":
			s.Given.LengthPrefixed, s.Given.Message = true, map[string]string{".": "E"}[s.Rows]
		case "influx":
			s.Format = word
		case "csv":
			s.Format = word
		case "unquoted":
			s.CSV.NoQuotes = true
		case "changes":
			s.Changes = true
		case "merge":
			s.Op = batch.Merge
		case "strict":
			s.RefuseUnknownFields = true
		case "evolve":
			s.Evolve = true
		case "cloudevents":
			s.Transforms.CloudEvents = true
		case "misspelt":
			s.Rows = "in.date"
		case "nested":
			s.Rows, s.Fields = "o.g[].in.data", map[string]string{"db": "$.o.g[].db"}
			if s.Format == "avro" {
				s.Given.Value = avroRecord("T", "o", avroRecord("O", "g", `{"type":"array","items":`+s.Given.Value+"}"))
			} else if s.Format == "protobuf" {
				s.Given.Value, s.Given.Message = s.Given.Value+"message T { O o = 1; } message O { repeated R g = 1; }", "T"
			}
		case "unmapped":
			s.Fields = map[string]string{}
		case "hash":
			s.Transforms.Hash, s.Transforms.Secret = []string{"db"}, "secret"
		case "drop":
			s.Drop = []string{s.Fields["db"]}
		default:
			s.Transforms.Where = word
		}
	}
	return s
}

const twoRows, twoBareRows = "id=1 db=x i=0; id=2 db=x i=1", "id=1 i=0; id=2 i=1"

const threeRows, batchNeeds = twoRows + "; id=3 db=y i=2", "needs id:int64 db:string i:int32 "

// These have three groups. The second has no rows.
const (
	avroGroups     = "\x06" + "\x02\x04\x02\x04\x00\x02x" + "\x00\x02z" + "\x02\x02\x06\x00\x02y" + "\x00"
	protobufGroups = "\x0a\x1f" + "\x0a\x0d\x0a\x08\x0a\x02\x08\x01\x0a\x02\x08\x02\x12\x01x" + "\x0a\x03\x12\x01z" +
		"\x0a\x09\x0a\x04\x0a\x02\x08\x03\x12\x01y"
)

// groups returns a record for the nested settings.
func groups(each ...string) string { return `{"o":{"g":[` + strings.Join(each, ",") + "]}}" }

func group(db string, ids ...int) string {
	var rows []string
	for _, id := range ids {
		rows = append(rows, fmt.Sprintf(`{"id":%d}`, id))
	}
	return fmt.Sprintf(`{"db":%q,"in":{"data":[%s]}}`, db, strings.Join(rows, ","))
}

var batchCases = []struct{ settings, value, want string }{
	{"", `{"id":9,"in":{"data":[{"id":1,"db":"y"}, {"id":2,"f":NaN} ]},"db":"x"} `, twoRows},
	{"", "\x00\x00\x00\x00\x01" + `{"db":"x","in":{"data":[{"id":1},{"id":2}]}}`, twoRows},
	{". protobuf prefixed", "\x02\x08\x01\x02\x08\x02", twoBareRows},
	{". protobuf prefixed", "\x02\x08\x01\x03\x08\x02", "!bad_syntax exceeds the record at byte 3"},
	{"protobuf prefixed", "\x0d\x0a\x08\x0a\x02\x08\x01\x0a\x02\x08\x02\x12\x01x", twoRows},
	{"protobuf", "\x0d\x0a\x08\x0a\x02\x08\x01\x0a\x02\x08\x02\x12\x01x", "!bad_syntax set length_prefixed"},
	{". influx", "m id=1i\nm id=2i", twoBareRows},
	{". influx evolve", `m id=1i,f=1,s="1",b=t,u=1u`,
		batchNeeds + "measurement:string time:timestamp tags:json f:float64 s:string b:bool u:decimal(20,0)"},
	{"", `{"in":{"data":[ ]}}`, "!no_row"},
	{"", `{"in":{"data":null}}`, "!no_row"},
	{"", `{"in":{"data":[{"id":1},{"id":"x"}]}}`, "!bad_type a string of 1 bytes for element 1 at byte 30"},
	{"", `{"id":9,"in":{"data":[{"id":1},{}]}}`, "!missing_value element 1"},
	{"", `{"db":[],"in":{"data":[{"id":1}]}}`, "!bad_type column db"},
	{"", `{"in":{"data":[{"id":1},7]}}`, "!bad_syntax element 1"},
	{"", `{"in":{"data":[{"id":1} {"id":2}]}}`, "!bad_syntax , or ]"},
	{"", `{"in":{"data":[{"id":1}]}`, "!bad_syntax the end"},
	{"", `{"in":{"data":[]}}{"in":{"data":[{"id":1}]}}`, "!bad_syntax nothing after"},
	{"", `{"in":{"data":[{"id":1}],"data":[]}}`, "!envelope twice"},
	{"", `{"in":{"data":{"id":1}}}`, `!envelope an array of rows at "in.data"`},
	{"misspelt", `{"in":{"data":[{"id":1}]}}`, "!envelope without that field"},
	{"drop", `{"db":"x","in":{"data":[{"id":1},{"id":2}]}}`, twoBareRows},
	{"strict", `{"db":"x","more":1,"in":{"data":[{"id":1},{"id":2}]}}`, twoRows},
	{"strict", `{"in":{"data":[{"id":1},{"id":2,"more":1}]}}`, "!unknown_field element 1"},
	{"evolve", `{"in":{"data":[{"id":1},{"id":2,"more":1}]}}`, batchNeeds + "more:int64"},
	{"evolve", `{"x":1,"y":null,"old":[{}],"in":{"n":"a","data":[{"id":1}]}}`, batchNeeds + "x:int64 in_n:string"},
	{"nested", groups(group("x", 1, 2), `{"in":{"data":[]}}`, `{"db":[]}`, "null", group("y", 3)), threeRows},
	{"nested", groups(group("x", 1), `{"in":{"data":[{"id":2}]}}`), "id=1 db=x i=0; id=2 i=1"},
	{"nested", groups(`{"in":{"data":[]}}`), "!no_row"},
	{"nested", groups(`{"in":{"date":[{"id":1}]}}`), "!envelope without that field"},
	{"nested", groups(group("x", 1), "7"), "!envelope"},
	{"nested", groups(group("x", 1), `{"db":[],"in":{"data":[{"id":2}]}}`), "!bad_type an array for element 1 at byte 53"},
	{"nested drop", groups(group("x", 1), group("y", 2)), twoBareRows},
	{"nested drop evolve", groups(group("x", 1), group("y", 2)), twoBareRows},
	{"nested strict", groups(`{"db":"x","more":1,"in":{"data":[{"id":1},{"id":2}]}}`), twoRows},
	{"nested db='y'", groups(`{"db":"x","in":{"data":[{"id":"bad"}]}}`, group("y", 3)), "id=3 db=y i=1"},
	{"nested evolve", groups(group("x", 1), `{"tags":[],"in":{"data":[{"id":2}]}}`), batchNeeds + "g_tags:json"},
	{"avro nested", avroGroups, threeRows},
	{"avro nested evolve", avroGroups, threeRows},
	{"avro nested evolve unmapped", avroGroups, batchNeeds + "g_db:string"},
	{"protobuf nested", protobufGroups, threeRows},
	{"protobuf nested evolve", protobufGroups, threeRows},
	{"protobuf nested evolve unmapped", protobufGroups, batchNeeds + "g_db:string"},
	{"protobuf nested", "\x0a\x03\x0a\x01\x0a", "!bad_syntax at byte 4"},
	{"db='x'", `{"db":"y"}`, "!no_row"},
	{"db='x'", `{"db":"x"}`, "!envelope"},
	{"i>0", `{"db":"x"}`, "!envelope"},
	{"changes db!='x'", `{"db":"x","in":{"data":[{"id":1},{"id":2}]}}`, "delete id=1 i=0; delete id=2 i=0"},
	{". db='x'", `[{"db":"y","id":"other"},{"id":2,"db":"x"}]`, "id=2 db=x i=1"},
	{". changes", `[{"id":1},{"id":1,"__deleted":true}]`, "id=1 i=0; delete id=1 i=1"},
	{". cloudevents", `{"specversion":"1.0","data":[{"id":1},{"id":2}]}`, twoBareRows},
	{".", "{\"id\":1}\r\n\n{\"id\":2}\n", twoBareRows},
	{".", "{\"id\":1}\n{\"id\":", "!bad_syntax"},
	{"csv .", "1,x\r\n\n2,\"x\"", twoRows},
	{"csv .", "db,id\n\"a\nb\",1\nx,2\n", "id=1 db=a\nb i=0; id=2 db=x i=1"},
	{"csv .", "1,x\n2,x,3", "!bad_syntax element 1"},
	{"csv .", "1,x\n2,\"x", "!bad_syntax not closed"},
	{"csv . unquoted", "1,\"a\n2,\"b\"", `id=1 db="a i=0; id=2 db="b" i=1`},
	{"avro", "\x02\x02\x02\x02\x04\x00\x02x", twoRows},
	{"avro", "\x00\x02x", "!no_row"},
	{"avro misspelt", "\x00\x02x", "!envelope"},
	{"avro .", "\x04\x02\x04\x00", twoBareRows},
	{"avro .", "\x04\x02\x04\x00\x00", "!bad_syntax nothing after"},
	{"protobuf", "\x0a\x08\x0a\x02\x08\x01\x0a\x02\x08\x02\x12\x01x", twoRows},
	{"protobuf", "\x0a\x04\x0a\x02\x08\x01\x12\x01x\x0a\x04\x0a\x02\x08\x02", twoRows},
	{"protobuf", "\x0a\x07\x0a\x02\x08\x01\x0a\x01\x08", "!bad_syntax element 1"},
	{"protobuf", "\x12\x01x", "!no_row"},
	{"protobuf misspelt", "\x12\x01x", "!envelope"},
}

func TestPathsLeadIntoAttributes(t *testing.T) {
	s := Settings{Options: decode.Options{Format: "otlp-logs", Rows: ".", Add: map[string]string{"i": "index"},
		Fields: map[string]string{"route": `attributes.http\.route`}, Drop: []string{`attributes.user\.email`}}}
	value := `{"resourceLogs":[{"scopeLogs":[{"logRecords":[{"attributes":[{"key":"http.route","value":{"stringValue":"/pay"}},` +
		`{"key":"user.email","value":{"stringValue":"ann"}}]}]}]}]}`
	got := convertedRows(t, "i int32 key; route string; attributes map<string,string>", s, &kgo.Record{Value: []byte(value)})
	if want := `i=0 route=/pay attributes={"http.route":"/pay"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}

func TestBatchIsAllRowsOrOneRejection(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for _, c := range append(slices.Clip(batchCases), []struct{ settings, value, want string }{
		{".", strings.Repeat("{}", decode.ElementsMax+1), "!too_large elements"},
		{"nested", groups(slices.Repeat([]string{"{}"}, decode.ElementsMax+2)...), "!too_large elements"},
		{". merge", strings.Repeat(`{"id":1}`, mergedRowsMax+1), "!too_large write: merge"},
		{"", `{"db":"` + strings.Repeat("x", 6<<20) + `","in":{"data":[{"id":1}` + strings.Repeat(`,{"id":1}`, 8) + "]}}",
			"!too_large bytes"},
	}...) {
		got := convertedRows(t, batchTable, batchSettings(c.settings), &kgo.Record{Value: []byte(c.value)})
		if !decodetest.Matches(got, c.want) {
			t.Errorf("%s: %.100q: got %.300s, want %s", c.settings, c.value, got, c.want)
		}
	}
	for table, want := range map[string]string{batchTable: "delete id=7 i=0", batchTable + " key": "!bad_key without the index"} {
		if got := convertedRows(t, table, batchSettings("changes"), &kgo.Record{Key: []byte("7")}); !decodetest.Matches(got, want) {
			t.Errorf("a tombstone: got %s, want %s", got, want)
		}
	}
}

// Long values are transformed once for all rows that share them, and must not outlive their element.
func TestEnclosingValuesAreTransformedPerElement(t *testing.T) {
	x, y := strings.Repeat("x", 200), strings.Repeat("y", 200)
	convert := func(settings string, each ...string) string {
		return convertedRows(t, batchTable, batchSettings("nested "+settings), &kgo.Record{Value: []byte(groups(each...))})
	}
	var want []string
	for i, db := range []string{x, x, y, y, "z"} {
		want = append(want, strings.Replace(convert("hash", group(db, i)), " i=0", fmt.Sprint(" i=", i), 1))
	}
	if got := convert("hash", group(x, 0, 1), group(y, 2, 3), group("z", 4)); got != strings.Join(want, "; ") {
		t.Errorf("got %s, want %s", got, want)
	}
	bad := `{"db":"y","in":{"data":[{"id":"bad"}]}}`
	if got := convert("db='y'", group(x, 0, 1), bad); !decodetest.Matches(got, "!bad_type element 2") {
		t.Errorf("got %s, want a dead letter", got)
	}
}

func TestEnclosingFieldsAreRescuedInEveryFormat(t *testing.T) {
	const x, y = ` more={"$.o.g[].db":"x"}`, ` more={"$.o.g[].db":"y"}`
	values := map[string]string{"": groups(group("x", 1, 2), group("y", 3)), "avro": avroGroups, "protobuf": protobufGroups}
	for format, value := range values {
		s := batchSettings(format + " nested unmapped")
		s.Rescue = "more"
		got := convertedRows(t, batchTable+"; more json null", s, &kgo.Record{Value: []byte(value)})
		if want := "id=1 i=0" + x + "; id=2 i=1" + x + "; id=3 i=2" + y; got != want {
			t.Errorf("%s: got %s, want %s", format, got, want)
		}
	}
}

func FuzzBatches(f *testing.F) {
	for i, c := range batchCases {
		f.Add(uint(i), []byte(c.value))
	}
	f.Fuzz(func(t *testing.T, i uint, value []byte) {
		convertedRows(t, batchTable, batchSettings(batchCases[i%uint(len(batchCases))].settings), &kgo.Record{Value: value})
	})
}

func TestBatchWithoutRowsNamesTheSetting(t *testing.T) {
	const want = `!bad_syntax rows: "."`
	expectChanges(t, "id int64 key", Settings{}, changeCase{"", `[{"id":1}]`, want}, changeCase{"", "{\"id\":1}\n{\"id\":2}", want})
}

// OpenTelemetry's Collector sends 8,192 rows by default, each of which repeats the resource.
func TestBatchMayRepeatALargeEnclosingValue(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	value := `{"db":"` + strings.Repeat("x", 6000) + `","in":{"data":[` + strings.Repeat(`{"id":1},`, 8191) + `{"id":1}]}}`
	settings, table := batchSettings(""), decodetest.Table(batchTable)
	c, err := New(&settings, table, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	rows := batch.NewBuilder(table.Columns, 1)
	_, why := c.Convert(&kgo.Record{Value: []byte(value)}, rows)
	if rows.Rows() != 8192 {
		t.Errorf("got %d rows, want 8192: %v", rows.Rows(), why)
	}
}

// A batch has the rows of its elements, each sent alone. In quadratic time, the last one would copy
// and hash 100 GB.
func TestLongCommonValuesAreTransformedOnce(t *testing.T) {
	const table = "id int64 key; db string null; k string null; doc json null"
	record := func(size int, elements string) *kgo.Record {
		long := strings.Repeat("x", size)
		return &kgo.Record{Key: []byte("k" + long),
			Value: []byte(`{"db":"` + long + `","doc":{"a":1,"b":"` + long + `"},"all":[` + elements + "]}")}
	}
	settings := func(where string, changes bool) Settings {
		s := Settings{Options: decode.Options{Rows: "all", Fields: map[string]string{"db": "$.db", "doc": "$.doc"},
			Add: map[string]string{"k": "key"}, Drop: []string{"$.doc.b"}, Changes: changes}}
		s.Transforms.Where, s.Transforms.Hash, s.Transforms.Secret = where, []string{"db", "k"}, "secret"
		return s
	}
	elements := []string{`{"id":1}`, `{"id":2}`, `{"id":3,"__deleted":true}`, `{"id":4}`}
	for _, where := range []string{"", "id != 1", "id != 2 and db > 'xx'", "id = 4 or k < 'kx'"} {
		for _, changes := range []bool{false, true} {
			var want []string
			for _, e := range elements {
				if row := convertedRows(t, table, settings(where, changes), record(200, e)); row[0] != '!' {
					want = append(want, row)
				}
			}
			got := convertedRows(t, table, settings(where, changes), record(200, strings.Join(elements, ",")))
			if got != strings.Join(want, "; ") || strings.Contains(got, "xx") {
				t.Errorf("where %q, changes %t: got %s, want %s", where, changes, got, want)
			}
		}
	}
	s := decodetest.Table(table)
	c, err := New(new(settings("db > 'xx'", false)), s, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	rows := batch.NewBuilder(s.Columns, 1)
	if _, why := c.Convert(record(1<<20, strings.Repeat(`{"id":1},`, 33_000)+`{"id":1}`), rows); why != nil || rows.Rows() != 33_001 {
		t.Errorf("got %d rows and %v", rows.Rows(), why)
	}
}
