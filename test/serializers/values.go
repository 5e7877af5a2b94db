package serializers

// An event with a field of each type: its schemas, its table, and the values that are written.

import (
	"encoding/json"
	"fmt"
	"strings"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/schema"
)

const (
	ints  = `0, 1, -1, 63, 64, -65, 2147483647, -2147483648`
	longs = `0, -1, 2147483648, 9007199254740993, 9223372036854775807, -9223372036854775808`
	place = `{"type":"record","name":"Place","fields":[{"name":"city","type":"string"},{"name":"zip","type":"int"}]}`
)

func logical(base, name string) string {
	return fmt.Sprintf(`{"type":%q,"logicalType":%q}`, base, name)
}

// fields lists each field's column, Avro and Protobuf type, and its values in JSON. Each value is
// written as its column must store it.
var fields = []struct{ name, column, avro, protobuf, values string }{
	{"id", "int64 key", `"long"`, "int64", `0, 1, 2, 3, 4, 5, 6, 7`},
	{"flag", "bool", `"boolean"`, "bool", `false, true`},
	{"i32", "int32", `"int"`, "int32", ints},
	{"s32", "int32", `"int"`, "sint32", ints},
	{"sf32", "int32", `"int"`, "sfixed32", ints},
	{"i64", "int64", `"long"`, "int64", longs},
	{"s64", "int64", `"long"`, "sint64", longs},
	{"sf64", "int64", `"long"`, "sfixed64", longs},
	{"u32", "int64", `"long"`, "uint32", `0, 4294967295`},
	{"f32", "int64", `"long"`, "fixed32", `0, 4294967295`},
	{"u64", "string", `"string"`, "uint64", `"0", "18446744073709551615"`},
	{"f64", "int64", `"long"`, "fixed64", `0, 9223372036854775807`},
	{"ratio", "float32", `"float"`, "float", `0, 0.1, -0.0, 1e-45, 3.4e38, "NaN", "-Infinity"`},
	{"weight", "float64", `"double"`, "double", `0, 0.1, -0.0, 5e-324, 1.7976931348623157e308, "NaN", "Infinity"`},
	{"text", "string", `"string"`, "string", `"", "tea", "a\u0000\"\\\n", "größer 🦌"`},
	{"data", "binary", `"bytes"`, "bytes", `"", "AP8="`},
	{"tag", "binary", `{"type":"fixed","name":"Tag","size":3}`, "bytes", `"AAAA", "/wAB"`},
	{"color", "string", `{"type":"enum","name":"Color","symbols":["NONE","RED"]}`, "Color", `"NONE", "RED"`},
	{"session", "uuid", logical("string", "uuid"), "string",
		`"00000000-0000-0000-0000-000000000000", "ff1c2d3e-0000-4000-8000-0123456789ab"`},
	{"price", "decimal(18,2)", `{"type":"bytes","logicalType":"decimal","precision":18,"scale":2}`, "confluent.type.Decimal",
		`"0.00", "-0.01", "1.28", "-1.28", "9999999999999999.99", "-9999999999999999.99"`},
	{"day", "date", logical("int", "date"), "google.type.Date", `"1970-01-01", "1969-12-31", "2024-02-29", "0001-01-01", "9999-12-31"`},
	{"clock_ms", "string", logical("int", "time-millis"), "google.type.TimeOfDay", `"00:00:00", "23:59:59.999"`},
	{"clock_us", "string", logical("long", "time-micros"), "google.type.TimeOfDay", `"00:00:00", "07:08:09.000001"`},
	{"at_ms", "timestamp", logical("long", "timestamp-millis"), "google.protobuf.Timestamp",
		`"1970-01-01T00:00:00Z", "1969-12-31T23:59:59.999Z", "2026-11-20T10:00:00.123Z"`},
	{"at_us", "timestamp", logical("long", "timestamp-micros"), "google.protobuf.Timestamp",
		`"1969-12-31T23:59:59.999999Z", "0001-01-01T00:00:00Z", "9999-12-31T23:59:59.999999Z"`},
	{"at_ns", "timestamp", logical("long", "timestamp-nanos"), "google.protobuf.Timestamp",
		`"1970-01-01T00:00:00Z", "2026-11-20T10:00:00.123456789Z"`},
	{"took", "float64", `"double"`, "google.protobuf.Duration", `0, 1.5, -0.25`},
	{"maybe", "int32 null", `["null","int"]`, "optional int32", `null, 0, 7`},
	{"note", "string null", `["string","null"]`, "google.protobuf.StringValue", `null, "", "a"`},
	{"home", "json null", `["null",` + place + `]`, "Place", `null, {"city":"","zip":0}, {"city":"Ulm","zip":89073}`},
	{"numbers", "json", `{"type":"array","items":"long"}`, "repeated int64", `[], [0], [-1,9223372036854775807]`},
	{"stops", "json", `{"type":"array","items":"Place"}`, "repeated Place", `[], [{"city":"","zip":0},{"city":"a\"b","zip":1}]`},
	{"counts", "json", `{"type":"map","values":"int"}`, "map<string, int32>", `{}, {"":0}, {"a":1,"b":2,"c":3}`},
}

