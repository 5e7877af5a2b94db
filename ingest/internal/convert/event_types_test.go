package convert

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

// A record that does not fit the table is a dead letter only if it has the type that where selects.
func TestWhereSelectsAnEventType(t *testing.T) {
	union := "[" + avroRecord("Opened", "id", `"long"`) + "," + avroRecord("Closed", "other", `"long"`) + "]"
	array := `{"type":"array","items":` + union + "}"
	for _, c := range []struct{ schema, rows, kind, value, want string }{
		{union, "", "Opened", "\x00\x02", "id=1 kind=Opened"},
		{union, "", "Closed", "\x02\x02", "!missing_value"},
		{array, ".", "Opened", "\x04\x02\x02\x00\x04\x00", "id=2 kind=Opened"},
		{array, ".", "Closed", "\x04\x02\x02\x00\x04\x00", "!missing_value"},
	} {
		s := Settings{Options: decode.Options{Format: "avro", Rows: c.rows, Add: map[string]string{"kind": "type"}}}
		s.Given.Value, s.Transforms.Where = c.schema, "kind = '"+c.kind+"'"
		got := convertedRows(t, "id int64 key; kind string null", s, &kgo.Record{Value: []byte(c.value)})
		if !decodetest.Matches(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestGlueHeaderBeforeJSON(t *testing.T) {
	for _, rows := range []string{"", "."} {
		for body, want := range map[string]string{`{"id":1}`: "id=1", "{": "!bad_syntax"} {
			r := &kgo.Record{Value: []byte("\x03\x000123456789abcde " + body)}
			if got := convertedRows(t, "id int64 key", Settings{Options: decode.Options{Rows: rows}}, r); !decodetest.Matches(got, want) {
				t.Errorf("rows %q, %q: got %s", rows, body, got)
			}
		}
	}
}
