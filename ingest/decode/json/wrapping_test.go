package json

import (
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/store/schema"
)

// TestWrappedValues decodes values that programs have wrapped.
func TestWrappedValues(t *testing.T) {
	const row = `0|1|none|NULL|NULL|NULL|0.5`
	header := "\x00\x00\x00\x01\x07"
	for _, c := range []struct{ value, want string }{
		{"\ufeff{\"id\":1}", row}, {"\ufeff \n{\"id\":1}\n", row}, {"{\"id\":1}\x00", row}, {"{\"id\":1}\n\x00\x00", row},
		{header + `{"id":1}`, row}, {`"{\"id\":1}"`, row}, {` "{\u0022id\u0022: 1 }\n" ` + "\n", row},
		{"\ufeff\ufeff{\"id\":1}", `bad_syntax: got an unexpected character at byte 3, want a JSON object`},
		{`"\"{\\\"id\\\":1}\""`, `bad_syntax: got a string of 18 bytes at byte 0, want a JSON object`},
		{`"{\"id\":\"secret\"}"`, `bad_type: column id: got a string of 6 bytes in the JSON of a string at byte 0, want int64`},
		{"{\"id\":1}\x00x", `bad_syntax: got an unexpected character at byte 8, want nothing after the object`},
		{"\xff\xfe{\x00\"\x00i\x00", `bad_syntax: got text in UTF-16 at byte 0, want JSON in UTF-8`},
		{"{\x00\"\x00i\x00d\x00", `bad_syntax: got text in UTF-16 at byte 0, want JSON in UTF-8`},
		{"\x00{\x00\"\x00i\x00d", `bad_syntax: got text in UTF-16 at byte 0, want JSON in UTF-8`},
		{"\x1f\x8b\x08\x00",
			`bad_syntax: got data compressed by gzip at byte 0, want plain JSON: use the producer's compression.type instead`},
		{header + "\x02\x0asecret",
			`bad_syntax: got a schema registry's header with no JSON after it, as in Avro or Protobuf at byte 0, want JSON: set the connector's format to avro or protobuf`},
		{`[{"id":1}]`, `bad_syntax: got an array at byte 0, want a JSON object; a connector with rows: "." reads each object as a row`},
	} {
		o := decode.Options{Schema: shape(), Fields: map[string]string{"user_id": "user.id"}}
		if got := strings.TrimPrefix(decodeAll(t, o, &decode.Record{Value: []byte(c.value)}), "decode: "); got != c.want {
			t.Errorf("%q:\n got %s\nwant %s", c.value, got, c.want)
		}
	}
}

// TestUnmappedFieldsAreLenient checks that an unmapped field never causes a rejection, as long as
// its end is unambiguous.
func TestUnmappedFieldsAreLenient(t *testing.T) {
	deep := func(n int) string { return strings.Repeat("[", n) + "NaN" + strings.Repeat("]", n) }
	for _, good := range []string{
		`NaN`, `-Infinity`, `"\ud83d"`, `"a\x22b"`, "\"a\tb\nc\"", `None`, `-`, `007`, `[1,NaN,{"a":undefined,"b":"\ude00]"}]`,
		`"C:\Users"`, deep(511), `1e999999`,
	} {
		for _, record := range []string{`{"z":` + good + `,"id":1}`, `{"id":1,"z": ` + good + "\n}",
			`{"id":1,"user":{"id":null,"z":` + good + `}}`} {
			o := decode.Options{Schema: shape(), Fields: map[string]string{"user_id": "user.id", "user": "u"}}
			if got, want := decodeAll(t, o, &decode.Record{Value: []byte(record)}), `0|1|none|NULL|NULL|NULL|0.5`; got != want &&
				len(good) < 512 {
				t.Errorf("%s: got %s, want %s", record, got, want)
			}
		}
	}
	for _, bad := range []string{`"a`, `"a\"`, `[1`, `[1}`, `{"a":1]`, ``, `:`, `]`, `'a'`, `1/*c*/`, `a b`, "\"caf\xe9\"",
		"[NaN,\"\xff\"]", deep(512)} {
		if got := decodeAll(t, decode.Options{Schema: shape()},
			&decode.Record{Value: []byte(`{"id":1,"z":` + bad + `}`)}); !strings.HasPrefix(got, "decode: ") {
			t.Errorf("%.50q was taken: %s", bad, got)
		}
	}
	for _, name := range []string{`"\ud83d"`, `"\u0000"`} {
		if got := decodeAll(t, decode.Options{Schema: shape()},
			&decode.Record{Value: []byte(`{` + name + `:1,"id":1}`)}); strings.HasPrefix(got, "decode: ") {
			t.Errorf("a field %s: %s", name, got)
		}
	}
}

