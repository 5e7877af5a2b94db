package decode_test

import (
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/avro"
	"nyala/ingest/decode/csv"
	"nyala/ingest/decode/debezium"
	"nyala/ingest/decode/decodetest"
	"nyala/ingest/decode/json"
	"nyala/ingest/decode/protobuf"
	"nyala/store/schema"
)

func asFormat[F decode.Format](construct func(decode.Options) (F, error)) func(decode.Options) (decode.Format, error) {
	return func(o decode.Options) (decode.Format, error) { return construct(o) }
}

func TestExplicitNullIsNotTheDefault(t *testing.T) {
	const row = `{"type":"record","name":"R","fields":[{"name":"id","type":"long"},{"name":"v","type":["null","string"]}]}`
	const event = `{"type":"record","name":"E","fields":[{"name":"after","type":` + row + `},{"name":"op","type":"string"}]}`
	const message = `syntax = "proto3"; import "google/protobuf/struct.proto"; message M { int64 id = 1; google.protobuf.Value v = 2; }`
	given := func(text string) decode.Options { return decode.Options{Given: decode.Given{Value: text}} }
	nested := decode.Options{Fields: map[string]string{"v": "a.b"}}
	for _, c := range []struct {
		format  func(decode.Options) (decode.Format, error)
		options decode.Options
		null    string
		absent  string // empty: the format has no such record
	}{
		{asFormat(json.New), decode.Options{}, `{"id":1,"v":null}`, `{"id":1}`},
		{asFormat(json.New), decode.Options{EmptyAsNull: true}, `{"id":1,"v":""}`, `{"id":1}`},
		{asFormat(json.New), nested, `{"id":1,"a":null}`, `{"id":1,"a":{"b":null},"a":{}}`},
		{asFormat(csv.New), decode.Options{}, "1,", ""},
		{asFormat(csv.New), decode.Options{CSV: decode.CSV{Header: true, NullText: `\N`}}, "id,v\n1,\\N", "id\n1"},
		{asFormat(avro.New), given(row), "\x02\x00", ""},
		{asFormat(avro.New), decode.Options{Given: decode.Given{Value: row}, EmptyAsNull: true}, "\x02\x02\x00", ""},
		{asFormat(protobuf.New), given(message), "\x08\x01\x12\x02\x08\x00", "\x08\x01"},
		{asFormat(debezium.NewJSON), decode.Options{}, `{"op":"u","after":{"id":1,"v":null}}`, `{"op":"u","after":{"id":1}}`},
		{asFormat(debezium.NewJSON), nested, `{"id":1,"a":null}`, `{"id":1,"a":{}}`},
		{asFormat(debezium.NewAvro), given(event), "\x02\x00\x02u", ""},
	} {
		for _, setup := range []struct {
			nullIsDefault bool
			nullable      bool
			want          string
		}{{false, true, "id=1"}, {true, true, "id=1 v=free"}, {false, false, "id=1 v=free"}} {
			o := c.options
			if o.EmptyAsNull && !setup.nullable {
				continue
			}
			o.Schema, o.NullIsDefault = decodetest.Table("id int64 key; v string"), setup.nullIsDefault
			o.Schema.Columns[1].Nullable, o.Schema.Columns[1].Default = setup.nullable, &schema.Value{Bytes: []byte("free")}
			f, err := c.format(o)
			if err != nil {
				t.Fatal(err)
			}
			if got := decodetest.Outcome(f, decode.Record{Value: []byte(c.null)}); got != setup.want {
				t.Errorf("%T %q, %+v: got %s", f, c.null, setup, got)
			}
			if got := decodetest.Outcome(f, decode.Record{Value: []byte(c.absent)}); c.absent != "" && got != "id=1 v=free" {
				t.Errorf("%T %q, %+v: got %s, want the default", f, c.absent, setup, got)
			}
		}
	}
}
