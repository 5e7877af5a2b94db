package debezium

import (
	"compress/gzip"
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"sync"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/offsets/assert"
	"nyala/store/batch"
)

// capture is what Debezium 3.3.1 wrote for the statements in test/interop/debezium/capture_test.go.
type capture struct {
	Topics   map[string][]decode.Record
	Registry map[string]struct{ Schema string }
}

var captured = sync.OnceValue(func() (c capture) {
	f, err := os.Open("testdata/captured.json.gz")
	assert.That(err == nil, "%v", err)
	defer f.Close()
	text, err := gzip.NewReader(f)
	assert.That(err == nil && json.NewDecoder(text).Decode(&c) == nil, "%s is broken", f.Name())
	return c
})

func (c capture) Schema(id decode.SchemaID) (*decode.WriterSchema, error) {
	if s, ok := c.Registry[fmt.Sprint("/schemas/ids/", id.Number)]; ok {
		return &decode.WriterSchema{Type: decode.Avro, Text: s.Schema}, nil
	}
	return nil, decode.ErrUnknownSchema
}

// forms are the prefixes of the captured topics.
var forms = []string{"avro", "schemas", "bare", "flat_avro", "flat_schemas", "flat_bare"}

func records(form, table string) []decode.Record { return captured().Topics[form+".public."+table] }

