package iceberg

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"reflect"
	"strings"
	"testing"

	"github.com/twmb/avro/ocf"

	"nyala/ingest/decode/decodetest"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func oneColumn(typ string) *schema.Schema {
	return &schema.Schema{Version: 1, Buckets: 1,
		Columns: []schema.Column{{ID: 1, Name: "c", Type: must(schema.ParseType(typ)), Nullable: true}}}
}

func TestBoundsSpanAllRowGroups(t *testing.T) {
	for _, c := range []struct{ written, now, values, want string }{
		{"int8", "int8", "3 null -2 1", "1 feffffff 03000000"},
		{"int32", "int64", "3 -2", "0 feffffffffffffff 0300000000000000"},
		{"float32", "float64", "1 -2", "0 00000000000000c0 000000000000f03f"},
		{"float64", "float64", "1 NaN 2", "0  "},
		{"decimal(9,2)", "decimal(9,2)", "1.28 -1.28", "0 80 0080"},
		{"decimal(20,0)", "decimal(38,0)", "18446744073709551615 -129", "0 ff7f 00ffffffffffffffff"},
		{"decimal(9,2)", "decimal(38,2)", "1.28 -1.28", "0 80 0080"},
		{"decimal(9,2)", "decimal(9,2)", "0 -1.29", "0 ff7f 00"},
		{"string", "string", "b é a", "0 61 c3a9"},
		{"string", "string", "null null", "2  "},
		{"bool", "bool", "true false", "0 00 01"},
		{"uuid", "uuid", "ffffffffffffffffffffffffffffffff", "0  "},
	} {
		s := oneColumn(c.written)
		rows := batch.NewBuilder(s.Columns, 4)
		for _, text := range strings.Fields(c.values) {
			v := schema.Null
			if text != "null" {
				v = must(schema.ParseValue(s.Columns[0].Type, text))
			}
			rows.Columns[0].AppendValue(v)
		}
		file := must(rowset.NewStreamTo(io.Discard, s, rowset.Options{GroupRows: 1}))
		must(0, file.Append(new(rows.View()), nil))
		must(file.Finish())
		b := BoundsOf(oneColumn(c.now), file.Stats())[0]
		if got := fmt.Sprintf("%d %x %x", b.Nulls, b.Lower, b.Upper); got != c.want {
			t.Errorf("%s of %s as %s: got %q, want %q", c.values, c.written, c.now, got, c.want)
		}
	}
}

func TestManifestsAreAlwaysTheSameBytes(t *testing.T) {
	s := SchemaOf(oneColumn("int32"))
	files := []File{{Path: "x", Rows: 2, Of: "a", Snapshot: 70, Sequence: 7}, {Path: "y", Rows: 3, Of: "b"}}
	m := must(Manifest("m", s, files))
	for range 10 {
		if !bytes.Equal(must(Manifest("m", s, files)).Body, m.Body) {
			t.Fatal("equal files produced a different manifest")
		}
	}
	r := must(ocf.NewReader(bytes.NewReader(m.Body)))
	if h := r.Metadata(); string(h["content"]) != "deletes" || string(h["format-version"]) != "2" ||
		!bytes.Contains(h["avro.schema"], []byte("field-id")) {
		t.Errorf("header: %s", h)
	}
	var e entry
	must(0, r.Decode(&e))
	if e.Status != statusExisting || *e.Sequence != 7 || *e.File.Of != "a" || string((*e.File.Upper)[0].Value) != "a" {
		t.Errorf("first entry: %+v", e)
	}

	r = must(ocf.NewReader(bytes.NewReader(must(ManifestList(Snapshot{ID: 90, Sequence: 9}, must(Manifest("empty", s, nil)), m)))))
	var got listEntry
	must(0, r.Decode(&got))
	want := listEntry{Path: "m", Size: int64(len(m.Body)), Content: contentDeletes, Sequence: 9, SequenceMin: 7, Snapshot: 90,
		AddedFiles: 1, AddedRows: 3, ExistingFiles: 1, ExistingRows: 2, Partitions: got.Partitions}
	if got != want {
		t.Errorf("list: got %+v, want %+v", got, want)
	}
	if _, err := Manifest("m", s, append(files, File{Path: "a"})); err == nil {
		t.Error("a manifest took data files and delete files")
	}
}

// An export reads its last metadata file, and writes the schemas in it again.
func TestNestedSchemasSurviveAMetadataFile(t *testing.T) {
	s := SchemaOf(decodetest.Table("id int64 key; v map<string,list<struct>>{a:decimal(20,2)|b:list<uuid>} null"))
	text := must(Table{Schemas: []Schema{s}, Snapshots: []Snapshot{{ID: 1}}}.Metadata())
	for _, want := range []string{`"last-column-id":8,`,
		`"type":{"type":"map","key-id":3,"key":"string","value-id":4,"value-required":false,"value":{"type":"list","element-id":5,`,
		`{"id":7,"name":"b","required":false,"type":{"type":"list","element-id":8,"element-required":false,"element":"uuid"}}`} {
		if !strings.Contains(string(text), want) {
			t.Errorf("got %s, want it to contain %s", text, want)
		}
	}
	var read Table
	must(0, json.Unmarshal(text, &read))
	if again := must(read.Metadata()); !reflect.DeepEqual(read.Schemas, []Schema{s}) || !bytes.Equal(again, text) {
		t.Errorf("got %s, want %s", again, text)
	}
}

func BenchmarkManifestOf1000Files(b *testing.B) {
	files := make([]File, 1000)
	for i := range files {
		files[i] = File{Path: fmt.Sprintf("s3://lake/events/data/%d.parquet", i), Size: 1 << 26, Rows: 1 << 20}
		for id := range schema.ColumnID(12) {
			files[i].Columns = append(files[i].Columns, Bounds{ID: id + 1, Lower: make([]byte, 8), Upper: make([]byte, 8)})
		}
	}
	for b.Loop() {
		must(Manifest("m", SchemaOf(oneColumn("int64")), files))
	}
}
