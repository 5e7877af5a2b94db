package convert

// Fields that are counted or tested, and have no column of their own.

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
)

func TestCountsTheRecordsWithAValue(t *testing.T) {
	avro := avroRecord("R", "id", `"long"`, "c", `["null","double"]`)
	for _, c := range []struct{ format, rows, value, want string }{
		{"json", "", `{"id":1,"c":20.5}`, "id=1 n=1"},
		{"json", "", `{"id":1,"c":0}`, "id=1 n=1"},
		{"json", "", `{"id":1,"c":{"a":"text"}}`, "id=1 n=1"},
		{"json", "", `{"id":1,"c":null}`, "id=1"},
		{"json", "", `{"id":1,"c":""}`, "id=1"},
		{"json", "", `{"id":1}`, "id=1"},
		{"json", "", `{"id":1,"other":1}`, "!unknown_field"},
		{"json", ".", `[{"id":1},{"id":2,"c":"x"}]`, "id=1; id=2 n=1"},
		{"csv", "", `1,warm`, "id=1 n=1"},
		{"csv", "", `1,`, "id=1"},
		{"avro", "", "\x02\x02\x00\x00\x00\x00\x00\x00\x34\x40", "id=1 n=1"},
		{"avro", "", "\x02\x00", "id=1"},
	} {
		s := Settings{Options: decode.Options{Format: c.format, Rows: c.rows, Fields: map[string]string{"n": "c"}, Counted: []string{"n"}}}
		s.RefuseUnknownFields = true
		if c.format == "avro" {
			s.Given.Value = avro
		}
		if got := convertedRows(t, "id int64 key; n int64 null", s, &kgo.Record{Value: []byte(c.value)}); !decodetest.Matches(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestWhereTestsAFieldWithoutAColumn(t *testing.T) {
	const skipped = "!no_row"
	for _, c := range []struct{ format, rows, where, value, want string }{
		{"json", "", "$.status = 'new'", `{"id":1,"status":"new"}`, "id=1"},
		{"json", "", "$.status = 'new'", `{"id":1,"status":"old"}`, skipped},
		{"json", "", "$.status = 'new'", `{"id":"bad","status":"old"}`, skipped},
		{"json", "", "$.status = 'new'", `{"id":"bad","status":"new"}`, "!bad_type"},
		{"json", "", "$.status = 'new'", `{"id":1,"status":`, "!bad_syntax"},
		{"json", "", "$.status is null", `{"id":1}`, "id=1"},
		{"json", "", "id > 0 and $.a.n > 9 and $['a']['x y'] = true", `{"id":1,"a":{"n":10,"x y":true}}`, "id=1"},
		{"json", "", "$.a.n > 9 and $.a is not null", `{"id":1,"a":{"n":10}}`, "id=1"},
		{"json", ".", "$.n > 9", `[{"id":1,"n":9},{"id":2,"n":10}]`, "id=2"},
		{"json", "data", "$.db = 'a'", `{"db":"a","data":[{"id":1},{"id":2}]}`, "id=1; id=2"},
		{"json", "data", "$.db = 'a'", `{"db":"b","data":[{"id":1}]}`, skipped},
		{"csv", "", "$.status = 'new' and $.n > 9", "id,status,n\n1,new,10", "id=1"},
		{"csv", "", "$.status = 'new' and $.n > 9", "id,status,n\n1,new,9", skipped},
		{"avro", "", "$.status = 'new'", "\x02\x06new", "id=1"},
		{"avro", "", "$.status = 'new'", "\x02\x06old", skipped},
	} {
		s := Settings{Options: decode.Options{Format: c.format, Rows: c.rows, CSV: decode.CSV{Header: true}, RefuseUnknownFields: true}}
		s.Transforms.Where = c.where
		if c.format == "avro" {
			s.Given.Value = avroRecord("R", "id", `"long"`, "status", `"string"`)
		}
		if got := convertedRows(t, "id int64 key", s, &kgo.Record{Value: []byte(c.value)}); !decodetest.Matches(got, c.want) {
			t.Errorf("%+v: got %s", c, got)
		}
	}
}

func TestWhereRejectsFieldsThatItCannotTest(t *testing.T) {
	for _, c := range []struct{ format, where, want string }{
		{"json", "status = 'new'", `no column "status"`},
		{"json", "$.status = 'new' and di > 0", `no column "di"`},
		{"json", "$ is not null", "the entire record"},
		{"json", "$ is not null and $.a = 1", "the entire record"},
		{"debezium-json", "$.source.table = 'a'", "only the fields that have a column"},
	} {
		s := Settings{Options: decode.Options{Format: c.format}}
		s.Transforms.Where = c.where
		if _, err := New(&s, decodetest.Table("id int64 key"), nil, nil); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%+v: got %v", c, err)
		}
	}
}