// TestObjectsInStrings follows paths through objects that are encoded as something else.
func TestObjectsInStrings(t *testing.T) {
	s := &schema.Schema{Version: 1, Key: []int{0}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}, Default: &schema.Value{Int: 7}},
		{ID: 2, Name: "a", Type: schema.Type{Kind: schema.String}, Nullable: true},
		{ID: 3, Name: "b", Type: schema.Type{Kind: schema.Int32}, Nullable: true},
	}}
	o := decode.Options{Schema: s, Fields: map[string]string{"a": "u.a", "b": "u.v.b"}}
	for _, c := range []struct{ value, want string }{
		{`{"u":"{\"a\":\"x\\ny\",\"v\":{\"b\":5}}"}`, "0|7|x\ny|5"}, {`{"u":"{\"v\":\"{\\\"b\\\":5}\",\"a\":\"\\u00e4\"}"}`, "0|7|ä|5"},
		{`{"u":" { } "}`, "0|7|NULL|NULL"}, {`{"u":[]}`, "0|7|NULL|NULL"}, {`{"u":{"a":"x","v":[ ]}}`, "0|7|x|NULL"},
		{`{"u":{"a":"x"},"u":[]}`, "0|7|NULL|NULL"}, {`{"u":{"a":"x"},"u":"{}"}`, "0|7|NULL|NULL"},
		{`{"u":"{\"v\":{\"b\":\"secret\"}}"}`,
			"decode: bad_type: column b: got a string of 6 bytes in the JSON of a string at byte 5, want int32"},
		{`{"u":"{\"a\":\"x\""}`, "decode: bad_syntax: got the end in the JSON of a string at byte 5, want , or }"},
		{`{"u":"{}{}"}`, "decode: bad_syntax: column a: got an object in the JSON of a string at byte 5, want nothing after the object"},
		{`{"u":""}`, "decode: bad_type: column a: got a string of 0 bytes at byte 5, want an object on the path to it"},
		{`{"u":[1]}`, "decode: bad_type: column a: got an array at byte 5, want an object on the path to it"},
	} {
		if got := decodeAll(t, o, &decode.Record{Value: []byte(c.value)}); got != c.want {
			t.Errorf("%s:\n got %s\nwant %s", c.value, got, c.want)
		}
	}
}

// TestEnvelopes checks that a record whose row is inside an envelope is rejected as such, unless a
// column maps to one of its fields.
func TestEnvelopes(t *testing.T) {
	connect := `{"schema":{"type":"struct"},"payload":{"id":1}}`
	debezium := `{"before":null,"after":{"id":1},"source":{},"op":"c","ts_ms":5}`
	all := shape()
	all.Columns[0].Default = &schema.Value{Int: 7}
	for _, strict := range []bool{false, true} {
		for _, value := range []string{connect, debezium} {
			o := decode.Options{Schema: all, RefuseUnknownFields: strict}
			got := decodeAll(t, o, &decode.Record{Value: []byte(value)})
			if !strings.HasPrefix(got, "decode: envelope: got an envelope of ") || !strings.Contains(got, "fields") {
				t.Errorf("%s: %s", value, got)
			}
		}
	}
	for _, c := range []struct {
		value  string
		fields map[string]string
		want   string
	}{
		{connect, map[string]string{"id": "payload.id"}, "0|1|none|NULL|NULL|NULL|0.5"},
		{debezium, map[string]string{"id": "after.id"}, "0|1|none|NULL|NULL|NULL|0.5"},
		{debezium, map[string]string{"kind": "op"}, "0|7|c|NULL|NULL|NULL|0.5"},
		{`{"schema":{},"payload":{},"id":null}`, nil, "0|7|none|NULL|NULL|NULL|0.5"},
		{`{"payload":{},"op":"c","after":1}`, nil, "0|7|none|NULL|NULL|NULL|0.5"},
		{`{}`, nil, "0|7|none|NULL|NULL|NULL|0.5"},
	} {
		if got := decodeAll(t, decode.Options{Schema: all, Fields: c.fields}, &decode.Record{Value: []byte(c.value)}); got != c.want {
			t.Errorf("%s with %v: got %s, want %s", c.value, c.fields, got, c.want)
		}
	}
}
