package rowset

// Tests of the files in which DuckDB skips no nulls. test/interop/postgres has DuckDB read them.

import (
	"fmt"
	"math"
	"reflect"
	"slices"
	"testing"

	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// nullCases returns four rows, with a column for each way in which a chunk can have nulls.
func nullCases() (*schema.Schema, *Rows) {
	null, one, two, text := schema.Value{Null: true}, schema.Value{Int: 1}, schema.Value{Int: 2}, schema.Value{Bytes: []byte("a")}
	zero, negativeZero := schema.Value{}, schema.Value{Float: math.Copysign(0, -1)}
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}}
	var values [][]schema.Value
	add := func(name string, kind schema.Kind, rows ...schema.Value) {
		id := schema.ColumnID(len(s.Columns) + 1)
		s.Columns = append(s.Columns, schema.Column{ID: id, Name: name, Type: schema.Type{Kind: kind}, Nullable: id > 1})
		values = append(values, rows)
	}
	add("id", schema.Int64, zero, one, two, schema.Value{Int: 3})
	add("no_text", schema.String, null, null, null, null)
	add("one_text", schema.String, text, null, text, null)
	add("no_number", schema.Int32, null, null, null, null)
	add("one_number", schema.Int64, one, null, one, null)
	add("two_numbers", schema.Int64, one, null, two, null)
	add("no_nulls", schema.Int64, one, one, one, one)
	add("zero_floats", schema.Float32, zero, negativeZero, null, null)
	add("zero_doubles", schema.Float64, zero, negativeZero, null, null)

	b := batch.NewBuilder(s.Columns, 4)
	for i, column := range values {
		for _, v := range column {
			b.Columns[i].AppendValue(v)
		}
	}
	batches := []*batch.Batch{new(b.View())}
	return s, &Rows{Batches: batches, Refs: sortRefs(s, batches), Births: [][]int64{{1}}}
}

var misleadingColumns = []string{"no_text", "no_number", "one_number", "zero_floats", "zero_doubles"}

// withoutStatistics returns the leaves whose chunks have no field for statistics.
func withoutStatistics(file []byte) (names []string) {
	start, end := footerIn(file)
	t := encodedThrift(file[start:end])
	_, group := t.list(t.field(0, footerRowGroupsField))
	_, chunk := t.list(t.field(group, groupColumnsField))
	var footer format.FileMetaData
	must(0, unmarshal(t, &footer))
	for _, c := range footer.RowGroups[0].Columns {
		meta := t.field(chunk, chunkMetadataField)
		if t.field(meta, metadataStatisticsField) == t.skip(meta, thriftStruct) {
			names = append(names, c.MetaData.PathInSchema[0])
		}
		chunk = t.skip(chunk, thriftStruct)
	}
	return names
}

func TestExportedFilesLackMisleadingStatistics(t *testing.T) {
	s, rows := nullCases()
	for _, o := range []Options{{}, {Portable: true}} {
		fsys := vfs.NewMem()
		stream := must(newFileStream(fsys, "x", s, o))
		must(0, stream.Append(rows.Batches[0], nil))
		must(stream.Finish())
		if got := withoutStatistics(readFile(t, fsys, "x")); !slices.Equal(got, misleadingColumns) {
			t.Errorf("got no statistics for %v, want none for %v", got, misleadingColumns)
		}
		if got := stream.Stats()[4]; got.Nulls != 2 || len(got.Upper) == 0 {
			t.Errorf("got %+v for the manifest, want the nulls and the bounds", got)
		}
		must(0, VerifyFile(fsys, "x"))
		checkFile(t, fsys, s, rows)
		checkWithParquetGo(t, fsys, "x", s, rows)
	}
}

func TestServedFilesHaveAllColumnsAndNoMisleadingStatistics(t *testing.T) {
	s, rows := nullCases()
	fsys := vfs.NewMem()
	write(t, fsys, "r", s, rows, Options{})
	stored, set := readFile(t, fsys, "r.parquet"), open(t, fsys, "r")
	wider := *s
	wider.Columns = append(slices.Clone(s.Columns), schema.Column{ID: 20, Name: "added", Type: s.Columns[0].Type, Nullable: true})

	var e Encoder
	serve := func(s *schema.Schema) []byte {
		return slices.Concat(stored[:set.PagesEnd()], must(e.RowSet(set, s)).Tail)
	}
	if withoutStatistics(stored) != nil {
		t.Error("the stored file lacks statistics")
	}

	for _, c := range []struct {
		file  []byte
		added []string
	}{
		{serve(s), nil}, {serve(&wider), []string{"added"}}, {must(e.Rows(&wider, rows.Batches, rows.Refs)).Tail, []string{"added"}},
	} {
		if got, want := withoutStatistics(c.file), slices.Concat(misleadingColumns, c.added); !slices.Equal(got, want) {
			t.Errorf("got no statistics for %v, want none for %v", got, want)
		}
	}
}

// The footer must decode to the same fields, apart from the statistics.
func TestNullSafeFooterKeepsAllOtherFields(t *testing.T) {
	fsys, s := vfs.NewMem(), everyType()
	write(t, fsys, "r", s, modelRows(t, seeded(1), s, 60), Options{GroupRows: 3})
	stored := readFile(t, fsys, "r.parquet")
	want, removed := footerOf(stored), 0
	for _, g := range want.RowGroups {
		for i := range g.Columns {
			if meta := &g.Columns[i].MetaData; misleadsDuckDB(meta) {
				meta.Statistics = format.Statistics{}
				removed++
			}
		}
	}
	if got := footerOf(must(nullSafeTail(slices.Clone(stored)))); removed == 0 || !reflect.DeepEqual(got, want) {
		t.Errorf("the footer differs in more than the statistics of %d chunks", removed)
	}
}

// BenchmarkServeAddedColumns serves a full row group that lacks ten columns.
func BenchmarkServeAddedColumns(b *testing.B) {
	s, rows := valueRows(schema.Type{Kind: schema.Int64}, groupRows, func(row int) schema.Value { return schema.Value{Int: int64(row)} })
	fsys := vfs.NewMem()
	write(b, fsys, "r", s, rows, Options{})
	set, wider, e := open(b, fsys, "r"), *s, Encoder{}
	for i := range 10 {
		t := schema.Type{Kind: []schema.Kind{schema.Int64, schema.String}[i%2]}
		wider.Columns = append(wider.Columns, schema.Column{ID: schema.ColumnID(20 + i), Name: fmt.Sprint("c", i), Type: t, Nullable: true})
	}
	for b.Loop() {
		b.ReportMetric(float64(len(must(e.RowSet(set, &wider)).Tail)), "bytes")
	}
}
