package json

import (
	"bytes"
	"math/rand/v2"
	"strings"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/test/nested"
)

// cellOf decodes a value for the second column of a table. ok is false if it is rejected.
func cellOf(t testing.TB, s *schema.Schema, text []byte) (v schema.Value, ok bool) {
	d, err := New(decode.Options{Schema: s})
	if err != nil {
		t.Fatal(err)
	}
	rows := batch.NewBuilder(s.Columns, 1)
	if _, err := decode.Decode(d, &decode.Record{Value: []byte(`{"id":1,"v":` + string(text) + "}")}, rows); err != nil {
		return v, false
	}
	return rows.View().Columns[1].Value(0), true
}

func TestNestedValuesSurviveTheirJSON(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 2000 {
		s, c := decodetest.Table("id int64 key"), nested.Column(r, 4)
		c.Name = "v"
		s.Columns, _ = schema.Numbered(append(s.Columns, c), 0)
		want := nested.Value(r, &s.Columns[1])
		text := s.Columns[1].AppendJSON(nil, want)
		if got, ok := cellOf(t, s, text); !ok || got.Null != want.Null || !bytes.Equal(got.Bytes, want.Bytes) {
			t.Fatalf("%s: %s gives %x, want %x", c.FullTypeText(), text, got.Bytes, want.Bytes)
		}
	}
}

// FuzzNested checks that a cell is canonical: its own JSON gives the same bytes.
func FuzzNested(f *testing.F) {
	s := decodetest.Table("id int64 key; v list<struct>{a:map<string,list<float32>>|b:decimal(30,2)|c:struct{d:uuid|e:string}} null")
	f.Add([]byte(`[{"c":{"e":"x","e":1},"b":"1e3","a":{"z":[1.5,null],"y":[]}},null,{"a":[["k",[0]],{"key":1,"value":null}]}]`))
	f.Fuzz(func(t *testing.T, text []byte) {
		if v, ok := cellOf(t, s, text); ok {
			if again, ok := cellOf(t, s, s.Columns[1].AppendJSON(nil, v)); !ok || !bytes.Equal(again.Bytes, v.Bytes) {
				t.Errorf("%x becomes %x", v.Bytes, again.Bytes)
			}
		}
	})
}

func TestLargeNestedValuesTakeLinearMemory(t *testing.T) {
	s := decodetest.Table("id int64 key; v map<string,list<struct>>{a:int8|b:bool}")
	text := []byte(`{"b":[{}` + strings.Repeat(`,{"b":true,"a":1}`, 100_000) + `],"a":[]}`)
	decodetest.Bounded(t, len(text), 1<<16, func() {
		if _, ok := cellOf(t, s, text); !ok {
			t.Fatal("rejected")
		}
	})
}

func BenchmarkNested(b *testing.B) {
	value := []byte(`{"id":1,"tags":["new","mobile","eu"],"props":{"plan":"pro","browser":"firefox","os":"linux"},` +
		`"items":[{"sku":"tea-0001","qty":2,"price":4.5},{"sku":"cup-0420","qty":1,"price":12.25}]}`)
	for name, table := range map[string]string{
		"json":  "id int64 key; tags json; props json; items json",
		"typed": "id int64 key; tags list<string>; props map<string,string>; items list<struct>{sku:string|qty:int32|price:float64}",
	} {
		b.Run(name, func(b *testing.B) {
			s := decodetest.Table(table)
			d, _ := New(decode.Options{Schema: s})
			rows, record := batch.NewBuilder(s.Columns, 1), &decode.Record{Value: value}
			for b.Loop() {
				if _, err := decode.Decode(d, record, rows); err != nil {
					b.Fatal(err)
				}
				rows.Reset()
			}
		})
	}
}
