package store

import (
	"fmt"
	"io"
	"math/rand/v2"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

var pageSchema = &schema.Schema{Version: 1, Key: []int{0}, Hash: []int{0}, Buckets: 1, Columns: []schema.Column{
	{ID: 1, Name: "id", Type: schema.Type{Kind: schema.String}},
	{ID: 2, Name: "name", Type: schema.Type{Kind: schema.String}, Nullable: true},
	{ID: 3, Name: "url", Type: schema.Type{Kind: schema.String}, Nullable: true},
}}

// pageEntry has names that repeat, and URLs with a common prefix.
func pageEntry(index, rows int, w batch.Write) Entry {
	r, b := rand.New(rand.NewPCG(uint64(index), 2)), batch.NewBuilder(pageSchema.Columns, rows)
	for row := range rows {
		b.Columns[0].AppendBytes(fmt.Appendf(nil, "page-view-%04d-%d", row, index))
		b.Columns[1].AppendValue(schema.Value{Null: r.IntN(9) == 0, Bytes: fmt.Appendf(nil, "page_%d", r.IntN(20))})
		b.Columns[2].AppendValue(schema.Value{Null: r.IntN(9) == 0, Bytes: fmt.Appendf(nil, "https://shop.example/p/%d", r.IntN(2000))})
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(row)})
	}
	w.Header, w.Batches = batch.Header{Kind: batch.KindWrite, Timestamp: int64(index)}, []batch.Batch{b.View()}
	return Entry{Index: uint64(index), Term: 1, Data: batch.AppendWrite(nil, &w)}
}

// pageTablet packs the entries whose index is not a multiple of plain.
func pageTablet(tb testing.TB, entries, rows, plain int) *Tablet {
	t := benchTablet(tb, pageSchema)
	for i := 1; i <= entries; i++ {
		t.Apply([]Entry{pageEntry(i, rows, batch.Write{Packs: i%plain != 0, Key: pageSchema.Key})})
	}
	return t
}

func eachScanned(tb testing.TB, t *Tablet, o ScanOptions, visit func(*batch.Batch)) {
	in, err := t.Scan(o)
	if err != nil {
		tb.Fatal(err)
	}
	defer in.Close()
	for b, err := in.Next(); err != io.EOF; b, err = in.Next() {
		if err != nil {
			tb.Fatal(err)
		}
		visit(b)
	}
}

func textPredicate(column schema.ColumnID, op rowset.Op, values ...string) []rowset.Predicate {
	p := rowset.Predicate{Column: column, Op: op}
	for _, v := range values {
		p.Values = append(p.Values, schema.Value{Bytes: []byte(v)})
	}
	return []rowset.Predicate{p}
}

// Scans and files do not depend on whether the entries were packed.
func TestPackedEntriesGiveTheSameRows(t *testing.T) {
	packed, plain := pageTablet(t, 3, 400, 3), pageTablet(t, 3, 400, 1)
	if c := packed.mu.batches[0].Rows.Columns; c[1].Sparse.Codes == nil || c[2].Sparse.Prefix == nil {
		t.Fatal("the columns are not packed")
	}
	operands := []string{"", "page_7", "https://shop", "https://shop.example/p/", "https://shop.example/p/1000", "https://shop.example/q",
		string(plain.mu.batches[0].Rows.Columns[2].Bytes(5))}
	wheres := [][]rowset.Predicate{nil}
	for _, column := range []schema.ColumnID{2, 3} {
		wheres = append(wheres, textPredicate(column, rowset.IsNull), textPredicate(column, rowset.IsNotNull),
			textPredicate(column, rowset.In, operands...), textPredicate(column, rowset.In, operands[:3]...))
		for _, op := range []rowset.Op{rowset.Equal, rowset.NotEqual, rowset.Less, rowset.LessEqual, rowset.Greater, rowset.GreaterEqual} {
			for _, v := range operands {
				wheres = append(wheres, textPredicate(column, op, v))
			}
		}
	}
	for i, where := range append(wheres, nil) {
		var rows [2][]string
		for k, tablet := range []*Tablet{packed, plain} {
			eachScanned(t, tablet, ScanOptions{Columns: []schema.ColumnID{1, 2, 3}, Where: where, Ordered: i%2 == 1}, func(b *batch.Batch) {
				for _, c := range b.Columns {
					rows[k] = append(rows[k], fmt.Sprint(c.Nulls), string(batch.BytesOf(c.Offsets)), string(c.Values))
				}
			})
		}
		if !slices.Equal(rows[0], rows[1]) {
			t.Fatalf("the rows differ for %+v", where)
		}
	}
	flushNow(t, packed)
	flushNow(t, plain)
	if got, want := packed.mu.disks[0].Parquet, plain.mu.disks[0].Parquet; got != want {
		t.Errorf("got the file %v, want %v", got, want)
	}
}

// A flush writes the text in full, so well-packed entries must not fill a MemRowSet without bound.
func TestPackedTextCountsTowardsTheFlush(t *testing.T) {
	const rows, length = 256, 8000
	b := batch.NewBuilder(pageSchema.Columns, rows)
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Packs: true, Key: pageSchema.Key}
	for row := range uint32(rows) {
		b.Columns[0].AppendBytes(fmt.Append(nil, row))
		b.Columns[1].AppendBytes(make([]byte, length))
		b.Columns[2].AppendNull()
		w.Refs = append(w.Refs, batch.Ref{Row: row})
	}
	w.Batches = []batch.Batch{b.View()}
	tablet, entry := benchTablet(t, pageSchema), batch.AppendWrite(nil, w)
	tablet.Apply([]Entry{{Index: 1, Term: 1, Data: entry}})
	if got := tablet.mu.mem.bytes.Load(); len(entry) > 2*length || got < rows*length/8 {
		t.Errorf("an entry of %d bytes counts as %d, want an eighth of its %d bytes of text", len(entry), got, rows*length)
	}
}

// Keys are encoded from dense columns.
func TestPackedKeyIsMalformed(t *testing.T) {
	results := benchTablet(t, pageSchema).Apply([]Entry{pageEntry(1, 300, batch.Write{Packs: true})})
	if r, err := ParseResult(results[0]); err != nil || r.Outcome != Malformed {
		t.Errorf("got %+v and %v, want a malformed entry", r, err)
	}
}

// BenchmarkScanText measures the cost per row of scanning text in plain and packed entries, and in a file.
func BenchmarkScanText(b *testing.B) {
	const entries, rows = 64, 4096
	for i, form := range []string{"plain", "packed", "disk"} {
		t := pageTablet(b, entries, rows, 1+i*entries)
		if form == "disk" {
			flushNow(b, t)
		}
		run := func(name string, o ScanOptions) {
			b.Run(name+"/"+form, func(b *testing.B) {
				for b.Loop() {
					eachScanned(b, t, o, func(*batch.Batch) {})
				}
				b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*entries*rows), "ns/row")
			})
		}
		all := []schema.ColumnID{1, 2, 3}
		run("all", ScanOptions{Columns: all})
		run("ordered", ScanOptions{Columns: all, Ordered: true})
		run("name", ScanOptions{Columns: all, Where: textPredicate(2, rowset.Equal, "page_7")})
		run("url", ScanOptions{Columns: all, Where: textPredicate(3, rowset.Equal, "https://shop.example/p/7")})
	}
}
