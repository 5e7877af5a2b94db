package rowset

import (
	"fmt"
	"io"
	"testing"

	"nyala/store/schema"
	"nyala/store/vfs"
)

// priceRows returns a column of numbers with this many distinct values. One of each filled rows has a value.
func priceRows(typ schema.Type, n, distinct, filled int) (*schema.Schema, *Rows) {
	rng := seeded(1)
	s, rows := valueRows(typ, n, func(row int) schema.Value {
		if row%filled != 0 {
			return schema.Null
		}
		price := rng.IntN(distinct)
		if typ.Integral() {
			return schema.Value{Int: int64(price)}
		}
		return schema.Value{Float: float64(price) / 4}
	})
	s.Columns[1].Bloom = false
	return s, rows
}

func TestLargeDictionariesAreKeptOnlyIfTheyPay(t *testing.T) {
	float64Type := schema.Type{Kind: schema.Float64}
	for name, c := range map[string]struct {
		typ                    schema.Type
		rows, distinct, filled int
		want                   bool
	}{
		"prices":         {float64Type, 170_000, 40_000, 1, true},
		"of 4 bytes":     {schema.Type{Kind: schema.Float32}, 100_000, 20_000, 1, true},
		"integers":       {int64Type, 170_000, 40_000, 1, false},
		"too few rows":   {float64Type, 100_000, 40_000, 1, false},
		"too few values": {float64Type, 170_000, 40_000, 8, false},
		"all distinct":   {float64Type, 40_000, 1 << 30, 1, false},
	} {
		s, rows := priceRows(c.typ, c.rows, c.distinct, c.filled)
		fsys := vfs.NewMem()
		plain := write(t, fsys, "flushed", s, rows, Options{Format: LargePages})
		flushed := open(t, fsys, "flushed")
		merged := must(must(NewWriter(s, Options{Format: LargeDictionaries})).mergeOne(t.Context(), fsys, "1", []Input{{RowSet: flushed}}))

		had, got := flushed.parquet.groups[0].chunks[1].dictionaryPages(), open(t, fsys, "1").parquet.groups[0].chunks[1].dictionaryPages()
		if had != 0 || (got == 1) != c.want || (merged.Parquet == plain.Parquet) == c.want {
			t.Errorf("%s: got %d dictionaries and had %d; want one: %t, and otherwise the same file", name, got, had, c.want)
		}
		if err := Verify(fsys, "1"); err != nil || !must(SameRows(fsys, "1", "flushed")) {
			t.Errorf("%s: got %v, or other rows", name, err)
		}
		if c.want && write(t, fsys, "2", s, rows, Options{Format: LargeDictionaries}).Parquet != merged.Parquet {
			t.Errorf("%s: the same rows from memory give another file", name)
		}
	}
}

// BenchmarkPrices merges, scans and gets a row group with 40,000 distinct floats.
func BenchmarkPrices(b *testing.B) {
	const n = 500_000
	s, rows := priceRows(schema.Type{Kind: schema.Float64}, n, 40_000, 1)
	cheap := must(NewFilter([]Predicate{{Column: 2, Op: Less, Values: []schema.Value{{Float: 500}}}}, s.Columns))
	for _, format := range []Format{LargePages, LargeDictionaries} {
		fsys, w := vfs.NewMem(), must(NewWriter(s, Options{Format: format}))
		write(b, fsys, "flushed", s, rows, Options{Format: LargePages})
		inputs := []Input{{RowSet: open(b, fsys, "flushed")}}
		size := must(w.mergeOne(b.Context(), fsys, "1", inputs)).Parquet.Size
		b.Run(fmt.Sprint("merge/", format), func(b *testing.B) {
			started := cpuTime()
			for b.Loop() {
				must(w.mergeOne(b.Context(), spillingSink{vfs.NewMem()}, "1", inputs))
			}
			per(b, started, n)
			b.ReportMetric(float64(size)/n, "B/row")
		})

		scan := func(name string, rows int, o ScanOptions) {
			b.Run(fmt.Sprint(name, "/", format), func(b *testing.B) {
				r, started := open(b, fsys, "1"), cpuTime()
				for b.Loop() {
					scan, err := r.Scan(o)
					for err == nil {
						_, err = scan.Next()
					}
					if err != io.EOF {
						b.Fatal(err)
					}
					scan.Close()
				}
				per(b, started, rows)
			})
		}
		scan("scan", n, ScanOptions{Columns: s.Columns[1:], Borrow: &Borrow{}})
		scan("filter", n, ScanOptions{Where: cheap, Count: true})
		scan("uncached get", 1, ScanOptions{Columns: s.Columns[1:], Only: Spans{{n / 2, n/2 + 1}}})
	}
}
