package avro

import (
	"strings"
	"testing"

	library "github.com/twmb/avro"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

func wantOutcome(t *testing.T, o decode.Options, r decode.Record, want string) {
	t.Helper()
	if got := decodetest.Outcome(newDecoder(t, "id int64 key; kind string null", o), r); !decodetest.Matches(got, want) {
		t.Errorf("%q: got %s, want %s", r.Value, got, want)
	}
}

func TestFramings(t *testing.T) {
	text := record("R", "id", `"long"`, "n", `"long"`, "s", `"string"`)
	single, err := library.MustParse(text).AppendSingleObject(nil, map[string]any{"id": 5, "n": 0, "s": ""})
	if err != nil {
		t.Fatal(err)
	}
	const glue = "\x03\x00\x26abcde\x40f\x80ghijklm"
	body, filler := long(5)+long(0)+str(""), str(strings.Repeat("x", 20))
	for _, c := range []struct{ value, given, registry string }{
		{string(single), "id=5", "!bad_syntax single-object"},
		{"\xc3\x0112345678" + body, "!bad_schema fingerprint", "!bad_syntax"},
		{long(-98) + long(0) + filler, "id=-98", "!bad_syntax"},
		{glue + body, "id=5", "!bad_syntax Glue"},
		{long(-2) + long(0) + filler, "id=-2", "!bad_syntax"},
		{glue + long(5) + long(0) + str("x"), "!bad_syntax both", "!bad_syntax"},
		{"\x03\x05" + glue[2:] + "x", "!bad_syntax NONE", "!bad_syntax NONE"},
		{"Obj\x01" + filler, "!bad_syntax container", "!bad_syntax container"},
	} {
		r, given := decode.Record{Value: []byte(c.value)}, decode.Given{Value: text}
		wantOutcome(t, decode.Options{Given: given}, r, c.given)
		wantOutcome(t, decode.Options{Schemas: registry}, r, c.registry)
	}
	wantOutcome(t, decode.Options{Changes: true, Given: decode.Given{Value: text, Key: `"int"`}},
		decode.Record{Key: []byte(glue + long(7))}, "delete id=7")
	apicurio := []decode.Header{{Key: "apicurio.value.globalId", Value: make([]byte, 8)}}
	wantOutcome(t, decode.Options{Schemas: registry}, decode.Record{Value: []byte(body), Headers: apicurio}, "!bad_syntax Apicurio")
	wantOutcome(t, decode.Options{Schemas: registry}, decode.Record{Value: framed(1, long(5)), Headers: apicurio}, "id=5")
}

func TestReferencesMayRepeatEqualTypes(t *testing.T) {
	const unit = `{"type":"enum","name":"shop.Unit","symbols":["EUR","USD"]}`
	bought := avroSchema(record("shop.Bought", "id", `"long"`, "price", record("Price", "unit", unit)))
	for repeated, want := range map[string]string{
		unit: "id=5 kind=other.Sold", `"Unit"`: "id=5 kind=other.Sold",
		`{"type":"enum","name":"Unit","doc":"new","symbols":["EUR","USD"]}`: "id=5 kind=other.Sold",
		`{"type":"enum","name":"Unit","symbols":["USD","EUR"]}`:             "!bad_schema", `"int"`: "!bad_schema",
	} {
		sold := avroSchema(record("other.Sold", "id", `"long"`, "price", record("shop.Price", "unit", repeated)))
		o := decode.Options{Add: map[string]string{"kind": "type"},
			Schemas: decodetest.Schemas{{Number: 1}: avroSchema(`["shop.Bought","other.Sold"]`, bought, avroSchema(unit), sold)}}
		r := decode.Record{Value: framed(1, long(1), long(5), long(0))}
		wantOutcome(t, o, r, want)
	}
}
