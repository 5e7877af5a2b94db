package rowset

import (
	"bytes"
	"errors"
	"fmt"
	"reflect"
	"runtime"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

const wideRows, wideGroupRows = 400, 50

// writeWide writes the file "1", in which each row fills a tenth of 100 columns.
func writeWide(t *testing.T, fsys vfs.FS) *schema.Schema {
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}}
	for i := range 100 {
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: fmt.Sprint("c", i), Nullable: i > 0, Bloom: i == 2,
			Type: schema.Type{Kind: []schema.Kind{schema.Int64, schema.Int64, schema.String}[i%3]}})
	}
	b, rows := batch.NewBuilder(s.Columns, wideRows), &Rows{Births: [][]int64{slices.Repeat([]int64{1}, wideRows)}}
	for row := range wideRows {
		for i := range s.Columns {
			b.Columns[i].AppendValue(schema.Value{Int: int64(row), Bytes: []byte("a repeated text"), Null: i > 0 && i%10 != row%10})
		}
		rows.Refs = append(rows.Refs, Ref{Row: uint32(row)})
	}
	rows.Batches = []*batch.Batch{new(b.View())}
	write(t, fsys, "1", s, rows, Options{GroupRows: wideGroupRows})
	return s
}

func TestGetFromAWideFileReadsOnlyItsPage(t *testing.T) {
	fsys := &meteredFS{FS: vfs.NewMem()}
	s := writeWide(t, fsys)
	h := handleOf(t, fsys, "1", cacheOf(open(t, fsys, "1").footerBytes()/6))
	must(h.Load())
	for row := 1; row < wideRows; row += 10 {
		fsys.bytes = 0
		got := collect(t, must(must(h.Load()).Scan(ScanOptions{Columns: s.Columns[1:2], Only: Spans{{row, row + 1}}, Cached: true})))
		if value := got[0].Columns[0].Int(0); value != int64(row) || fsys.bytes > 100 {
			t.Fatalf("got %d from %d bytes, want %d from at most 100", value, fsys.bytes, row)
		}
	}
}

func TestWideFileReadsTheSameByChunk(t *testing.T) {
	fsys := vfs.NewMem()
	s := writeWide(t, fsys)
	where := must(NewFilter([]Predicate{{Column: 2, Op: Greater, Values: []schema.Value{{Int: 120}}}}, s.Columns))
	results := func(r *RowSet) []any {
		pages := make([]byte, r.PagesEnd()/2)
		least, greatest := r.Range(0)
		return []any{must(r.parquet.stats()), least, greatest, r.ScanBytes(s.Columns), r.ReadPages(pages, 1000), pages,
			must(r.Floors(&s.Columns[1], 64)),
			collect(t, must(r.Scan(ScanOptions{Columns: s.Columns, Where: where}))),
			collect(t, must(r.Scan(ScanOptions{Columns: s.Columns, Only: Spans{{3, 4}, {49, 52}, {399, 400}}, Cached: true})))}
	}
	want := results(open(t, fsys, "1"))
	for _, c := range []*Cache{cacheOf(0), cacheOf(200_000), cacheOf(1 << 24)} {
		h := handleOf(t, fsys, "1", c)
		for i, got := range results(must(h.Load())) {
			if !reflect.DeepEqual(got, want[i]) {
				t.Errorf("result %d differs", i)
			}
		}
		if err := h.Close(); err != nil || c.Stats().Bytes != 0 {
			t.Errorf("got %v and %+v after Close, want an empty cache", err, c.Stats())
		}
	}
}

func TestWideFileVerifiesWhatItReadsAfterItsLoad(t *testing.T) {
	fsys := vfs.NewMem()
	s := writeWide(t, fsys)
	o, good := handleOptions(t, fsys, "1", nil), must(vfs.ReadFile(fsys, "1"+ParquetSuffix))
	alone := must(NewHandle(fsys, "1", o).Load())
	o.OtherParquet = func(b []byte, off int64, _ error) error { return readAt(bytes.NewReader(good), b, off) }
	helped := must(NewHandle(fsys, "1", o).Load())
	p := alone.parquet
	ref := &p.groups[3].refs[1]
	at := p.tail + int64(ref.at)
	var m struct {
		Bounds int64 `thrift:"6"`
	}
	must(0, unmarshal(good[at:][:ref.length], &m))
	for _, off := range []int64{at, m.Bounds} {
		bad := slices.Clone(good)
		bad[off+5] ^= 2
		put(t, fsys, "1"+ParquetSuffix, bad)
		must(0, errors.Join(alone.handle.Renew(), helped.handle.Renew()))
		if _, err := alone.Floors(&s.Columns[1], 64); !errors.Is(err, ErrCorrupt) {
			t.Errorf("damage at %d: got %v, want ErrCorrupt", off, err)
		}
		must(helped.Floors(&s.Columns[1], 64))
	}
}

func TestMergeOfWideFilesKeepsNoMetadataOfItsInputs(t *testing.T) {
	fsys, c := vfs.NewMem(), cacheOf(1<<30)
	s := writeWide(t, fsys)
	decoded, byChunk := []Input{{RowSet: open(t, fsys, "1")}}, []Input{{RowSet: must(handleOf(t, fsys, "1", c).Load())}}
	if saved, footer := MergeIntoBytes(decoded, 0)-MergeIntoBytes(byChunk, 0), decoded[0].footerBytes(); saved < footer*4/5 {
		t.Errorf("it reserves %d bytes less than with a decoded footer of %d", saved, footer)
	}
	before := c.Stats().Bytes
	must(0, must(NewWriter(s, Options{GroupRows: wideGroupRows})).MergeInto(t.Context(), fsys, byChunk, 0, outputName, syncOutput))
	if grown := c.Stats().Bytes - before; grown > 10*chunkBytes {
		t.Errorf("the cache has grown by %d bytes", grown)
	}
	if !bytes.Equal(must(vfs.ReadFile(fsys, "1"+ParquetSuffix)), must(vfs.ReadFile(fsys, outputName(0)+ParquetSuffix))) {
		t.Error("the output differs from the only input")
	}
}

func TestCacheChargesWhatWideFilesHold(t *testing.T) {
	fsys, c := vfs.NewMem(), cacheOf(0)
	s := writeWide(t, fsys)
	o := handleOptions(t, fsys, "1", c)
	for _, columns := range []int{0, 30} {
		c.SetLimit(1 << 30)
		for range 5 {
			collect(t, must(must(NewHandle(fsys, "1", o).Load()).Scan(ScanOptions{Columns: s.Columns[:columns]})))
		}
		runtime.GC() // empties the pools
		charged, before := c.Stats().Bytes, liveBytes()
		c.SetLimit(0)
		if held := before - liveBytes(); held > charged*11/10 || held < charged/2 {
			t.Errorf("%d columns: got %d bytes, want about the %d that are charged", columns, held, charged)
		}
	}
	runtime.KeepAlive(fsys)
}
