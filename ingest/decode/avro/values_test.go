package avro

import (
	"encoding/binary"
	"math"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

// The tests encode Avro themselves, so that they can write invalid data.
func long(v int64) string { return string(binary.AppendVarint(nil, v)) }
func str(s string) string { return long(int64(len(s))) + s }
func double(v float64) string {
	return string(binary.LittleEndian.AppendUint64(nil, math.Float64bits(v)))
}
func float(v float32) string {
	return string(binary.LittleEndian.AppendUint32(nil, math.Float32bits(v)))
}

// record is the schema of a record. The names and the types of its fields alternate.
func record(name string, fields ...string) string {
	var list []string
	for i := 0; i < len(fields); i += 2 {
		list = append(list, `{"name":"`+fields[i]+`","type":`+fields[i+1]+`}`)
	}
	return `{"type":"record","name":"` + name + `","fields":[` + strings.Join(list, ",") + `]}`
}

func logical(plain, name string) string {
	return `{"type":"` + plain + `","logicalType":"` + name + `"}`
}
func connect(plain, name string) string {
	return `{"type":"` + plain + `","connect.name":"` + name + `"}`
}
func array(items string) string { return `{"type":"array","items":` + items + `}` }

func newDecoder(t testing.TB, table string, o decode.Options) *Decoder {
	t.Helper()
	o.Schema = decodetest.Table(table)
	d, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

const (
	money     = `{"type":"bytes","logicalType":"decimal","precision":30,"scale":2}`
	suit      = `{"type":"enum","name":"Suit","symbols":["HEARTS","CLUBS"]}`
	longs     = `{"type":"map","values":"long"}`
	uuidBytes = "\x00\x1c\x2d\x3e\x00\x00\x40\x00\x80\x00\x01\x23\x45\x67\x89\xab"
	uuidText  = "001c2d3e-0000-4000-8000-0123456789ab"
)

var (
	variable = record("io.debezium.data.VariableScaleDecimal", "scale", `"int"`, "value", `"bytes"`)
	list     = record("List", "next", `["null","List"]`)
)

var values = []struct{ avro, data, column, want string }{
	{`"null"`, "", "int64", "!missing_value"},
	{`"boolean"`, "\x01", "bool", "true"},
	{`"boolean"`, "\x00", "string", "false"},
	{`"boolean"`, "\x02", "bool", "!bad_syntax Avro boolean"},
	{`"int"`, long(math.MinInt32), "int32", "-2147483648"},
	{`"int"`, long(1 << 31), "int32", "!bad_syntax"},
	{`"int"`, long(128), "int8", "!out_of_range column v: got an Avro int"},
	{`"long"`, long(math.MinInt64), "int64", "-9223372036854775808"},
	{`"long"`, long(1<<55 - 1), "int64", "36028797018963967"},
	{`"long"`, strings.Repeat("\xff", 10) + "\x01", "int64", "!bad_syntax"},
	{`"long"`, long(1e12), "timestamp", "2001-09-09T01:46:40Z"},
	{`"long"`, long(1) + "x", "int64", "!bad_syntax nothing after"},
	{`"float"`, float(0.1), "float32", "0.1"},
	{`"float"`, float(0.1), "float64", "0.1"},
	{`"double"`, double(1e300), "float32", "!out_of_range"},
	{`"double"`, double(math.NaN()), "float64", "NaN"},
	{`"double"`, double(math.Inf(-1)), "json", `"-Infinity"`},
	{`"string"`, str("grüß"), "string", "grüß"},
	{`"string"`, str("a\"\n\x01"), "json", `"a\"\n\u0001"`},
	{`"string"`, str("\xff"), "string", "!bad_utf8"},
	{`"string"`, long(math.MaxInt64), "string", "!bad_syntax"},
	{`"string"`, long(-1), "string", "!bad_syntax"},
	{`"bytes"`, str("\x00\xff"), "binary", "AP8="},
	{`"bytes"`, str(""), "binary", ""},
	{`"bytes"`, str(uuidBytes), "uuid", uuidText},
	{`{"type":"fixed","name":"F","size":2}`, "\x00\xff", "json", `"AP8="`},
	{suit, long(1), "string", "CLUBS"},
	{suit, long(2), "string", "!bad_syntax"},
	{money, str("\xfb\x1e"), "decimal(10,2)", "-12.50"},
	{money, str("\xfb\x1e"), "decimal(10,1)", "-12.5"},
	{money, str("\xfb\x1e"), "decimal(3,2)", "!out_of_range"},
	{money, str("\xfb\x1e"), "int64", "!inexact"},
	{money, str("\xff"), "string", "-0.01"},
	{money, str("\xff" + strings.Repeat("\x00", 8)), "string", "-184467440737095516.16"},
	{money, str("\x01" + strings.Repeat("\x00", 8)), "decimal(18,2)", "!out_of_range"},
	{money, str(strings.Repeat("x", 1025)), "string", "!out_of_range"},
	{`{"type":"fixed","name":"F","size":16,"logicalType":"decimal","precision":38,"scale":1}`, strings.Repeat("\xff", 16), "decimal(5,1)",
		"-0.1"},
	{money, str("\xff" + strings.Repeat("\x00", 9)), "decimal(22,2)", "-47223664828696452136.96"},
	{money, str("\xff" + strings.Repeat("\x00", 9)), "decimal(21,2)", "!out_of_range"},
	{money, str("\x01" + strings.Repeat("\x00", 16)), "decimal(38,2)", "!out_of_range"},
	{money, str(strings.Repeat("\xff", 20)), "decimal(38,2)", "-0.01"},
	{variable, long(3) + str("\x04\xe2"), "decimal(5,2)", "1.25"},
	{variable, long(math.MaxInt32) + str("\x01"), "json", "1e-2147483647"},
	{variable, long(-2) + str("\x01"), "int32", "100"},
	{logical("string", "uuid"), str(uuidText), "uuid", uuidText},
	{`{"type":"fixed","name":"F","size":16,"logicalType":"uuid"}`, uuidBytes, "string", uuidText},
	{logical("int", "date"), long(-1), "date", "1969-12-31"},
	{logical("int", "date"), long(36526), "date", "2070-01-02"},
	{logical("int", "date"), long(math.MaxInt32), "date", "!out_of_range"},
	{logical("int", "time-millis"), long(3723004), "string", "01:02:03.004"},
	{logical("long", "time-micros"), long(86400e6), "string", "24:00:00"},
	{logical("long", "time-micros"), long(5), "int64", "5"},
	{logical("long", "timestamp-millis"), long(-1000), "timestamp", "1969-12-31T23:59:59Z"},
	{logical("long", "timestamp-millis"), long(math.MaxInt64), "timestamp", "!out_of_range"},
	{logical("long", "timestamp-micros"), long(1), "timestamp", "1970-01-01T00:00:00.000001Z"},
	{logical("long", "timestamp-nanos"), long(-1), "timestamp", "1969-12-31T23:59:59.999999Z"},
	{logical("long", "timestamp-nanos"), long(1), "string", "1970-01-01T00:00:00.000000001Z"},
	{logical("long", "local-timestamp-millis"), long(0), "timestamp", "1969-12-31T23:00:00Z"},
	{logical("long", "local-timestamp-micros"), long(1), "string", "1970-01-01T00:00:00.000001"},
	{logical("long", "something-new"), long(1), "string", "1"},
	{logical("string", "date"), str("x"), "string", "x"},
	{connect("int", "io.debezium.time.Date"), long(1), "string", "1970-01-02"},
	{connect("long", "io.debezium.time.MicroTime"), long(-1e6), "string", "-00:00:01"},
	{connect("long", "io.debezium.time.MicroTimestamp"), long(1e6), "timestamp", "1969-12-31T23:00:01Z"},
	{connect("long", "org.apache.kafka.connect.data.Timestamp"), long(1e3), "timestamp", "1970-01-01T00:00:01Z"},
	{connect("string", "io.debezium.data.Json"), str(`{"a": 1}`), "json", `{"a": 1}`},
	{connect("string", "io.debezium.data.Json"), str(`{`), "json", `!bad_syntax`},
	{`{"type":"bytes","connect.name":"org.apache.kafka.connect.data.Decimal","connect.parameters":{"scale":"1"}}`, str("\x0f"), "float64",
		"1.5"},
	{`["long","null"]`, long(0) + long(7), "int64", "7"},
	{`["null","long","string"]`, long(2) + str("7"), "int64", "7"},
	{`["null","long"]`, long(2), "int64", "!bad_syntax Avro union"},
	{array(`["null","int"]`), long(1) + long(0) + long(-1) + long(2) + long(1) + long(5) + long(0), "json", "[null,5]"},
	{array(`"int"`), long(0), "string", "!bad_type json takes any"},
	{array(`"int"`), long(math.MaxInt64) + "\x00", "json", "!bad_syntax"},
	{array(`"int"`), long(math.MinInt64) + "\x00\x00", "json", "!bad_syntax"},
	{array(`"null"`), long(math.MaxInt64) + long(0), "json", "!too_large"},
	{array(record("Empty")), long(math.MaxInt64) + long(0), "json", "!too_large"},
	{longs, long(2) + str("a") + long(1) + str("b") + long(2) + long(0), "json", `{"a":1,"b":2}`},
	{longs, long(1) + str("\xff") + long(1) + long(0), "json", `!bad_utf8`},
	{record("In", "m", money, "d", logical("int", "date"), "s", suit), str("\x01") + long(0) + long(0), "json",
		`{"m":0.01,"d":"1970-01-01","s":"HEARTS"}`},
	{list, long(1) + long(0), "json", `{"next":{"next":null}}`},
	{list, strings.Repeat(long(1), 600) + long(0), "json", `!too_deep`},
	{`"string","default":null`, str("a default that does not fit"), "string", "a default that does not fit"},
}

func TestValues(t *testing.T) {
	for _, c := range values {
		o := decode.Options{TimeZone: "+01:00", Given: decode.Given{Value: record("my-topic.Value", "v", c.avro)}}
		d, skipping := newDecoder(t, "v "+c.column, o), newDecoder(t, "other int64 null", o)
		if got := decodetest.Outcome(d, decode.Record{Value: []byte(c.data)}); !decodetest.Matches(strings.TrimPrefix(got, "v="), c.want) {
			t.Errorf("%s %.40q into %s: got %s, want %s", c.avro, c.data, c.column, got, c.want)
		}
		good := !strings.HasPrefix(c.want, "!")
		if got := decodetest.Outcome(skipping, decode.Record{Value: []byte(c.data)}); (good || c.want == "!too_large") && got != "" {
			t.Errorf("%s %.40q skipped: got %s", c.avro, c.data, got)
		}
		for n := 0; good && n < len(c.data); n++ {
			for _, d := range []*Decoder{d, skipping} {
				if got := decodetest.Outcome(d, decode.Record{Value: []byte(c.data)[:n]}); !decodetest.Matches(got, "!bad_syntax") {
					t.Errorf("%s %q cut to %d bytes: got %s", c.avro, c.data, n, got)
				}
			}
		}
	}
}
