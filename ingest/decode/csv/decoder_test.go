package csv

import (
	"bytes"
	standard "encoding/csv"
	"fmt"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
)

const table = "id int64 key; name string null; price decimal(9,2) null"

func decoder(t testing.TB, table string, o decode.Options) *Decoder {
	t.Helper()
	o.Schema = decodetest.Table(table)
	d, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

const tea = "id=1 name=tea price=2.50"

// The records of one case share a decoder and come in any order: none may affect another.
var cases = []struct {
	options decode.Options
	records map[string]string
}{
	{decode.Options{}, map[string]string{
		"1,tea,2.5":                     tea,
		"\ufeff1,tea,2.5\r\n":           tea,
		"\n \r\n1,tea,2.5\r,,\n":        tea,
		`"1", "tea" , 2.5 ,,`:           tea,
		"Price,ID,name\n2.5,1,tea":      tea,
		"1,,":                           "id=1",
		`1,"",""`:                       "id=1 name=",
		"1,\"a,\"\"b\"\"\r\nc\",":       "id=1 name=a,\"b\"\r\nc",
		`1,5" disk,`:                    `id=1 name=5" disk`,
		"":                              "no row",
		",,\r\n":                        "no row",
		"\ufeff\"ID\", Name ,price\r\n": "no row",
		"name,id,price":                 "!bad_syntax csv.names",
		"1;tea;2,5":                     `!bad_syntax csv.separator to ";"`,
		"\"1\"\t\"tea\"\t2":             `!bad_syntax csv.separator to "\t"`,
		"1,tea":                         "!bad_syntax values is 2",
		"1,tea,2,5":                     "!bad_syntax values is 4",
		"1,tea,2\n2,milk,3":             "!bad_syntax a second row at byte 8",
		`1,"tea,2`:                      "!bad_syntax not closed",
		`1,"t"ea,2`:                     "!bad_syntax after a closing quote",
		"1,th\xe9,2":                    "!bad_utf8 column name",
		"\xff\xfe1\x00":                 "!bad_utf8 UTF-16",
		",tea,2":                        "!missing_value column id",
		"1,tea,2.555":                   "!inexact a value of 5 bytes at byte 6",
	}},
	{decode.Options{CSV: decode.CSV{Header: true}}, map[string]string{
		"id,name,price\n1,tea,2.5":                      tea,
		"\ufeffPRICE,x,name,id,\r\n\r\n2.5,7,tea,1\r\n": tea,
		"id\n1":                                  "id=1",
		"id,id\n1,2":                             "!bad_syntax duplicate name",
		"id;name\n1;tea":                         "!bad_syntax csv.separator",
		"id\n1\n2":                               "!bad_syntax second row",
		"1,tea,2.5":                              "!bad_syntax list its names in csv.names",
		strings.Repeat("a,", namesMax) + "id\n1": "!too_large",
	}},
	{decode.Options{CSV: decode.CSV{Separator: "\t", Header: true, Names: []string{"Item Name", "x", "id"}, NullText: `\N`},
		Fields: map[string]string{"name": "Item Name"}}, map[string]string{
		"Item Name\tx\tid": "no row",
		"tea\t\t1":         "id=1 name=tea",
		"\t\t1":            "id=1 name=",
		"\\N\t\t1":         "id=1",
		"\"\\N\"\t\t1":     `id=1 name=\N`,
	}},
	{decode.Options{CSV: decode.CSV{Header: true}, RefuseUnknownFields: true, Drop: []string{"email"}}, map[string]string{
		"id,Email\n1,a": "id=1",
		"id,phone\n1,a": "!unknown_field",
	}},
}

func TestRecords(t *testing.T) {
	for _, c := range cases {
		d := decoder(t, table, c.options)
		for record, want := range c.records {
			if got := decodetest.Outcome(d, decode.Record{Value: []byte(record)}); !decodetest.Matches(got, want) {
				t.Errorf("%.60q: got %s, want %s", record, got, want)
			}
		}
	}
}

func TestALineMayEndBeforeColumnsThatWereAdded(t *testing.T) {
	s := decodetest.Table(table)
	s.Columns[2].Since = 2
	d, err := New(decode.Options{Schema: s})
	if err != nil {
		t.Fatal(err)
	}
	for record, want := range map[string]string{"1,tea": "id=1 name=tea", "1,tea,2.5": tea, "1": "!bad_syntax"} {
		if got := decodetest.Outcome(d, decode.Record{Value: []byte(record)}); !decodetest.Matches(got, want) {
			t.Errorf("%q: got %s, want %s", record, got, want)
		}
	}
}

func TestTombstones(t *testing.T) {
	for _, c := range [][3]string{
		{"a string key", "x,y", "delete a=x,y"},
		{"a string key; b int32 key", `"x,y",2`, "delete a=x,y b=2"},
		{"a string key; b int32 key", `{"b":2,"a":"x"}`, "delete a=x b=2"},
		{"a string key; b int32 key", "x", "!bad_key"},
		{"a string key; b int32 key", "x,", "!bad_key"},
	} {
		if got := decodetest.Outcome(decoder(t, c[0], decode.Options{Changes: true}),
			decode.Record{Key: []byte(c[1])}); !decodetest.Matches(got, c[2]) {
			t.Errorf("%q: got %s, want %s", c[1], got, c[2])
		}
	}
}

func TestReadsWhatTheStandardLibraryWrites(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		var out bytes.Buffer
		w := standard.NewWriter(&out)
		w.Comma = rapid.SampledFrom([]rune(",;\t| ")).Draw(r, "separator")
		text := rapid.StringOf(rapid.SampledFrom([]rune(",;\t| \"\r\nxé")))
		a, b := text.Draw(r, "a"), text.Draw(r, "b")
		if err := w.WriteAll([][]string{{a, "1", b}}); err != nil {
			r.Fatal(err)
		}
		d := decoder(t, "a string; id int32 key; b string", decode.Options{CSV: decode.CSV{Separator: string(w.Comma)}})
		if got, want := decodetest.Outcome(d, decode.Record{Value: out.Bytes()}), fmt.Sprintf("a=%s id=1 b=%s", a, b); got != want {
			r.Fatalf("%q: got %q, want %q", &out, got, want)
		}
	})
}

