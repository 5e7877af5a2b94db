package parquetout

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"nyala/connector/export/place"
	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
	"nyala/test/nested"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

// row has a value for each column.
type row []schema.Value

// numbered returns nullable columns of some types, with the ids from 1.
func numbered(types ...string) []schema.Column {
	var columns []schema.Column
	for i, name := range types {
		columns = append(columns, schema.Column{Name: fmt.Sprint("c", i), Type: must(schema.ParseType(name)), Nullable: true})
	}
	columns, _ = schema.Numbered(columns, 0)
	return columns
}

// everyType returns a column of each flat type, and some random nested ones.
func everyType(r *rand.Rand) []schema.Column {
	columns := numbered("bool", "int8", "int16", "int32", "int64", "float32", "float64", "decimal(2,1)", "decimal(9,2)", "decimal(12,0)",
		"decimal(18,4)", "decimal(19,4)", "decimal(38,10)", "string", "binary", "uuid", "date", "timestamp", "json")
	for i := range 4 {
		c := nested.Column(r, 3)
		c.Name, c.Nullable = fmt.Sprint("nested", i), true
		columns = append(columns, c)
	}
	columns, _ = schema.Numbered(columns, 0)
	return columns
}

// randomRows returns n rows, of which at most distinct differ.
func randomRows(r *rand.Rand, columns []schema.Column, n, distinct int) (rows []row) {
	for len(rows) < n {
		if len(rows) >= distinct {
			rows = append(rows, rows[r.IntN(distinct)])
			continue
		}
		var values row
		for i := range columns {
			values = append(values, nested.Canonical(&columns[i], nested.Value(r, &columns[i])))
		}
		rows = append(rows, values)
	}
	return rows
}

func fill(b *batch.Builder, rows []row) *batch.Batch {
	b.Reset()
	for _, values := range rows {
		for i, v := range values {
			b.Columns[i].AppendValue(v)
		}
	}
	return new(b.View())
}

func write(columns []schema.Column, o Options, rows ...row) []byte {
	var file bytes.Buffer
	w := must(NewWriter(&file, columns, o))
	must(0, w.Append(fill(batch.NewBuilder(columns, 0), rows), nil))
	must(w.Finish())
	return file.Bytes()
}

func read(t testing.TB, file []byte, columns []schema.Column) (rows []row, _ error) {
	p := must(place.Open("/lake", place.Options{FS: vfs.NewMem()}))
	must(0, p.Put(t.Context(), "rows.parquet", file))
	in, err := Read(t.Context(), p, "rows.parquet", columns)
	if err != nil {
		return nil, err
	}
	defer in.Close()

	for {
		b, err := in.Next()
		if err == io.EOF {
			return rows, nil
		} else if err != nil {
			return nil, err
		}
		for at := range b.Rows {
			var values row
			for i, c := range b.Columns {
				if c.ID != columns[i].ID || c.Type != columns[i].Type {
					t.Fatalf("got column %d of type %s, want %d of type %s", c.ID, c.Type, columns[i].ID, columns[i].Type)
				}
				values = append(values, c.Value(at))
			}
			rows = append(rows, values)
		}
	}
}

func checkRows(t *testing.T, file []byte, columns []schema.Column, want ...row) {
	t.Helper()
	got, err := read(t, file, columns)
	if err != nil || len(got) != len(want) {
		t.Fatalf("got %d rows, want %d: %v", len(got), len(want), err)
	}
	for at := range want {
		for i, a := range got[at] {
			b := want[at][i]
			sameNumber := a.Int == b.Int && a.High == b.High && math.Float64bits(a.Float) == math.Float64bits(b.Float)
			if a.Null != b.Null || !sameNumber || !bytes.Equal(a.Bytes, b.Bytes) {
				t.Fatalf("row %d: column of type %s: got %v, want %v", at, columns[i].FullTypeText(), a, b)
			}
		}
	}
}

// variants have each option both set and unset.
var variants = []Options{
	{},
	{TextUUID: true, Int96: true, Snappy: true, GroupBytes: 64 << 10},
	{TextUUID: true, Decimals: IcebergDecimals, GroupRows: 500},
	{JSONType: true, Decimals: Int64Decimals, Int96: true},
}

func TestRowsAreReadBackWithAnyOptions(t *testing.T) {
	for seed := range uint64(2 * len(variants)) {
		r, o := rand.New(rand.NewPCG(seed, 1)), variants[seed/2]
		columns := everyType(r)
		rows := randomRows(r, columns, largeRows+300, []int{20, math.MaxInt}[seed%2]) // with and without dictionaries

		// One builder serves all batches: a small one, a large one, and two with a selection.
		var file bytes.Buffer
		w, b := must(NewWriter(&file, columns, o)), batch.NewBuilder(columns, 0)
		must(0, w.Append(fill(b, rows[:100]), nil))
		must(0, w.Append(fill(b, rows[100:]), nil))
		must(0, w.Append(fill(b, rows[:10]), []uint32{7, 2}))
		must(0, w.Append(fill(b, rows[10:20]), []uint32{}))
		rows = append(rows, rows[7], rows[2])
		if w.Rows() != int64(len(rows)) {
			t.Errorf("seed %d: got %d rows, want %d", seed, w.Rows(), len(rows))
		}

		info := must(w.Finish())
		if info.Size != int64(file.Len()) || info.SHA256 != sha256.Sum256(file.Bytes()) {
			t.Errorf("seed %d: got %+v for a file of %d bytes", seed, info, file.Len())
		}
		checkRows(t, file.Bytes(), columns, rows...)
	}
}

