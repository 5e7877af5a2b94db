package decode_test

import (
	"slices"
	"testing"

	"nyala/ingest/decode"
	"nyala/ingest/decode/avro"
	"nyala/ingest/decode/csv"
	"nyala/ingest/decode/decodetest"
	"nyala/ingest/decode/json"
	"nyala/ingest/decode/protobuf"
	"nyala/store/batch"
)

// releasedSplitter has only the methods of release 0.3.0, with their signatures spelt out.
type releasedSplitter interface {
	decode.Format
	decode.FieldLister
	Split(value []byte, add func(element []byte, at int) decode.Reason) decode.Reason
	Element(element []byte) (batch.Op, decode.Reason)
}

// released hides the other methods of a format, as if it was written against that release.
func released[F releasedSplitter](newFormat func(decode.Options) (F, error)) func(decode.Options) (decode.Format, error) {
	return func(o decode.Options) (decode.Format, error) {
		f, err := newFormat(o)
		return struct{ releasedSplitter }{f}, err
	}
}

func TestSplittersOfTheLastReleaseReadBatches(t *testing.T) {
	for format, c := range map[string]struct {
		newFormat           func(decode.Options) (decode.Format, error)
		rows, schema, value string
	}{
		"json": {released(json.New), "in.data", "", `{"in":{"data":[{"id":1},{"id":2}]}}`},
		"csv":  {released(csv.New), ".", "", "1\n2\n"},
		"avro": {released(avro.New), ".", `{"type":"array","items":{"type":"record","name":"E","fields":[{"name":"id","type":"long"}]}}`,
			"\x04\x02\x04\x00"},
		"protobuf": {released(protobuf.New), "data", `syntax = "proto3"; message R { repeated E data = 1; } message E { int64 id = 1; }`,
			"\x0a\x02\x08\x01\x0a\x02\x08\x02"},
	} {
		o := decode.Options{Schema: decodetest.Table("id int64 key"), Format: format, Rows: c.rows}
		o.Given.Value = c.schema
		b, err := decode.NewBatches(o, c.newFormat)
		if err != nil {
			t.Fatalf("%s: %v", format, err)
		}
		for element, want := range []string{"id=1", "id=2"} {
			if got := decodetest.Outcome(b, decode.Record{Value: []byte(c.value), Element: element}); got != want || b.Len() != 2 {
				t.Errorf("%s, element %d of %d: got %s, want %s", format, element, b.Len(), got, want)
			}
		}
	}

	o := decode.Options{Schema: decodetest.Table("id int64 key"), Rows: "in.data", Rules: decode.FourthRules}
	if got := o.RowsPath(); !slices.Equal(got, []string{"in", "data"}) {
		t.Errorf("got the path %q", got)
	}
	o.Rows = "in[].data"
	if _, err := decode.NewBatches(o, released(json.New)); err == nil {
		t.Error("a format that splits one array was accepted for two")
	}
}
