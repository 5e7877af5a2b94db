package debezium

import (
	"fmt"
	"strings"
	"testing"

	"nyala/ingest/decode"
)

// one returns a single record. An empty text means absent.
func one(key, value string, headers ...decode.Header) []decode.Record {
	return []decode.Record{{Key: append([]byte(nil), key...), Value: append([]byte(nil), value...), Headers: headers}}
}

// wrapped is a flattened row with its schema. attributes are those of the field v.
func wrapped(attributes, v string) string {
	return `{"schema":{"type":"struct","fields":[{"type":"int32","field":"id"},{"field":"v",` + attributes + `}]},"payload":{"id":1,"v":` +
		v + `}}`
}

func decimalOf(scale int) string {
	return fmt.Sprintf(`"type":"bytes","name":"org.apache.kafka.connect.data.Decimal","parameters":{"scale":"%d"}`, scale)
}

var shapes = []struct{ key, value, want string }{
	{"", "\xef\xbb\xbf {\r\n\"op\" : \"u\" , \"aft\\u0065r\" : { \"id\" : 1 } }\r\n", "id=1"},
	{"", "\x00\x00\x00\x00\x07" + `{"op":"r","after":{"id":1}}`, "!bad_schema of type AVRO"},
	{"", `{"payload":{"id":1,"v":1},"schema":{"fields":[{"field":"v","name":"io.debezium.time.Date","type":"int32"}],"type":"struct"}}`,
		"id=1 v=1970-01-02"},
	{"", `{"schema":null,"payload":{"op":"c","after":{"id":1}}}`, "id=1"},
	{"", `{"id":1,"v":"a","v":null,"id":2}`, "id=2"},
	{"", `{"id":1,"op":"d","before":"a","after":null,"source":"b","ddl":"c","schema":null,"payload":"d"}`, "id=1"},
	{"", `{"op":"d","before":{"id":1,"v":[]}}`, "delete id=1"},
	{`{"id":2}`, `{"op":"d","before":null,"source":{}}`, "delete id=2"},
	{"", `{"op":"d","before":null,"source":{}}`, "!bad_key a delete without"},
	{`{"id":2}`, `{"schema":null,"payload":null}`, "delete id=2"},
	{"", `{"id":1,"__deleted":true}`, "delete id=1"},
	{"", `{"id":1,"__op":"d"}`, "delete id=1"},
	{"2", "", "delete id=2"},
	{`{"schema":{"type":"int32"},"payload":2}`, "", "delete id=2"},
	{"Struct{id=2}", "", "!bad_key key.converter"},
	{`{"other":2}`, "", "!bad_key lacks this column"},
	{"", "", "!bad_key without a key"},
	{"", `{"source":{},"ts_ms":1,"databaseName":"shop","ddl":"drop table x","tableChanges":[]}`, "no row"},
	{"", `{"op":"x","after":{"id":1}}`, "!envelope unknown op"},
	{"", `{"op":"c","source":{},"after":"{\"id\":1}"}`, "id=1"},
	{"", `{"op":"c","source":{},"after":"text"}`, "!envelope after is not a record"},
	{"", `{"op":"u","after":{"id":"` + unavailable + `"}}`, "!missing_value"},
	{"", `{"id":1,"v":"` + unavailable + `!"}`, "id=1 v=" + unavailable + "!"},
	{"", `{"op":"t","source":{}`, "!bad_syntax"},
	{"", `{"op":"t","source":{}}{}`, "!bad_syntax"},
	{"", `{"id":1,}`, "!bad_syntax"},
	{"", "\x00\x00\x00\x00\x07\x02", "!bad_syntax debezium-avro"},
	{"", wrapped(`"type":"text"`, "1"), "!bad_schema"},
	{"", wrapped(strings.Repeat(`"type":"array","items":{`, 40)+`"type":"int8"`+strings.Repeat("}", 40), "1"), "!bad_schema levels"},
	{"", wrapped(decimalOf(2), "1.50"), "id=1 v=1.50"},
	{"", wrapped(decimalOf(2), `"1234"`), "id=1 v=-26588.24"},
	{"", wrapped(decimalOf(2), `"1.5"`), "!bad_type base64"},
}

