package avro

import (
	"encoding/json"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
	"nyala/store/schema"
)

// FuzzAvro reads any bytes as each type of the table of values, into each type of column.
func FuzzAvro(f *testing.F) {
	schemas := decodetest.Schemas{}
	for i, c := range values {
		schemas[decode.SchemaID{Number: int32(i)}] = avroSchema(record("R", "v", c.avro))
		f.Add(framed(byte(i), c.data), uint8(i), false)
		f.Add(framed(byte(i), c.data), uint8(len(columnTypes)-1), i%2 == 0)
	}
	o := decode.Options{Schemas: schemas, Changes: true}
	var decoders []*Decoder
	for _, column := range columnTypes {
		decoders = append(decoders, newDecoder(f, "v "+column+" key", o))
	}
	for _, path := range []string{"other", "v.a", "v.next.next"} {
		o.Fields = map[string]string{"v": path}
		decoders = append(decoders, newDecoder(f, "v json null", o))
	}
	f.Fuzz(func(t *testing.T, data []byte, which uint8, asKey bool) {
		r := decode.Record{Value: data}
		if asKey {
			r = decode.Record{Key: data}
		}
		checkAnyRecord(t, decoders[int(which)%len(decoders)], r)
	})
}

// FuzzSchema also changes the schema.
func FuzzSchema(f *testing.F) {
	for _, c := range values {
		f.Add(record("R", "v", c.avro), []byte(c.data))
	}
	table := decodetest.Table("v json null")
	f.Fuzz(func(t *testing.T, text string, data []byte) {
		if d, err := New(decode.Options{Schema: table, Given: decode.Given{Value: text}}); err == nil {
			checkAnyRecord(t, d, decode.Record{Value: data})
		}
	})
}

// checkAnyRecord expects a complete row or none, valid JSON, a repeatable outcome, and bounded
// memory.
func checkAnyRecord(t *testing.T, d *Decoder, r decode.Record) {
	s, size := d.Options.Schema, len(r.Key)+len(r.Value)
	rows := batch.NewBuilder(s.Columns, 1)
	op, err := decode.Decode(d, &r, rows)
	first := decodetest.Text(s, rows, op, err)
	if c := rows.View().Columns[0]; err == nil && c.Type.Kind == schema.JSON && !c.IsNull(0) && !json.Valid(c.Bytes(0)) {
		t.Fatalf("got invalid JSON %s", first)
	}
	if rows.Bytes() > textGrowth*size+textExtra+64 {
		t.Fatalf("a record of %d bytes produced a row of %d", size, rows.Bytes())
	}
	// With the longest allowed text preallocated, all other allocations must fit into ten times the
	// record.
	if err != nil && s.Columns[0].Type.Kind == schema.JSON {
		rows = preallocated
		if size > textExtra/20 {
			return
		}
	}
	decodetest.Bounded(t, size, 32<<10, func() {
		rows.Reset()
		op, err = decode.Decode(d, &r, rows)
	})
	if again := decodetest.Text(s, rows, op, err); again != first {
		t.Fatalf("got %s, and then %s", first, again)
	}
}

// preallocated is a json column with capacity for the text of a small record that is eventually
// rejected.
var preallocated = func() *batch.Builder {
	rows := batch.NewBuilder(decodetest.Table("v json null").Columns, 1)
	rows.Columns[0].AppendBytes(make([]byte, 2*textExtra))
	return rows
}()
