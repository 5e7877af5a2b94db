package arrowio

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"reflect"
	"strings"
	"testing"

	"github.com/apache/arrow-go/v18/arrow/array"
	"github.com/apache/arrow-go/v18/arrow/ipc"

	"nyala/ingest/decode"
	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/test/nested"
)

func rowsOf(t *testing.T, s *schema.Schema, texts ...string) *batch.Batch {
	var row decode.Row
	rows := batch.NewBuilder(s.Columns, 1)
	if err := row.Init(decode.Options{Schema: s}); err != nil {
		t.Fatal(err)
	}
	row.Columns = rows.Columns
	for _, text := range texts {
		if text == "null" {
			rows.Columns[0].AppendNull()
		} else if reason := row.Text(0, []byte(text)); reason != "" {
			t.Fatalf("%s: %s", text, reason)
		}
	}
	return new(rows.View())
}

func written(t *testing.T, columns []schema.Column, b *batch.Batch) *ipc.Reader {
	var out bytes.Buffer
	w := NewWriter(columns, &out)
	if err := w.Write(b); err != nil || w.Close() != nil {
		t.Fatal(err)
	}
	r, err := ipc.NewReader(&out)
	if err != nil || !r.Next() {
		t.Fatal(err, r.Err())
	}
	return r
}

func TestNestedColumnsHaveArrowsTypes(t *testing.T) {
	s := decodetest.Table("v list<struct>{n:int8|m:map<string,list<decimal(4,1)>>|s:struct{b:bool}} null")
	r := written(t, s.Columns, rowsOf(t, s, `[{"n":1,"m":{"b":[1.5,null],"a":null},"s":{"b":true}},null,{"m":{}}]`, "null", "[]"))
	var got, want any
	text, _ := json.Marshal(r.RecordBatch().Column(0))
	json.Unmarshal(text, &got)
	json.Unmarshal([]byte(`[[{"n":1,"m":[{"key":"a","value":null},{"key":"b","value":["1.5",null]}],"s":{"b":true}},null,
		{"n":null,"m":[],"s":null}],null,[]]`), &want)
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got %s", text)
	}
}

func TestRandomNestedColumnsAreValidArrow(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 1))
	for range 200 {
		columns, _ := schema.Numbered([]schema.Column{nested.Column(r, 4)}, 0)
		rows := batch.NewBuilder(columns, 1)
		for range 10 {
			rows.Columns[0].AppendValue(nested.Value(r, &columns[0]))
		}
		if err := array.ValidateRecordFull(written(t, columns, new(rows.View())).RecordBatch()); err != nil {
			t.Fatalf("%s: %v", columns[0].FullTypeText(), err)
		}
	}
}

func TestAWidenedFieldIsNotTruncated(t *testing.T) {
	rows := rowsOf(t, decodetest.Table("v list<int32>"), "[300]")
	err := NewWriter(decodetest.Table("v list<int8>").Columns, &bytes.Buffer{}).Write(rows)
	if err == nil || !strings.Contains(err.Error(), "widened during the read") {
		t.Errorf("got %v", err)
	}
}

func TestNullFieldsDoNotMakeARecordBatchUnbounded(t *testing.T) {
	s := decodetest.Table("v list<struct>{" + strings.Repeat("x", 100) + ":bool}")
	empty := "[{}" + strings.Repeat(",{}", 99_999) + "]"
	r := written(t, s.Columns, rowsOf(t, s, empty, empty, empty))
	if first := r.RecordBatch().NumRows(); first != 2 || !r.Next() || r.RecordBatch().NumRows() != 1 {
		t.Errorf("got %d rows in the first record batch, want 2 and then 1", first)
	}
}