func newFormat(t testing.TB, form, table string, o decode.Options) (f decode.Format) {
	t.Helper()
	o.Schema, o.Schemas = decodetest.Table(table), captured()
	var err error
	if strings.HasSuffix(form, "avro") {
		f, err = NewAvro(o)
	} else {
		f, err = NewJSON(o)
	}
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// outcome is decodetest.Outcome with truncations and the columns that are kept.
func outcome(f decode.Format, r decode.Record) string {
	s := f.AsRow().Options.Schema
	rows := batch.NewBuilder(s.Columns, 1)
	op, err := decode.Decode(f, &r, rows)
	if op == batch.Truncate && rows.Rows() == 0 {
		return "truncate"
	}
	text := decodetest.Text(s, rows, op, err)
	for i, c := range rows.View().Columns {
		if err == nil && c.IsKept(0) {
			text += " keep:" + s.Columns[i].Name
		}
	}
	return text
}

// expect compares the outcomes of records. A wanted row that ends with ... is a prefix.
func expect(t *testing.T, name string, f decode.Format, records []decode.Record, want ...string) {
	t.Helper()
	if len(records) != len(want) {
		t.Fatalf("%s: got %d records, want %d", name, len(records), len(want))
	}
	for i, r := range records {
		got := outcome(f, r)
		head, abridged := strings.CutSuffix(want[i], "...")
		if abridged && strings.HasPrefix(got, head) && !strings.Contains(got, "keep:") {
			continue
		}
		if !decodetest.Matches(got, want[i]) {
			t.Errorf("%s: record %d: got %.300s, want %s", name, i, got, want[i])
		}
	}
}

func TestTypesOfPostgreSQL(t *testing.T) {
	type by = map[string]string
	const scale, unit = "!bad_type decimal.format=NUMERIC", "!bad_type give the column a unit"
	const wkb = `"wkb":"AQEAAAAAAAAAAADwPwAAAAAAAABA","srid":null}`
	for _, c := range []struct {
		column, want string
		except       by // form; empty: the form's settings do not suit the column
	}{
		{"yes bool", "true", nil}, {"small int16", "-32768", nil}, {"small int8", "!out_of_range", nil},
		{"big int64", "9223372036854775807", nil}, {"single float32", "1.5", nil}, {"double float64", "-2.25e+100", nil},
		{"price decimal(12,2)", "-1234567.89", by{"bare": scale}},
		{"price decimal(14,4)", "-1234567.8900", by{"bare": scale}},
		{"price decimal(12,1)", "!inexact", by{"bare": scale}},
		{"price string", "-1234567.89", by{"bare": "+KQy6w=="}},
		{"cash float64", "12.34", by{"bare": scale}},
		{"free decimal(8,5)", "3.14159", nil}, {"free string", "3.14159", nil},
		{"words string", "é \"q\"\n\\", nil}, {"padded string", "ab  ", nil},
		{"bytes binary", "AP8Q", by{"flat_schemas": ""}}, {"bits binary", "AQI=", nil},
		{"day date", "2024-02-29", nil}, {"bits int16", "513", by{"bare": scale, "flat_bare": scale}},
		{"clock string", "13:14:15.123456", by{"bare": "47655123456", "flat_schemas": "13:14:15.123", "flat_bare": "13:14:15.123456Z"}},
		{"clock3 int32", "47655123", by{"flat_bare": "!bad_type"}}, {"clockz string", "11:14:15Z", nil},
		{"at timestamp", "2024-02-29T13:14:15.123456Z", by{"bare": unit, "flat_schemas": "2024-02-29T13:14:15.123Z"}},
		{"at3 timestamp", "1969-12-31T23:59:59.999Z", by{"bare": unit}},
		{"atz timestamp", "2024-02-29T11:14:15.123456Z", nil}, {"span int64", "86402000000", nil},
		{"uid uuid", "123e4567-e89b-12d3-a456-426614174000", nil},
		{"doc json", `{"a": [1, null]}`, nil}, {"doc string", `{"a": [1, null]}`, nil}, {"pairs json", `{"a":"b"}`, nil},
		{"page string", "<a/>", nil}, {"feeling string", "glad", nil}, {"address string", "192.0.2.1", nil},
		{"numbers json", "[1,null,3]", nil}, {"names json", `["a","b"]`, nil}, {"names string", "!bad_type", nil},
		{"prices json", "[1.50]", by{"bare": `["AJY="]`, "flat_bare": `["1.50"]`}},
		{"days json", `["2024-02-29"]`, by{"bare": "[19782]", "flat_bare": `["2024-02-29Z"]`}},
		{"place json", `{"x":1,"y":2,` + wkb, by{"bare": `{"x":1.0,"y":2.0,` + wkb, "flat_bare": `{"x":1.0,"y":2.0,` + wkb}},
	} {
		for _, form := range forms {
			want, differs := c.except[form]
			if !differs {
				want = c.want
			} else if want == "" {
				continue
			}
			first, moved := want, want
			name := strings.Fields(c.column)[0]
			if want[0] != '!' {
				first, moved = "id=1 "+name+"="+want, "id=3 "+name+"="+want
			}
			f := newFormat(t, form, "id int32 key;"+c.column+" null", decode.Options{})
			expect(t, form+": "+c.column, f, records(form, "kinds")[:5], first, "id=2", "delete id=1", "delete id=1", moved)
		}
	}
}

func TestInfinities(t *testing.T) {
	for _, form := range forms {
		for column, want := range map[string]string{"single float32": "id=4 single=NaN", "double float64": "id=4 double=-Inf",
			"atz timestamp": "id=4 atz=0001-01-01T00:00:00Z", "at timestamp": "id=4 at=9999-12-31T23:59:59.999999Z"} {
			o := decode.Options{Format: "debezium-json", TimestampUnit: decode.Microseconds, TimeZone: "Asia/Tokyo"}
			expect(t, form, newFormat(t, form, "id int32 key;"+column, o), records(form, "kinds")[5:], want)
		}
	}
}

func TestValuesThatWereNotSent(t *testing.T) {
	for _, form := range forms {
		for _, column := range []string{"words string", "bytes binary", "doc json", "names json", "numbers json", "bigs json", "uids json",
			"pairs json", "docs json", "blobs json"} {
			name := strings.Fields(column)[0]
			if form == "flat_schemas" && name == "blobs" {
				continue // with binary.handling.mode=hex, Debezium writes null
			}
			want := []string{"id=1 n=1 " + name + "=...", "id=1 n=2 keep:" + name,
				"delete id=1", "delete id=1", "!missing_value REPLICA IDENTITY FULL",
				"delete id=2", "delete id=2", "id=3 n=2 " + name + "=...", "delete id=3", "delete id=3"}
			if !strings.HasPrefix(form, "flat") {
				want = append(want, "truncate")
			}
			expect(t, form+": "+column, newFormat(t, form, "id int32 key; n int32 null;"+column+" null", decode.Options{}),
				records(form, "toast"), want...)
		}
	}
}

func TestKeysOfLogicalTypes(t *testing.T) {
	const key = "day=2024-02-29 price=1.50 at=2024-02-29T13:14:15.123456Z"
	for _, form := range []string{"avro", "schemas", "flat_avro", "flat_bare"} {
		f := newFormat(t, form, "day date key; price decimal(6,2) key; at timestamp key; n int32 null",
			decode.Options{RefuseUnknownFields: true})
		expect(t, form, f, records(form, "keyed"), key+" n=1", "delete "+key, "delete "+key)
		f = newFormat(t, form, "day date key; n int32 key", decode.Options{})
		expect(t, form, f, records(form, "keyed"), "day=2024-02-29 n=1", "!bad_key REPLICA IDENTITY FULL", "!bad_key message.key.columns")
		f = newFormat(t, form, "day date key", decode.Options{RefuseUnknownFields: true})
		expect(t, form, f, records(form, "keyed"), "!unknown_field", "delete day=2024-02-29", "delete day=2024-02-29")
	}
}

func TestNoticesAreNotRows(t *testing.T) {
	for _, form := range forms[:3] {
		f := newFormat(t, form, "id string key", decode.Options{RefuseUnknownFields: true, Evolve: true})
		topics := captured().Topics
		for _, r := range append([]decode.Record{topics["__debezium-heartbeat."+form][0], topics[form+".message"][0]},
			topics[form+".transaction"][:2]...) {
			if got, fields := outcome(f, r), f.(decode.FieldLister).Fields(); got != "no row" || fields != nil {
				t.Errorf("%s: %q: got %s and the fields %v", form, r.Value, got, fields)
			}
		}
	}
}

func TestColumnsOfTheEnvelope(t *testing.T) {
	for _, form := range forms {
		f := newFormat(t, form, "id int32 key; lsn int64; __source_lsn int64; __op string",
			decode.Options{Fields: map[string]string{"lsn": "source.lsn"}})
		expect(t, form, f, records(form, "last"), "id=1 lsn=23051456 __source_lsn=23051456 __op=c")
	}
	for _, form := range forms[:3] {
		f := newFormat(t, form, "id int32 key; kind string; op string null; at timestamp",
			decode.Options{Fields: map[string]string{"kind": "op", "at": "source.ts_us"}})
		expect(t, form, f, records(form, "last"), "id=1 kind=c at=2026-12-24T23:18:40.582789Z")
	}
}

func TestFields(t *testing.T) {
	list := func(form, table string) string {
		f := newFormat(t, form, "n int32 key", decode.Options{Evolve: true})
		outcome(f, records(form, table)[0])
		return fmt.Sprint(f.(decode.FieldLister).Fields())
	}
	const typed = "[{day date false []} {price decimal(6,2) false []} {at timestamp false []} {n int32 true []}]"
	for form, want := range map[string]string{"avro": typed, "schemas": typed, "flat_avro": typed, "flat_schemas": typed,
		"flat_bare": "[{day string true []} {price string true []} {at string true []}]"} {
		if got := list(form, "keyed"); got != want {
			t.Errorf("%s: got %s, want %s", form, got, want)
		}
	}
	if a, b := list("avro", "kinds"), list("schemas", "kinds"); a != b {
		t.Errorf("Avro has\n%s\nand JSON\n%s", a, b)
	}
}

const usualTable = "id int32 key; big int64 null; double float64 null; free string null; words string null; bits binary null;" +
	"day date null; atz timestamp null; uid uuid null; doc json null; days json null; __source_lsn int64 null"

// decodeAgain returns a function that decodes the row of 33 fields into 12 columns.
func decodeAgain(t testing.TB, form string) func() {
	f, r := newFormat(t, form, usualTable, decode.Options{}), &records(form, "kinds")[0]
	rows := batch.NewBuilder(f.AsRow().Options.Schema.Columns, 1)
	return func() {
		rows.Truncate(0)
		if _, err := decode.Decode(f, r, rows); err != nil {
			t.Fatal(err)
		}
	}
}

func TestNoAllocations(t *testing.T) {
	for _, form := range forms {
		if n := testing.AllocsPerRun(20, decodeAgain(t, form)); n > 0 {
			t.Errorf("%s: %v allocations a record", form, n)
		}
	}
}

func BenchmarkEvent(b *testing.B) {
	for _, form := range forms[:3] {
		b.Run(form, func(b *testing.B) {
			decode := decodeAgain(b, form)
			for b.Loop() {
				decode()
			}
		})
	}
}
