package json

import (
	stdjson "encoding/json"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
)

// FuzzKeyColumn reads any key into added columns. The outcome is a complete row or none, and a json
// column holds valid JSON.
func FuzzKeyColumn(f *testing.F) {
	for _, key := range []string{
		"\x00\x00\x00\x00\x07" + `{"a":"x","b":[1]}`, byteOrderMark + ` {"schema":{},"payload":{"\u0061":null}}`,
		`{"schema":null,"payload":"\ud83d"}`,
	} {
		for end := range len(key) + 1 {
			f.Add([]byte(key[:end]))
		}
	}
	var decoders []*Decoder
	for _, kind := range []string{"json", "string", "int64", "timestamp"} {
		d, err := New(decode.Options{Schema: decodetest.Table("a " + kind + " null"), Add: map[string]string{"a": "key"}})
		if err != nil {
			f.Fatal(err)
		}
		decoders = append(decoders, d)
	}
	f.Fuzz(func(t *testing.T, key []byte) {
		for i, d := range decoders {
			rows := batch.NewBuilder(d.table, 1)
			op, err := decode.Decode(d, &decode.Record{Key: key, Value: []byte("{}")}, rows)
			text := decodetest.Text(d.Options.Schema, rows, op, err)
			if c := rows.View().Columns[0]; i == 0 && err == nil && !c.IsNull(0) && !stdjson.Valid(c.Bytes(0)) {
				t.Fatalf("key %q: got invalid JSON in %s", key, text)
			}
		}
	})
}
