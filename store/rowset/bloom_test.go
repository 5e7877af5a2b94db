package rowset

import (
	"bytes"
	"errors"
	"fmt"
	"math"
	"slices"
	"testing"

	"github.com/parquet-go/parquet-go"
	"github.com/parquet-go/parquet-go/bloom"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// valueRows returns a table whose second column has a Bloom filter, and a row for each value.
func valueRows(typ schema.Type, n int, value func(row int) schema.Value) (*schema.Schema, *Rows) {
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}, Columns: []schema.Column{
		{ID: 1, Name: "id", Type: int64Type}, {ID: 2, Name: "v", Type: typ, Nullable: true, Bloom: true}}}
	b, rows := batch.NewBuilder(s.Columns, n), &Rows{Births: [][]int64{{1}}}
	for row := range n {
		b.Columns[0].AppendValue(schema.Value{Int: int64(row)})
		b.Columns[1].AppendValue(value(row))
		rows.Refs = append(rows.Refs, Ref{Row: uint32(row)})
	}
	rows.Batches = []*batch.Batch{{Rows: n, Columns: []batch.Column{b.Columns[0].View(), b.Columns[1].View()}}}
	return s, rows
}

// search counts the rows that have one of the values, and reports whether the scan read no page.
func search(t testing.TB, r *RowSet, c schema.Column, values ...schema.Value) (rows int, skipped bool) {
	t.Helper()
	where, err := NewFilter([]Predicate{{Column: c.ID, Op: In, Values: values}}, []schema.Column{c})
	if err != nil {
		t.Fatal(err)
	}
	scan, err := r.Scan(ScanOptions{Where: where, Count: true})
	if err != nil {
		t.Fatal(err)
	}
	skipped = len(scan.todo) == 0
	for _, b := range collect(t, scan) {
		rows += b.Rows
	}
	return rows, skipped
}

// foreignFilter returns a column's filter in the first row group, as parquet-go reads it.
func foreignFilter(t *testing.T, file []byte, column int) parquet.BloomFilter {
	t.Helper()
	f, err := parquet.OpenFile(bytes.NewReader(file), int64(len(file)), parquet.SkipPageIndex(true))
	if err != nil {
		t.Fatal(err)
	}
	return f.RowGroups()[0].ColumnChunks()[column].BloomFilter()
}

func wantInFilter(t *testing.T, f parquet.BloomFilter, v any, want bool) {
	t.Helper()
	if got, err := f.Check(parquet.ValueOf(v)); got != want || err != nil {
		t.Errorf("value %v in the filter: got %t and %v, want %t", v, got, err, want)
	}
}

