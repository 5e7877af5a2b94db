package store

import (
	"fmt"
	"io"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

// BenchmarkScan measures the cost per row of scanning a MemRowSet, in arrival order, and a
// DiskRowSet.
func BenchmarkScan(b *testing.B) {
	s := eventSchema()
	const rows, per = 1 << 18, 4096
	t := benchTablet(b, s)
	t.Apply(eventEntries(s, rows, per, false))
	scan := func(b *testing.B, o ScanOptions) {
		for b.Loop() {
			in, err := t.Scan(o)
			n := 0
			for err == nil {
				batch, next := in.Next()
				if err = next; err == nil {
					n += batch.Rows
				}
			}
			if err != io.EOF || n != rows {
				b.Fatalf("%d rows of %d: %v", n, rows, err)
			}
			if err := in.Close(); err != nil {
				b.Fatal(err)
			}
		}
		b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
	}
	all := func(b *testing.B) {
		b.Run("count", func(b *testing.B) { scan(b, ScanOptions{}) })
		b.Run("value", func(b *testing.B) { scan(b, ScanOptions{Columns: []schema.ColumnID{4}}) })
		b.Run("ordered", func(b *testing.B) { scan(b, ScanOptions{Columns: []schema.ColumnID{4}, Ordered: true}) })
	}
	b.Run("memory", all)
	flushNow(b, t)
	b.Run("disk", all)
}

// BenchmarkKeyInMemory measures reading one unflushed row by key.
func BenchmarkKeyInMemory(b *testing.B) {
	s := eventSchema()
	t := benchTablet(b, s)
	t.Apply(eventEntries(s, 1<<18, 256, false))
	o := ScanOptions{Columns: []schema.ColumnID{4}}
	for _, c := range t.mu.batches[len(t.mu.batches)-1].Rows.Columns[:3] {
		o.Where = append(o.Where, rowset.Predicate{Column: c.ID, Op: rowset.Equal, Values: []schema.Value{c.Value(0)}})
	}
	for b.Loop() {
		in, err := t.Scan(o)
		if err == nil {
			_, err = in.Next()
		}
		if err != nil {
			b.Fatal(err)
		}
		in.Close()
	}
}

// BenchmarkMerge measures the cost per row of an ordered scan over fully overlapping files.
func BenchmarkMerge(b *testing.B) {
	s := eventSchema()
	for _, c := range []struct {
		files  int
		memory int64 // 0: MergeBytes
	}{{1, 0}, {4, 0}, {16, 0}, {256, 0}, {64, 0}, {64, 4 << 20}} {
		files := c.files
		b.Run(fmt.Sprintf("files=%d/MiB=%d", files, c.memory>>20), func(b *testing.B) {
			const rows = 1 << 18
			t := benchTablet(b, s)
			for i, e := range eventEntries(s, rows, rows/files, true) {
				e.Index, e.Term = t.mu.applied+1, 1
				batch.Stamp(e.Data, t.mu.last+1)
				if r, err := ParseResult(t.Apply([]Entry{e})[0]); err != nil || r.Outcome != Applied {
					b.Fatalf("entry %d: %+v, %v", i, r, err)
				}
				flushNow(b, t)
			}
			b.ReportAllocs()
			for b.Loop() {
				in, err := t.Scan(ScanOptions{Columns: []schema.ColumnID{1, 2, 3, 4}, Ordered: true, Memory: c.memory})
				n := 0
				for err == nil {
					var out *batch.Batch
					if out, err = in.Next(); err == nil {
						n += out.Rows
					}
				}
				if err != io.EOF || n != rows {
					b.Fatalf("%d rows of %d: %v", n, rows, err)
				}
				if err := in.Close(); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(float64(b.Elapsed().Nanoseconds())/float64(b.N*rows), "ns/row")
		})
	}
}