func TestFileWithoutRowsIsValid(t *testing.T) {
	columns := everyType(rand.New(rand.NewPCG(1, 1)))
	for _, o := range variants {
		checkRows(t, write(columns, o), columns)
	}
}

// Earlier releases exported with the encodings of the tablets, which a plain rowset.Stream still has.
func TestExportsOfEarlierReleasesAreRead(t *testing.T) {
	r := rand.New(rand.NewPCG(2, 1))
	columns := append(everyType(r), schema.Column{ID: 1000, Name: "id", Type: schema.Type{Kind: schema.Int64}})
	s := &schema.Schema{Version: 1, Buckets: 1, Columns: columns, Key: []int{len(columns) - 1}}
	rows := randomRows(r, columns, 50, 50)

	var file bytes.Buffer
	out := must(rowset.NewStreamTo(&file, TextSchema(s), rowset.Options{Int32Decimals: true}))
	must(0, out.Append(TextBatch(s, fill(batch.NewBuilder(columns, 0), rows)), nil))
	must(out.Finish())
	checkRows(t, file.Bytes(), columns, rows...)
}

func TestColumnsAreReadAsTheTableHasThemNow(t *testing.T) {
	s := &schema.Schema{Version: 1, Columns: numbered("int32", "decimal(5,2)", "float32", "string")}
	next := s.Next()
	for i := range 3 {
		next.Evolve(i, next.Columns[i].Type.Widest())
	}
	initial := schema.Value{Bytes: []byte("0123456789abcdef")}
	now := append(slices.Clone(next.Columns[:3]),
		schema.Column{ID: 5, Name: "c3", Type: schema.Type{Kind: schema.UUID}, Default: &initial, Since: 2},
		schema.Column{ID: 6, Name: "added", Type: schema.Type{Kind: schema.JSON}, Nullable: true, Since: 2})

	for _, o := range variants {
		file := write(s.Columns, o, row{{Int: -1}, {Int: -99999}, {Float: 0.5}, {Bytes: []byte("dropped")}})
		checkRows(t, file, now, row{{Int: -1}, {Int: -99999}, {Float: 0.5}, initial, schema.Null})
	}
}

func TestInt96KeepsEveryTimestamp(t *testing.T) {
	var rows []row
	for _, micros := range []int64{math.MinInt64, -86_400_000_001, -86_400_000_000, -1, 0, 1, 86_400_000_000, math.MaxInt64} {
		rows = append(rows, row{{Int: micros}})
	}
	columns := numbered("timestamp")
	checkRows(t, write(columns, Options{Int96: true}, rows...), columns, rows...)
}

func TestMissingAndDamagedFilesAreToldApart(t *testing.T) {
	columns := numbered("uuid")
	p := must(place.Open("/lake", place.Options{FS: vfs.NewMem()}))
	if _, err := Read(t.Context(), p, "missing.parquet", columns); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing file: got %v", err)
	}

	file := write(columns, Options{Snappy: true}, row{{Bytes: []byte("0123456789abcdef")}})
	for name, damaged := range map[string][]byte{
		"truncated":      file[:len(file)/2],
		"a changed page": bytes.Replace(file, []byte("456789"), []byte("456780"), 1),
		"not a uuid":     write(numbered("string"), Options{}, row{{Bytes: []byte("text")}}),
	} {
		if _, err := read(t, damaged, columns); !errors.Is(err, rowset.ErrCorrupt) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}

func TestRowsThatDoNotFitAreRejected(t *testing.T) {
	w := must(NewWriter(io.Discard, numbered("int32"), Options{}))
	wider := fill(batch.NewBuilder(numbered("int64"), 0), []row{{{Int: 1 << 40}}})
	if err := w.Append(wider, nil); err == nil || !strings.Contains(err.Error(), "got type int64, want int32") {
		t.Errorf("a widened column: got %v", err)
	}

	one := fill(batch.NewBuilder(numbered("int32"), 0), []row{{{Int: 1}}})
	if err := w.Append(one, []uint32{1}); err == nil {
		t.Error("a row after the end of the batch was accepted")
	}
}

func TestNestedRowsAreReadBackFromOneRowGroup(t *testing.T) {
	for seed := range uint64(4) {
		r := rand.New(rand.NewPCG(seed, 2))
		columns := everyType(r)
		rows := randomRows(r, columns, 500, []int{20, math.MaxInt}[seed%2])
		o := Options{GroupRows: 90, Int96: seed > 1, Spill: must(vfs.NewMem().Create("spill"))}
		checkRows(t, write(columns, o, rows...), columns, rows...)
	}
}