// Table returns the table for the events.
func Table() *schema.Schema {
	var columns []string
	for _, f := range fields {
		columns = append(columns, f.name+" "+f.column)
	}
	return decodetest.Table(strings.Join(columns, ";"))
}

func avroSchema() *decode.WriterSchema {
	var list []string
	for _, f := range fields {
		list = append(list, fmt.Sprintf(`{"name":%q,"type":%s}`, f.name, f.avro))
	}
	return &decode.WriterSchema{Type: decode.Avro, Text: `{"type":"record","name":"Event","fields":[` + strings.Join(list, ",") + `]}`}
}

// protobufSchema has a reference, and the event is not its first message.
func protobufSchema() *decode.WriterSchema {
	const head = `syntax = "proto3"; package shop; `
	text := head
	for _, name := range strings.Fields(`place confluent/type/decimal google/type/date google/type/timeofday
		google/protobuf/timestamp google/protobuf/duration google/protobuf/wrappers`) {
		text += `import "` + name + `.proto"; `
	}
	text += "enum Color { NONE = 0; RED = 1; } message Key { int64 id = 1; } message Event { "
	for i, f := range fields {
		text += fmt.Sprintf("%s %s = %d; ", f.protobuf, f.name, i+1)
	}
	return &decode.WriterSchema{Type: decode.Protobuf, Text: text + "}", References: []*decode.WriterSchema{
		{Name: "place.proto", Text: head + "message Place { string city = 1; int32 zip = 2; }"},
	}}
}

// event holds an event's values in JSON, by field.
type event map[string]json.RawMessage

// events returns one event per id. Together they cover every value of every field.
func events() (all []event, err error) {
	for i, f := range fields {
		var values []json.RawMessage
		if err := json.Unmarshal([]byte("["+f.values+"]"), &values); err != nil {
			return nil, fmt.Errorf("serializers: values of %s: %w", f.name, err)
		}
		for i == 0 && len(all) < len(values) {
			all = append(all, event{})
		}
		for k, e := range all {
			e[f.name] = values[k%len(values)]
		}
	}
	return all, nil
}

// row returns the expected row for the event, without using any decoder.
func (e event) row(table *schema.Schema) (row []schema.Value, err error) {
	for _, c := range table.Columns {
		v, text := schema.Null, string(e[c.Name])
		if text[0] == '"' {
			err = json.Unmarshal(e[c.Name], &text)
		}
		if err == nil && string(e[c.Name]) != "null" {
			v, err = schema.ParseValue(c.Type, text)
		}
		if err != nil {
			return nil, fmt.Errorf("serializers: %s: %w", c.Name, err)
		}
		row = append(row, v)
	}
	return row, nil
}
