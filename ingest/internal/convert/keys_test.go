package convert

import (
	"encoding/binary"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

func longKey(v int64) string { return string(binary.BigEndian.AppendUint64(nil, uint64(v))) }

// tombstoneOutcome decodes a tombstone, which reads the key for the primary key and for add.
func tombstoneOutcome(t *testing.T, table string, o decode.Options, key string) string {
	t.Helper()
	o.Schema, o.Changes, o.Schemas = decodetest.Table(table), true, decodetest.Schemas{}
	f, err := NewFormat(o)
	if err != nil {
		t.Fatal(err)
	}
	return decodetest.Outcome(f, decode.Record{Topic: "app", Key: []byte(key)})
}

var plainFormats = []string{"json", "json-schema", "avro", "protobuf", "csv", "raw"}

func TestKeyFormatHoldsInEveryFormat(t *testing.T) {
	for _, c := range []struct {
		format          decode.KeyFormat
		kind, key, want string
	}{
		{decode.BinaryKeys, "int64", longKey(2), "delete id=2"},
		{decode.BinaryKeys, "int64", longKey(-2), "delete id=-2"},
		{decode.BinaryKeys, "int64", longKey(1<<24 | 0x808001), "delete id=25198593"},
		{decode.BinaryKeys, "int64", "1234", "delete id=825373492"},
		{decode.BinaryKeys, "int32", "\xff\xff\xff\xfe", "delete id=-2"},
		{decode.BinaryKeys, "int32", longKey(1 << 40), "!"},
		{decode.BinaryKeys, "int64", "123", "!"},
		{decode.BinaryKeys, "int64", "", "!"},
		{decode.BinaryKeys, "string", longKey(7), "delete id=7"},
		{decode.BinaryKeys, "timestamp", longKey(1795176000000), "delete id=2026-11-20T12:00:00Z"},
		{decode.BinaryKeys, "uuid", longKey(1) + longKey(2), "delete id=00000000-0000-0001-0000-000000000002"},
		{decode.BinaryKeys, "binary", longKey(1), "delete id=AAAAAAAAAAE="},
		{decode.TextKeys, "string", `{"id":"a"}`, `delete id={"id":"a"}`},
		{decode.TextKeys, "string", `"a"`, `delete id="a"`},
		{decode.TextKeys, "int64", "7", "delete id=7"},
	} {
		for _, format := range append(plainFormats, "debezium-avro") {
			for _, add := range []map[string]string{nil, {"id": "key"}} {
				o := decode.Options{Format: format, KeyFormat: c.format, Add: add}
				got := tombstoneOutcome(t, "id "+c.kind+" key; value string null", o, c.key)
				if got != c.want && got[:1] != c.want {
					t.Errorf("%s, add %v, %s key %q for %s: got %s, want %s", format, add, c.format, c.key, c.kind, got, c.want)
				}
			}
		}
	}
}

func TestKeysInBinaryNameTheSetting(t *testing.T) {
	for _, format := range plainFormats {
		for _, add := range []map[string]string{nil, {"id": "key"}} {
			for _, key := range []string{longKey(2), longKey(-2), longKey(77 << 24), "\x00\x00\x00\x02"} {
				got := tombstoneOutcome(t, "id int64 key; value string null", decode.Options{Format: format, Add: add}, key)
				if got[0] != '!' || !strings.Contains(got, "key_format: binary") {
					t.Errorf("%s, add %v, key %q: got %s", format, add, key, got)
				}
			}
		}
	}
}

func TestAddedKeyLosesItsFraming(t *testing.T) {
	const header = "\x00\x00\x00\x00\x07"
	for _, c := range []struct{ kind, key, want string }{
		{"string", `Oslo`, "Oslo"},
		{"string", `null`, "null"},
		{"string", `007`, "007"},
		{"string", `{broken`, "{broken"},
		{"string", `"Oslo"`, "Oslo"},
		{"string", ` {"city": "O\u0073lo"} `, "Oslo"},
		{"string", `{"town":"Oslo"}`, "Oslo"},
		{"string", `{"day":1,"city":"Oslo"}`, "Oslo"},
		{"string", `{"day":1,"town":"Oslo"}`, `{"day":1,"town":"Oslo"}`},
		{"string", `{"schema":{"type":"string"},"payload":"Oslo"}`, "Oslo"},
		{"string", `{"schema":null,"payload":{"city":"Oslo"}}`, "Oslo"},
		{"string", header + `{"city":"Oslo"}`, "Oslo"},
		{"string", header + `"Oslo"`, "Oslo"},
		{"string", `{"city":null}`, "!missing_value"},
		{"string", longKey(2), "!bad_type"},
		{"int64", header + `5`, "5"},
		{"int64", `{"schema":{"type":"int64"},"payload":5}`, "5"},
		{"int64", header + `"5"`, "!bad_type"},
		{"int64", `{"a":1,"b":2}`, "!bad_type"},
	} {
		for _, format := range append(plainFormats, "debezium-json") {
			if c.key[0] == 0 && (format == "avro" || format == "protobuf" || format == "json-schema" && c.key == header+`"5"`) {
				continue // it names a schema
			}
			o := decode.Options{Format: format, Add: map[string]string{"city": "key"}, RefuseUnknownFields: true}
			table, want := "city "+c.kind+" key; value string null", c.want
			if want[0] != '!' {
				want = "delete city=" + want
			}
			if got := tombstoneOutcome(t, table, o, c.key); !decodetest.Matches(got, want) {
				t.Errorf("%s, key %q: got %s, want %s", format, c.key, got, want)
			}
			o.KeyFormat = decode.TextKeys
			if c.kind == "string" {
				if got := tombstoneOutcome(t, table, o, c.key); got != "delete city="+c.key {
					t.Errorf("%s with key_format: text, key %q: got %s", format, c.key, got)
				}
			}
		}
	}
}