func readFile(t *testing.T, fsys vfs.FS, name string) []byte {
	t.Helper()
	data, err := vfs.ReadFile(fsys, name)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// A file has the even values. The odd ones are within its bounds, so only the filter excludes them.
func TestBloomFilterSkipsAbsentValues(t *testing.T) {
	for _, c := range everyType().Columns {
		value := func(n int) schema.Value {
			n -= 100
			if c.Type.Kind == schema.Float32 || c.Type.Kind == schema.Float64 {
				return schema.Value{Float: float64(n) / 4}
			} else if c.Type.Integral() || c.Type.Kind == schema.Decimal {
				return schema.Value{Int: int64(n)}
			}
			return schema.Value{Bytes: fmt.Appendf(nil, "%016d", n+100)}
		}
		if !c.Type.Bloomable() || c.Nullable {
			continue
		}
		for _, repeats := range []int{1, 10} { // without and with a dictionary
			s, rows := valueRows(c.Type, 100*repeats, func(row int) schema.Value { return value(row % 100 * 2) })
			fsys := vfs.NewMem()
			write(t, fsys, "1", s, rows, Options{})
			r, widened := open(t, fsys, "1"), s.Next()
			widened.Alter(1, schema.Column{Name: "v", Type: c.Type.Widest(), Nullable: true})
			for _, column := range []schema.Column{s.Columns[1], widened.Columns[1]} {
				skips := 0
				for n := range 200 {
					got, skipped := search(t, r, column, value(n))
					skips += int(oneIf(skipped))
					if got != repeats*(1-n%2) {
						t.Fatalf("%s as %s, value %d: got %d rows", c.Type, column.Type, n, got)
					}
				}
				if skips < 95 {
					t.Errorf("%s as %s: skipped the file for %d of 100 absent values", c.Type, column.Type, skips)
				}
			}
			r.Close()
		}
	}
}

func TestBloomFilterIsSizedByDistinctValues(t *testing.T) {
	for distinct, want := range map[int]int64{0: 32, 1: 32, 700: 1 << 10, 20_000: 32 << 10} {
		s, rows := valueRows(int64Type, 20_000, func(row int) schema.Value {
			return schema.Value{Null: distinct == 0, Int: int64(row % max(distinct, 1) * 2)}
		})
		fsys := vfs.NewMem()
		write(t, fsys, "1", s, rows, Options{})
		if got := foreignFilter(t, readFile(t, fsys, "1.parquet"), 1).Size(); got != want {
			t.Errorf("%d distinct values: got %d bytes, want %d", distinct, got, want)
		}
		r := open(t, fsys, "1")
		for n := int64(0); n < int64(distinct); n += 97 {
			if got, _ := search(t, r, s.Columns[1], schema.Value{Int: 2*n + 1}, schema.Value{Int: 2 * n}, schema.Value{Int: 7}); got == 0 {
				t.Fatalf("%d distinct values: got no row with %d", distinct, 2*n)
			}
		}
		if err := errors.Join(Verify(fsys, "1"), r.Close()); err != nil {
			t.Error(err)
		}
	}
}

func TestBloomFilterHasEqualValuesWithOtherBits(t *testing.T) {
	floats := []float64{math.Copysign(0, -1), math.Float64frombits(0xfff8_0000_dead_beef), 1}
	s, rows := valueRows(schema.Type{Kind: schema.Float64}, 3, func(row int) schema.Value { return schema.Value{Float: floats[row]} })
	fsys := vfs.NewMem()
	write(t, fsys, "1", s, rows, Options{})
	r := open(t, fsys, "1")
	defer r.Close()
	for _, f := range []float64{0, math.NaN()} {
		if got, _ := search(t, r, s.Columns[1], schema.Value{Float: f}); got != 1 {
			t.Errorf("got %d rows with %g, want 1", got, f)
		}
	}
	// The lengths in which Iceberg's Java library looks up a decimal.
	for precision, length := range map[uint8]int{19: 9, 21: 9, 22: 10, 26: 11, 27: 12, 31: 13, 32: 14, 35: 15, 36: 16, 38: 16} {
		v := schema.Value{Int: -5}
		s, rows = valueRows(schema.Type{Kind: schema.Decimal, Precision: precision}, 1, func(int) schema.Value { return v })
		write(t, fsys, "2", s, rows, Options{})
		filter, plain := foreignFilter(t, readFile(t, fsys, "2.parquet"), 1), v.Decimal128()
		wantInFilter(t, filter, plain[:], true)
		wantInFilter(t, filter, plain[16-length:], true)
	}
}

// Trino 476 looks up a constant in the type of the table, also in a file from before a widening.
func TestBloomFilterHasValuesInTheWidenedType(t *testing.T) {
	for _, kind := range []schema.Kind{schema.Int8, schema.Int16, schema.Int32, schema.Float32} {
		for _, repeats := range []int{1, 10} { // without and with a dictionary
			s, rows := valueRows(schema.Type{Kind: kind}, 200*repeats, func(row int) schema.Value {
				if kind == schema.Float32 {
					return schema.Value{Float: float64(row%200-100) / 4}
				}
				return schema.Value{Int: int64(row%200 - 100)}
			})
			fsys := vfs.NewMem()
			write(t, fsys, "1", s, rows, Options{})
			r := open(t, fsys, "1")
			filter, err := r.parquet.readBloom(&r.parquet.groups[0].chunks[1])
			if err = errors.Join(err, r.Close()); err != nil {
				t.Fatal(err)
			}
			for n := int64(-100); n < 100; n++ {
				wide := uint64(n)
				if kind == schema.Float32 {
					wide = math.Float64bits(float64(n) / 4)
				}
				if !filter.Check(bloom.XXH64{}.Sum64Uint64(wide)) {
					t.Fatalf("%s, %d repeats: value %d is not in the filter in its 8 bytes", s.Columns[1].Type, repeats, n)
				}
			}
		}
	}
}

func TestDamagedBloomFilterHidesNoRow(t *testing.T) {
	s, rows := valueRows(int64Type, 100, func(row int) schema.Value { return schema.Value{Int: int64(row)} })
	fsys := vfs.NewMem()
	write(t, fsys, "1", s, rows, Options{})
	data, r := readFile(t, fsys, "1.parquet"), open(t, fsys, "1")
	r.Close()
	clear(data[r.PagesEnd()-r.parquet.groups[0].chunks[1].bloomBytes() : r.PagesEnd()])
	put(t, fsys, "1.parquet", data)
	r = open(t, fsys, "1")
	defer r.Close()
	var reported error
	r.parquet.spare.Store(new(OtherCopy(func(_ []byte, _ int64, cause error) error { reported = cause; return errors.New("no replica") })))
	if got, _ := search(t, r, s.Columns[1], schema.Value{Int: 7}); got != 1 {
		t.Errorf("got %d rows, want 1", got)
	}
	// An export has no checksum of its filter, so VerifyFile must find the missing values.
	for _, err := range []error{reported, r.ReadPages(make([]byte, 1), r.PagesEnd()-1), Verify(fsys, "1"), VerifyFile(fsys, "1.parquet")} {
		if !errors.Is(err, ErrCorrupt) {
			t.Errorf("got %v, want damage", err)
		}
	}
}

func TestBloomFilterReachesOtherReaders(t *testing.T) {
	s, rows := valueRows(schema.Type{Kind: schema.Decimal, Precision: 9}, 5000, func(row int) schema.Value {
		return schema.Value{Int: int64(-2 * row)}
	})
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	fsys := vfs.NewMem()
	write(t, fsys, "1", s, rows, Options{GroupRows: 4000})
	r, next := open(t, fsys, "1"), s.Next()
	defer r.Close()
	next.Columns[1].Name = "renamed"
	next.Columns = append(next.Columns,
		schema.Column{ID: 3, Name: "added", Type: int32Type, Default: &schema.Value{Int: 9}, Since: 2, Bloom: true})
	pages := make([]byte, r.PagesEnd())
	must(r.ReadPages(pages, 0))
	stored, err := new(Encoder).RowSet(r, next)
	must(err)
	inMemory, err := new(Encoder).Rows(next, rows.Batches, rows.Refs)
	must(err)
	for _, file := range [][]byte{slices.Concat(pages, stored.Tail), inMemory.Tail} {
		wantInFilter(t, foreignFilter(t, file, 1), int64(-6), true)
		wantInFilter(t, foreignFilter(t, file, 1), int64(-7), false)
		wantInFilter(t, foreignFilter(t, file, 2), int32(9), true)
		wantInFilter(t, foreignFilter(t, file, 2), int32(8), false)
	}

	export, err := newFileStream(fsys, "export", s, Options{Int32Decimals: true})
	must(err)
	must(export.Append(rows.Batches[0], nil))
	_, err = export.Finish()
	must(errors.Join(err, VerifyFile(fsys, "export")))
	wantInFilter(t, foreignFilter(t, readFile(t, fsys, "export"), 1), int32(-6), true)
	wantInFilter(t, foreignFilter(t, readFile(t, fsys, "export"), 1), int32(-7), false)
}

// A purge is a merge that leaves out rows. The same Writer has written them before.
func TestMergeLeavesNoBitsOfDroppedRows(t *testing.T) {
	value := func(row int) schema.Value { return schema.Value{Int: int64(row / 10)} }
	s, all := valueRows(int64Type, 1000, value)
	_, kept := valueRows(int64Type, 990, value)
	fsys := vfs.NewMem()
	want := write(t, fsys, "kept", s, kept, Options{})
	write(t, fsys, "all", s, all, Options{})
	r := open(t, fsys, "all")
	defer r.Close()
	w, err := NewWriter(s, Options{})
	for _, next := range []uint32{1000, 990} {
		var got *Written
		if err == nil {
			got, err = w.mergeOne(t.Context(), fsys, "merged", []Input{{r, func(row uint32) bool { return row >= next }}})
		}
		if err != nil || got.Close() != nil || (got.Parquet == want.Parquet) != (next == 990) {
			t.Fatalf("a merge of %d rows: got %v and %v; 990 written rows are %v", next, got, err, want)
		}
	}
}

// BenchmarkBloom finds the 10 rows of a user among 2 million, in files of 100,000 rows. A user's rows
// are 200,000 apart, so half of the files have one, or they are in one file.
func BenchmarkBloom(b *testing.B) {
	const files, n, users = 20, 100_000, 200_000
	for _, layout := range []struct {
		name string
		user func(id int) int
	}{
		{"spread", func(id int) int { return id * 7919 % users }},
		{"session", func(id int) int { return (id/n*n/10 + id%(n/10)) * 7919 % users }},
	} {
		for _, bloom := range []bool{false, true} {
			b.Run(fmt.Sprintf("%s/bloom=%t", layout.name, bloom), func(b *testing.B) {
				fsys, sets, size, writing := vfs.NewMem(), []*RowSet{}, int64(0), int64(0)
				for i := range files {
					s, rows := valueRows(int64Type, n, func(row int) schema.Value {
						return schema.Value{Int: int64(layout.user(i*n + row))}
					})
					s.Columns[1].Bloom = bloom
					started := cpuTime()
					size += write(b, fsys, fmt.Sprint(i), s, rows, Options{}).Parquet.Size
					writing, sets = writing+int64(cpuTime()-started), append(sets, open(b, fsys, fmt.Sprint(i)))
					defer sets[i].Close()
				}
				started := cpuTime()
				for user := int64(0); b.Loop(); user = (user + 104_729) % users {
					found := 0
					for _, r := range sets {
						rows, _ := search(b, r, r.Schema().Columns[1], schema.Value{Int: user})
						found += rows
					}
					if found != 10 {
						b.Fatalf("user %d: got %d rows, want 10", user, found)
					}
				}
				b.ReportMetric(float64(cpuTime()-started)/float64(b.N), "cpu-ns/op")
				b.ReportMetric(float64(writing)/(files*n), "write-ns/row")
				b.ReportMetric(float64(size)/(files*n), "bytes/row")
			})
		}
	}
}
