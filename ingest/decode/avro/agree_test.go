package avro

import (
	standard "encoding/json"
	"math/big"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"
	"time"

	library "github.com/twmb/avro"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/ingest/decode/json"
)

var columnTypes = strings.Fields(
	"bool int8 int16 int32 int64 float32 float64 decimal(9,2) decimal(18,0) decimal(19,0) decimal(38,2) " +
		"string binary uuid date timestamp json")

// TestAgreesWithJSON writes random values as Avro with the library, and as JSON with encoding/json.
// Each column must decode both to the same value, or reject both for the same reason.
func TestAgreesWithJSON(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	number := func() int64 { return int64(rng.Uint64()) >> rng.IntN(64) }
	texts := []string{"", "7", " 7.50 ", "true", "2026-11-20", "2026-11-20T12:00:00+01:00", uuidText, "AP8=", "ü\t\"\\\x02"}
	for _, c := range []struct {
		avro    string
		columns []string
		value   func() any
	}{
		{`"boolean"`, columnTypes, func() any { return number() > 0 }},
		{`"int"`, columnTypes, func() any { return int32(number()) }},
		{`["null","long"]`, columnTypes, func() any { return number() }},
		{`"float"`, columnTypes, func() any { return float32(number()) / 10 }},
		{`"double"`, columnTypes, func() any { return float64(number()) / 1000 }},
		{`"string"`, columnTypes, func() any { return texts[rng.IntN(len(texts))] }},
		{money, columnTypes, func() any { return big.NewRat(number(), 100) }},
		{`"bytes"`, []string{"binary", "string", "json"}, func() any { return []byte(long(number())) }},
		{logical("long", "timestamp-nanos"), []string{"timestamp", "date", "string", "json"},
			func() any { return time.Unix(0, number()).UTC() }},
		{array(longs), []string{"json", "string"}, func() any { return []map[string]int64{{}, {texts[rng.IntN(len(texts))]: number()}} }},
	} {
		text := record("R", "v", c.avro, "next", `"double"`)
		writer := library.MustParse(text)
		for i, column := range c.columns {
			// JSON has bytes only as base64.
			a := newDecoder(t, "v "+column+" null", decode.Options{Given: decode.Given{Value: text}, EmptyAsNull: i%2 == 0, Base64: true})
			j := must(json.New(a.Options))
			for range 200 {
				event := map[string]any{"v": c.value(), "next": 0.1}
				got := decodetest.Outcome(a, decode.Record{Value: must(writer.Encode(event))})
				if r, ok := event["v"].(*big.Rat); ok {
					event["v"] = standard.Number(r.FloatString(2))
				}
				v := reflect.ValueOf(event["v"])
				if v.CanFloat() && decode.NeedsAllDigits(a.Options.Schema.Columns[0].Type.Kind, v.Float()) {
					event["v"] = standard.Number(big.NewFloat(v.Float()).Text('f', 0)) // encoding/json would round it
				}
				want := decodetest.Outcome(j, decode.Record{Value: must(standard.Marshal(event))})
				if strings.HasPrefix(want, "!") {
					want, _, _ = strings.Cut(want, ":")
				}
				if !decodetest.Matches(got, want) {
					t.Fatalf("%s %v into %s: got %s, and of JSON %s", c.avro, event["v"], column, got, want)
				}
			}
		}
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