func TestShapes(t *testing.T) {
	f := newFormat(t, "json", "id int32 key; v string null", decode.Options{})
	for _, c := range shapes {
		expect(t, c.key+" "+c.value, f, one(c.key, c.value), c.want)
	}
	expect(t, "op in a header", f, one("", `{"id":1}`, decode.Header{Key: "__op", Value: opDelete}), "delete id=1")
	expect(t, "a new key", f, one("", `{"id":1,"v":"`+unavailable+`"}`, decode.Header{Key: oldKeyHeader, Value: []byte("{}")}),
		"!missing_value")
	expect(t, "JSON as Avro", newFormat(t, "avro", "id int32 key", decode.Options{}), records("bare", "last"), "!bad_syntax debezium-json")
}

func TestValuesWithoutSchemas(t *testing.T) {
	for _, c := range []struct {
		column, value, want string
		options             decode.Options
	}{
		{column: "decimal(9,2)", value: `"1234"`, want: "!bad_type base64"},
		{column: "int64", value: `"+123"`, want: "!bad_type base64"},
		{column: "decimal(9,2)", value: `"1.25"`, want: "id=1 v=1.25"},
		{column: "decimal(9,2)", value: `1234`, want: "id=1 v=1234.00"},
		{column: "float64", value: `"Infinity"`, want: "id=1 v=+Inf"},
		{column: "date", value: `47481`, want: "id=1 v=2099-12-31"},
		{column: "json", value: `"words"`, want: "!bad_type"},
		{"timestamp", `20240229`, "id=1 v=1970-01-01T05:37:20.229Z", decode.Options{Times: map[string]decode.TimeForm{"v": {}}}},
		{"timestamp", `1709212455123456`, "!out_of_range unit", decode.Options{Times: map[string]decode.TimeForm{"v": {}}}},
		{"timestamp", `1`, "id=1 v=1970-01-01T00:00:00.000001Z", decode.Options{TimestampUnit: decode.Microseconds}},
		{"string", `{"a":"b"}`, "id=1 v=b", decode.Options{Fields: map[string]string{"v": "v.a"}}},
		{"string", fmt.Sprintf(`{%[1]q:%[1]q}`, unavailable), "id=1 keep:v", decode.Options{Fields: map[string]string{"v": "v.a"}}},
		{"string", `0,"op":null`, "id=1", decode.Options{Fields: map[string]string{"v": "op"}}}, // the row's field comes first
	} {
		f := newFormat(t, "json", "id int32 key; v "+c.column+" null", c.options)
		expect(t, c.value, f, one("", `{"op":"u","after":{"id":1,"v":`+c.value+`}}`), c.want)
	}
}

func TestDeleteWithATimeThatWasNotSent(t *testing.T) {
	f := newFormat(t, "json", "id int32 key; day date key", decode.Options{})
	expect(t, "not sent", f, one(`{"id":1}`, `{"op":"d","before":{"id":1,"day":0}}`), "!bad_key column day")
	expect(t, "sent", f, one(`{"id":1}`, `{"op":"d","before":{"id":1,"day":1}}`), "delete id=1 day=1970-01-02")
	expect(t, "in the key", f, one(`{"id":1,"day":0}`, `{"op":"d","before":{"id":1,"day":0}}`), "delete id=1 day=1970-01-01")
}

func TestMoreSchemasThanAreKept(t *testing.T) {
	f := newFormat(t, "json", "id int32 key; v string", decode.Options{})
	for i := range 100 {
		zeros := i * i % 37
		expect(t, "scale", f, one("", wrapped(decimalOf(zeros+1), `"AQ=="`)), "id=1 v=0."+strings.Repeat("0", zeros)+"1")
	}
	if n := len(f.(*JSON).schemas.known); n != schemasMax {
		t.Errorf("%d schemas are kept, want %d", n, schemasMax)
	}
}
