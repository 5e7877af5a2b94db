package convert

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/ingest/transform"
	"nyala/store/batch"
	"nyala/store/schema"
)

// recordCases maps values, or "-" and a tombstone's key, to their outcomes.
type recordCases struct {
	options decode.Options
	where   string
	records map[string]string
}

func (c recordCases) check(t *testing.T, s *schema.Schema) {
	t.Helper()
	d, err := New(&Settings{Options: c.options, Transforms: transform.Options{Where: c.where}}, s, nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	for text, want := range c.records {
		r, rows := &kgo.Record{Value: []byte(text), Timestamp: time.UnixMilli(77)}, batch.NewBuilder(s.Columns, 1)
		if key, ok := strings.CutPrefix(text, "-"); ok {
			r.Key, r.Value = []byte(key), nil
		}
		op, err := d.decode(r, rows)
		got := decodetest.Text(s, rows, op, err)
		for i, column := range rows.View().Columns {
			if column.IsKept(0) {
				got += " keeps " + s.Columns[i].Name
			}
		}
		if !decodetest.Matches(got, want) {
			t.Errorf("%s %q: got %s, want %s", c.options.Format, text, got, want)
		}
	}
}

func TestVersionsOfRecords(t *testing.T) {
	s := decodetest.Table("id int64 key; v int64; text string null")
	s.Columns[1].IsVersion = true
	event := func(op, before, after string) string {
		return `{"op":"` + op + `","source":{"lsn":90},"before":` + before + `,"after":` + after + `}`
	}
	const avro = `{"type":"record","name":"R","fields":[{"name":"id","type":"long"},{"name":"v","type":"long"},
		{"name":"__deleted","type":"boolean"}]}`
	const proto = `syntax = "proto3"; message R { int64 id = 1; int64 v = 2; bool __deleted = 3; }`
	for _, c := range []recordCases{
		{decode.Options{Changes: true}, "text is null", map[string]string{
			`{"id":1,"v":0}`:                   "id=1 v=0",
			`{"id":1,"v":null}`:                "!missing_value version_column",
			`{"id":1,"v":1,"__deleted":true}`:  "delete id=1 v=1",
			`{"id":1,"v":0,"__deleted":true}`:  "delete id=1",
			`{"id":1,"v":5,"text":"filtered"}`: "delete id=1 v=5",
			`-1`:                               "delete id=1",
		}},
		{decode.Options{}, "id = 2", map[string]string{`{"id":1}`: "no row"}},
		{decode.Options{Changes: true, Add: map[string]string{"v": "timestamp"}}, "", map[string]string{`-1`: "delete id=1 v=77"}},
		{decode.Options{Changes: true, Format: "avro", Given: decode.Given{Value: avro}}, "", map[string]string{
			"\x02\x0a\x01": "delete id=1 v=5"}},
		{decode.Options{Changes: true, Format: "protobuf", Given: decode.Given{Value: proto}}, "", map[string]string{
			"\x08\x01\x10\x05\x18\x01": "delete id=1 v=5", "\x08\x01\x18\x01": "delete id=1"}},
		{decode.Options{Format: "debezium-json", Fields: map[string]string{"v": "source.lsn"}}, "", map[string]string{
			event("c", "null", `{"id":1}`):                  "id=1 v=90",
			event("d", `{"id":1}`, "null"):                  "delete id=1 v=90",
			`{"id":1,"__deleted":"true","__source_lsn":90}`: "delete id=1 v=90",
			`-{"id":1}`: "delete id=1",
		}},
		{decode.Options{Format: "debezium-json"}, "", map[string]string{
			event("u", `{"id":1,"v":4}`, `{"id":1,"v":5}`): "id=1 v=5",
			event("u", `{"id":1,"v":4}`, `{"id":1}`):       "!missing_value version_column",
			event("d", `{"id":1,"v":5}`, "null"):           "delete id=1 v=5",
			event("d", `{"id":1,"v":1}`, "null"):           "delete id=1",
		}},
	} {
		c.check(t, s)
	}
}

func TestMergeDistinguishesAbsentFromNull(t *testing.T) {
	s := decodetest.Table("id int64 key; email string null; n int32")
	recordCases{decode.Options{Op: batch.Merge}, "", map[string]string{`{"id":1}`: "!missing_value nullable or has a default"}}.check(t, s)
	s.Columns[2].Default = &schema.Value{Int: 7}
	const avro = `{"type":"record","name":"R","fields":[{"name":"id","type":"long"},{"name":"email","type":["null","string"]}]}`
	for _, c := range []recordCases{
		{decode.Options{}, "", map[string]string{
			`{"id":1}`:                       "id=1 n=7 keeps email keeps n",
			`{"id":1,"email":null,"n":null}`: "id=1 n=7",
			`{"n":2}`:                        "!missing_value column id",
			`-1`:                             "!no_value",
		}},
		{decode.Options{Fields: map[string]string{"email": "user.email"}}, "n = 2", map[string]string{
			`{"id":1,"n":2,"user":{}}`:   "id=1 n=2 keeps email",
			`{"id":1,"n":2,"user":null}`: "id=1 n=2",
			`{"id":1}`:                   "!missing_value fields that every record has",
		}},
		{decode.Options{Format: "avro", Given: decode.Given{Value: avro}}, "", map[string]string{"\x02\x00": "id=1 n=7 keeps n"}},
		{decode.Options{Format: "csv", CSV: decode.CSV{Header: true}}, "", map[string]string{"id,email\n1,": "id=1 n=7 keeps n"}},
	} {
		c.options.Op = batch.Merge
		c.check(t, s)
	}
}
