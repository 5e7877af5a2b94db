package store

import (
	"bytes"
	"fmt"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

func TestScanBatchesAreBoundedInBytes(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	text := schema.Column{Type: schema.Type{Kind: schema.String}}
	repeated := func(row int) []byte { return bytes.Repeat([]byte{'a' + byte(row%5)}, 3500) }
	t.Run("repeated text", func(t *testing.T) { checkBatchSizes(t, text, repeated) })
	t.Run("lists", func(t *testing.T) {
		checkBatchSizes(t, schema.ListOf(text), func(row int) []byte { return schema.AppendItem(nil, repeated(row)) })
	})
	t.Run("a few large rows", func(t *testing.T) {
		checkBatchSizes(t, text, func(row int) []byte {
			if row/40 == 20 {
				return bytes.Repeat([]byte{byte(row % 40)}, 100_000)
			}
			return fmt.Append(nil, row)
		})
	})
}

// checkBatchSizes scans some megabytes of a column in each way, from memory and from a file.
func checkBatchSizes(t *testing.T, c schema.Column, value func(row int) []byte) {
	const rows = 1400
	c.Name, c.Nullable = "v", true
	columns, _ := schema.Numbered([]schema.Column{{Name: "id", Type: schema.Type{Kind: schema.Int64}}, c}, 0)
	s := newSingleOf(t, vfs.NewMem(), &schema.Schema{Version: 1, Key: []int{0}, Hash: []int{0}, Buckets: 1, Columns: columns})
	in, w := batch.NewBuilder(columns, rows), batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Packs: true, Key: []int{0}}
	var keys [][]byte
	for row := range rows {
		in.Columns[0].AppendInt(int64(row))
		in.Columns[1].AppendValue(schema.Value{Null: row%700 == 300, Bytes: value(row)})
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(row)})
		if row%600 != 0 {
			keys = append(keys, pairKeys(int64(row))...)
		}
	}
	w.Batches = []batch.Batch{in.View()}
	s.apply(batch.AppendWrite(nil, &w), 1)
	check := func(name string, o ScanOptions, want int) {
		o.Columns = []schema.ColumnID{columns[0].ID, columns[1].ID}
		got, last := 0, -1
		eachScanned(t, s.Tablet, o, func(b *batch.Batch) {
			if b.MemoryBytes() > 1<<20 {
				t.Errorf("%s: got a batch of %d bytes", name, b.MemoryBytes())
			}
			for i, id := range b.Columns[0].Int64s() {
				row, v := int(id), b.Columns[1].Value(i)
				if row <= last || v.Null != (row%700 == 300) || !v.Null && !bytes.Equal(v.Bytes, value(row)) {
					t.Fatalf("%s: row %d after %d is wrong", name, row, last)
				}
				got, last = got+1, row
			}
		})
		if got != want {
			t.Errorf("%s: got %d rows, want %d", name, got, want)
		}
	}
	checkAll := func(from string) {
		check(from, ScanOptions{}, rows)
		check(from+", by key", ScanOptions{Keys: keys}, len(keys))
		check(from+", filtered", ScanOptions{Where: []rowset.Predicate{{Column: columns[1].ID, Op: rowset.IsNotNull}}}, rows-2)
		check(from+", ordered", ScanOptions{Ordered: true, Memory: 1 << 20}, rows)
	}
	checkAll("memory")
	s.flush(0)
	checkAll("file")
}
