package debezium

import (
	"encoding/base64"
	"encoding/binary"
	"fmt"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

// datum is a value with its type, in Kafka Connect's JSON and in Avro. The types lack their braces.
type datum struct{ connectType, avroType, json, avro string }

func avroLong(v int64) string { return string(binary.AppendVarint(nil, v)) }

func avroBytes(text string) string { return avroLong(int64(len(text))) + text }

func number(v int64) datum {
	return datum{`"type":"int64"`, `"type":"long"`, fmt.Sprint(v), avroLong(v)}
}

func text(v string) datum {
	return datum{`"type":"string"`, `"type":"string"`, fmt.Sprintf("%q", v), avroBytes(v)}
}

func blob(v string) datum {
	return datum{`"type":"bytes"`, `"type":"bytes"`, `"` + base64.StdEncoding.EncodeToString([]byte(v)) + `"`, avroBytes(v)}
}

func decimal(unscaled int64, scale int) datum {
	d := blob(string(binary.BigEndian.AppendUint64(nil, uint64(unscaled))))
	d.connectType = decimalOf(scale)
	d.avroType += fmt.Sprintf(`,"logicalType":"decimal","precision":18,"scale":%d`, scale)
	return d
}

// named gives the type one of Kafka Connect's names.
func (d datum) named(name string) datum {
	d.connectType += fmt.Sprintf(`,"name":%q`, name)
	d.avroType += fmt.Sprintf(`,"connect.name":%q`, name)
	return d
}

func (d datum) null() datum {
	d.json = "null"
	return d
}

func array(items ...datum) datum {
	d := datum{`"type":"array","items":{` + items[0].connectType + `}`, `"type":"array","items":{` + items[0].avroType + `}`, "", ""}
	for _, item := range items {
		d.json, d.avro = d.json+", "+item.json, d.avro+item.avro
	}
	d.json, d.avro = "["+d.json[1:]+" ]", avroLong(int64(len(items)))+d.avro+"\x00"
	return d
}

var recordTypes int // counts them, because Avro needs a name for each

// object builds a record from names and values. All its fields are optional.
func object(fields ...any) datum {
	var d datum
	for i := 0; i < len(fields); i += 2 {
		name, v := fields[i], fields[i+1].(datum)
		d.connectType += fmt.Sprintf(`,{"field":%q,%s}`, name, v.connectType)
		d.avroType += fmt.Sprintf(`,{"name":%q,"type":["null",{%s}]}`, name, v.avroType)
		d.json += fmt.Sprintf(`,%q:%s`, name, v.json)
		if v.json == "null" {
			d.avro += "\x00"
		} else {
			d.avro += "\x02" + v.avro
		}
	}
	recordTypes++
	return datum{`"type":"struct","fields":[` + d.connectType[1:] + `]`,
		fmt.Sprintf(`"type":"record","name":"R%d","fields":[%s]`, recordTypes, d.avroType[1:]), "{" + d.json[1:] + "}", d.avro}
}

// event is an envelope of the table orders. rows has "before" and "after", each followed by its row.
func event(op string, rows ...any) datum {
	return object(append(rows, "source", object("db", text("shop"), "table", text("orders")), "op", text(op))...)
}

// change is a record. A zero datum is an absent key or value.
type change struct{ key, value datum }

// in encodes the record in one of the first three forms, and registers its schemas.
func (c change) in(form string, registry decodetest.Schemas) decode.Record {
	encode := func(d datum) []byte {
		switch {
		case d == datum{}:
			return nil
		case form == "bare":
			return []byte(d.json)
		case form == "schemas":
			return []byte(`{"schema":{` + d.connectType + `},"payload":` + d.json + `}`)
		}
		id := decode.SchemaID{Number: int32(len(registry) + 1)}
		registry[id] = &decode.WriterSchema{Type: decode.Avro, Text: "{" + d.avroType + "}"}
		return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id.Number)), d.avro...)
	}
	return decode.Record{Key: encode(c.key), Value: encode(c.value)}
}

// check compares the record's outcome in each of the forms. The default is the first three.
func (c change) check(t *testing.T, table string, o decode.Options, want string, only ...string) {
	t.Helper()
	if only == nil {
		only = forms[:3]
	}
	for _, form := range only {
		registry := decodetest.Schemas{}
		o.Schema, o.Schemas, o.Format = decodetest.Table(table), registry, "debezium-json"
		var f decode.Format
		var err error
		if form == "avro" {
			o.Format = "debezium-avro"
			f, err = NewAvro(o)
		} else {
			f, err = NewJSON(o)
		}
		if err != nil {
			t.Fatal(err)
		}
		expect(t, fmt.Sprintf("%s: %.200s", form, c.value.json), f, []decode.Record{c.in(form, registry)}, want)
	}
}
