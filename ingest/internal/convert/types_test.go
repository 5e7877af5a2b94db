package convert

import (
	"encoding/binary"
	"math"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/ingest/registry"
	"nyala/store/batch"
)

func avroDouble(v float64) string {
	return string(binary.LittleEndian.AppendUint64(nil, math.Float64bits(v)))
}

func avroSettings(kind string) Settings {
	return Settings{Options: decode.Options{Format: "avro", Given: decode.Given{Value: avroRecord("R", "v", kind)}, TimeZone: "Asia/Tokyo"}}
}

func TestConversionsAtTheEdgesOfTypes(t *testing.T) {
	for _, c := range []struct{ avro, column, value, want string }{
		{`"double"`, "int64", avroDouble(1e18 + 128), "v=1000000000000000128"},
		{`"double"`, "decimal(20,0)", avroDouble(1e18 + 128), "v=1000000000000000128"},
		{`"double"`, "decimal(4,2)", avroDouble(0.1), "v=0.10"},
		{`{"type":"int","logicalType":"date"}`, "timestamp", "\x02", "v=1970-01-01T15:00:00Z"},
		{`"string"`, "timestamp", avroText("2024-01-02T24:00:00Z"), "v=2024-01-03T00:00:00Z"},
		{`"string"`, "timestamp", avroText("2024-12-31 24:00:00.000"), "v=2024-12-31T15:00:00Z"},
		{`"string"`, "timestamp", avroText("2024-01-02T24:00:01Z"), "!bad_type"},
		{`"string"`, "timestamp", avroText("2024-01-02T24:00:00.0000001Z"), "!bad_type"},
		{`"string"`, "timestamp", avroText("9999-12-31T24:00:00Z"), "!out_of_range"},
		{`/* a " */ "string" // b` + "\n" + `,"doc":"http://a \" /*"`, "string", avroText("x"), "v=x"},
	} {
		s := avroSettings(c.avro)
		s.Add = map[string]string{"id": "offset"}
		got := convertedText(t, "id int64 key; v "+c.column, s, &kgo.Record{Value: []byte(c.value)})
		if !decodetest.Matches(got, c.want) && got != "id=0 "+c.want {
			t.Errorf("%s %q for %s: got %s, want %s", c.avro, c.value, c.column, got, c.want)
		}
	}
}

func TestAvroIntegerThatBecomesAFloat(t *testing.T) {
	for _, c := range []struct {
		column, where string
		value         float64
		want          string
	}{
		{"int32 null", "", 2, "id=0 v=2"},
		{"int32 null", "", 1.5, "id=0 v_float64=1.5"},
		{"int64 null", "", 1e30, "id=0 v_float64=1e+30"},
		{"int32 null", "", math.Inf(1), "id=0 v_float64=+Inf"},
		{"int32 null", "v > 1", 1.5, "!inexact --rebuild"},
		{"int32", "", 1.5, "!inexact --rebuild"},
	} {
		settings := avroSettings(`"double"`)
		settings.Evolve, settings.Add, settings.Transforms.Where = true, map[string]string{"id": "offset"}, c.where
		s, got := decodetest.Table("id int64 key; v "+c.column), "no end of changes"
		for range 2 {
			converter, err := New(&settings, s, nil, nil)
			if err != nil {
				t.Fatal(err)
			}
			rows := batch.NewBuilder(s.Columns, 1)
			switch op, why := converter.Convert(&kgo.Record{Value: []byte(avroDouble(c.value))}, rows); {
			case why == nil:
				got = decodetest.Text(s, rows, op, nil)
			case why.Needs == nil:
				got = "!" + why.Message
			default:
				s = why.Needs
			}
		}
		if !decodetest.Matches(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestJSONSchemaNumberEvolvesAsAFloat(t *testing.T) {
	const text = `{"definitions": {"n": {"type": ["null", "number"]}, "loop": {"anyOf": [{"$ref": "#/definitions/loop"}, {"$ref": "#"}]}},
		"properties": {"a": {"type": "number"}, "b": {"type": "integer"}, "c": {"oneOf": [{"type": "null"}, {"$ref": "#/definitions/n"}]},
		"d": {"$ref": "#/definitions/loop"}, "data": {"items": {"properties": {"e": {"type": "number"}}}}}}`
	client, err := registry.New(registry.Options{URL: "http://registry.invalid"}) // never queried: the test supplies its answer
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		registry          *registry.Client
		rows, value, want string
	}{
		{client, "", `{"id":1,"a":1,"b":1,"c":1,"d":1,"e":1}`, "a:float64 b:int64 c:float64 d:int64 e:int64 "},
		{client, "data", `{"data":[{"id":1,"a":1,"e":1}]}`, "a:int64 e:float64 "},
		{client, "data", `{"a":1,"e":1,"data":[{"id":1}]}`, "a:float64 e:int64 "},
		{nil, "", `{"id":1,"a":1}`, "a:int64 "},
	} {
		settings := Settings{Options: decode.Options{Format: "json-schema", Evolve: true, Rows: c.rows}}
		s := decodetest.Table("id int64 key")
		converter, err := New(&settings, s, c.registry, nil)
		if err != nil {
			t.Fatal(err)
		}
		r := &kgo.Record{Value: []byte("\x00\x00\x00\x00\x01" + c.value)}
		_, why := converter.Convert(r, batch.NewBuilder(s.Columns, 1))
		if c.registry != nil && why != nil && why.Await != nil {
			converter.schemas.answers = map[decode.SchemaID]*decode.WriterSchema{converter.schemas.missing: {Text: text}}
			_, why = converter.Convert(r, batch.NewBuilder(s.Columns, 1))
		}
		if why == nil || why.Needs == nil {
			t.Fatalf("%s: got %+v, want new columns", c.value, why)
		}
		got := ""
		for _, column := range why.Needs.Columns[1:] {
			got += column.Name + ":" + column.Type.String() + " "
		}
		if got != c.want {
			t.Errorf("%s: got %s, want %s", c.value, got, c.want)
		}
	}
}
