package rowset

import (
	"bytes"
	"io"
	"math"
	"slices"
	"testing"

	"github.com/parquet-go/parquet-go/format"

	"nyala/store/batch"
	"nyala/store/parquetin"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// parquet-go decodes RLE booleans wrongly, and deltas of 32-bit integers that are 33 bits wide. Files
// of this package have neither: booleans are PLAIN, and deltas wrap around in the width of their type.
// This test writes long runs of booleans and deltas of every width. Our scan, which uses parquet-go's
// decoders, and arrow-go must both return the values that were written.
func TestOwnFilesAvoidTheFaultsOfParquetGo(t *testing.T) {
	const rowsPerWidth, rows = 160, 65 * 160
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}}
	for i, kind := range []schema.Kind{schema.Int64, schema.Bool, schema.Int32, schema.Int64} {
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: string(rune('a' + i)), Type: schema.Type{Kind: kind}})
	}
	b, r := batch.NewBuilder(s.Columns, rows), seeded(1)
	var want [][]int64
	for i := range int64(rows) {
		wide := int64(r.Uint64() >> (i / rowsPerWidth))
		row := []int64{i, i / 100 % 2, int64(int32(wide)), wide}
		if i < 64 {
			row[2], row[3] = []int64{math.MinInt32, math.MaxInt32}[i%2], []int64{math.MinInt64, math.MaxInt64}[i%2]
		}
		for k, v := range row {
			b.Columns[k].AppendValue(schema.Value{Int: v})
		}
		want = append(want, row)
	}
	fsys := vfs.NewMem()
	out, err := newFileStream(fsys, "x", s, Options{})
	ok := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ok(err)
	ok(out.Append(new(b.View()), nil))
	_, err = out.Finish()
	ok(err)

	ours, err := OpenFile(fsys, "x")
	ok(err)
	defer ours.parquet.close()
	for k, c := range ours.parquet.groups[0].chunks {
		wanted := []format.Encoding{format.DeltaBinaryPacked, format.Plain, format.DeltaBinaryPacked, format.DeltaBinaryPacked}[k]
		if !slices.Contains(c.meta.Encoding, wanted) || c.dictionaryPages() > 0 {
			t.Errorf("column %d: got encodings %v, want %v", k, c.meta.Encoding, wanted)
		}
	}
	d := pageDecoder{column: ours.parquet.leaves[1], kind: physBool}
	if err := d.decodeValues(format.RLE, []byte{2, 0, 0, 0, 16, 1}, &page{rows: 8}); err == nil {
		t.Error("RLE booleans were decoded, want them rejected")
	}

	file, err := OpenFile(fsys, "x")
	ok(err)
	defer file.Close()
	scan, err := file.Scan(ScanOptions{Columns: s.Columns})
	ok(err)
	var scanned [][]int64
	for _, some := range collect(t, scan) {
		for i := range some.Rows {
			c := some.Columns
			scanned = append(scanned, []int64{c[0].Value(i).Int, c[1].Value(i).Int, c[2].Value(i).Int, c[3].Value(i).Int})
		}
	}
	if !slices.EqualFunc(scanned, want, slices.Equal) {
		t.Error("the scan returns other values than were written")
	}

	data, err := vfs.ReadFile(fsys, "x")
	ok(err)
	theirs, err := parquetin.Open(io.NewSectionReader(bytes.NewReader(data), 0, int64(len(data))))
	ok(err)
	for _, row := range want {
		ok(theirs.Next())
		if theirs.Take(0) != row[0] || theirs.Take(1) != (row[1] == 1) || theirs.Take(2) != row[2] || theirs.Take(3) != row[3] {
			t.Fatalf("arrow-go does not read row %v", row)
		}
	}
}