func TestNoAllocation(t *testing.T) {
	d := decoder(t, table, decode.Options{})
	rows := batch.NewBuilder(d.Options.Schema.Columns, 64)
	for _, text := range []string{`1,"a""b",2`, "id,name,price\n1,a,2"} {
		r := &decode.Record{Value: []byte(text)}
		if n := testing.AllocsPerRun(20, func() { decode.Decode(d, r, rows) }); n > 0 || rows.Rows() != 21 {
			t.Errorf("%q: %v allocations a record, %d rows", text, n, rows.Rows())
		}
		rows.Reset()
	}
}

// FuzzRecords: a decoder that has seen other records agrees with a new one, within bounded memory.
func FuzzRecords(f *testing.F) {
	var used []*Decoder
	for i, c := range cases {
		used = append(used, decoder(f, table, c.options))
		for record := range c.records {
			f.Add(uint8(i), []byte(record))
		}
	}
	f.Add(uint8(0), append(bytes.Repeat([]byte(","), 1<<16), '1'))
	f.Fuzz(func(t *testing.T, i uint8, value []byte) {
		d, got := used[int(i)%len(used)], ""
		decodetest.Bounded(t, len(value), 16<<10+300*min(namesMax, len(value)),
			func() { got = decodetest.Outcome(d, decode.Record{Value: value}) })
		if want := decodetest.Outcome(decoder(t, table, d.Options), decode.Record{Value: value}); got != want {
			t.Fatalf("got %s, and of a new decoder %s", got, want)
		}
	})
}
