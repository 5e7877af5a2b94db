package rowset

import (
	"encoding/binary"
	"fmt"
	"io"
	"math"
	"slices"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// enoughGets is more than the gets after which the patterns of a block of small values are derived.
const enoughGets = 5

// warmFS models a page cache that has all files, or only their bytes below an offset. It counts all reads.
type warmFS struct {
	meteredFS
	coldFrom int64 // 0 means none
}

type warmFile struct {
	meteredFile
	coldFrom *int64
}

func (w *warmFS) Open(name string) (vfs.File, error) {
	f, err := w.FS.Open(name)
	return warmFile{meteredFile{f, &w.meteredFS}, &w.coldFrom}, err
}

func (warmFile) Prefetch(_, _ int64) {}

func (f warmFile) TryReadAt(b []byte, off int64) bool {
	return (*f.coldFrom == 0 || off < *f.coldFrom) && readAt(f.meteredFile, b, off) == nil
}

// writeKinds writes the file "1" of 100 columns. The second is null in every other row, and fills says which of
// the later ones a row has.
func writeKinds(t *testing.T, fsys vfs.FS, n int, o Options, fills func(row, column int) bool) (*schema.Schema, *Rows) {
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}}
	for i := range 100 {
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: fmt.Sprint("c", i), Nullable: i > 0,
			Type: schema.Type{Kind: []schema.Kind{schema.Int64, schema.String, schema.Bool}[i%3]}})
	}
	b, rows := batch.NewBuilder(s.Columns, n), &Rows{Births: [][]int64{slices.Repeat([]int64{1}, n)}}
	for row := range n {
		for i := range s.Columns {
			if i == 0 || i == 1 && row%2 == 0 || i > 1 && fills(row, i) {
				b.Columns[i].AppendValue(schema.Value{Int: int64([]int{row, 0, row / 7 % 2}[i%3]), Bytes: []byte("text")[:row%5]})
			} else {
				b.Columns[i].AppendNull()
			}
		}
		rows.Refs = append(rows.Refs, Ref{Row: uint32(row)})
	}
	rows.Batches = []*batch.Batch{new(b.View())}
	write(t, fsys, "1", s, rows, o)
	return s, rows
}

// checkGet compares all columns of some ascending rows.
func checkGet(t *testing.T, file *RowSet, rows *Rows, numbers ...int) {
	t.Helper()
	o := ScanOptions{Columns: file.Schema().Columns, Cached: true}
	for _, row := range numbers {
		o.Only = o.Only.Add(row, row+1)
	}
	checkScan(t, o.Columns, rows, collect(t, must(file.Scan(o))), numbers)
}

// The first row group has two blocks, and pages cross their boundary. Column 3 starts with a page without nulls.
func TestGetsSkipTheColumnsThatTheirRowsLack(t *testing.T) {
	const n = patternRowsMax + 3000
	fsys := &warmFS{meteredFS: meteredFS{FS: vfs.NewMem()}}
	_, rows := writeKinds(t, fsys, n, Options{Format: SmallPages, GroupRows: n - 1000}, func(row, column int) bool {
		return column%20 == row*7%20 || column == 3 && row < 1500
	})
	h := handleOf(t, fsys, "1", cacheOf(1<<24))
	file, edges := must(h.Load()), []int{0, 1499, 1500, patternRowsMax - 1, patternRowsMax, n - 1001, n - 1000, n - 1}
	for _, row := range slices.Repeat(edges, enoughGets) {
		checkGet(t, file, rows, row)
	}
	checkGet(t, file, rows, edges...)
	for _, row := range append(edges, seeded(1).Perm(n)[:40]...) {
		h.pages.slots.Drop()
		fsys.reads = 0
		checkGet(t, file, rows, row)
		if pagesAndDictionaries := 2 * 8; fsys.reads > pagesAndDictionaries {
			t.Fatalf("row %d: got %d reads, want at most %d", row, fsys.reads, pagesAndDictionaries)
		}
	}
	if err := h.Close(); err != nil || h.pages.Stats().Bytes != 0 {
		t.Errorf("got %v and %+v after Close, want an empty cache", err, h.pages.Stats())
	}
}

func TestRowsWithTooManyPatternsAreReadByColumn(t *testing.T) {
	const n = 4000
	fsys, r := &warmFS{meteredFS: meteredFS{FS: vfs.NewMem()}}, seeded(1)
	_, rows := writeKinds(t, fsys, n, Options{Format: SmallPages}, func(int, int) bool { return r.IntN(11) == 0 })
	file := must(handleOf(t, fsys, "1", cacheOf(1<<24)).Load())
	for row := range 2 * enoughGets {
		checkGet(t, file, rows, row*300)
	}
	if p := file.parquet.groups[0].patterns.blocks[0].slot.Get(); p == nil || p.ofRow != nil {
		t.Errorf("got patterns: %t, want a record that there are too many", p != nil)
	}
}

// Damaged levels must not become a pattern, because the get would then return a null instead of failing.
func TestPatternsAreNotDerivedFromDamagedPages(t *testing.T) {
	fsys := &warmFS{meteredFS: meteredFS{FS: vfs.NewMem()}}
	s, _ := writeKinds(t, fsys, 1000, Options{Format: SmallPages}, func(row, column int) bool { return column%20 == row%20 })
	h := handleOf(t, fsys, "1", cacheOf(1<<24))
	file, data := must(h.Load()), must(vfs.ReadFile(fsys, "1"+ParquetSuffix))
	page := file.parquet.groups[0].pagesOf(99, new(columnChunk)).pages[0]
	clear(data[page.Offset+40:][:20])
	put(t, fsys, "1"+ParquetSuffix, data)
	must(0, h.Renew())
	for range 2 * enoughGets {
		scan := must(file.Scan(ScanOptions{Columns: s.Columns, Only: Spans{{5, 6}}, Cached: true}))
		if _, err := scan.Next(); err == nil || err == io.EOF {
			t.Fatalf("got %v, want the damage", err)
		}
	}
}

// With large values, one derivation reads as much as many gets. That must not multiply what gets read, even if
// each attempt fails at the last column.
func TestPatternsCostLittleBesideTheGets(t *testing.T) {
	const n, gets, columns = 6000, 300, 70
	r, fsys := seeded(1), &warmFS{meteredFS: meteredFS{FS: vfs.NewMem()}}
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0},
		Columns: []schema.Column{{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}}}}
	for i := range schema.ColumnID(columns) {
		s.Columns = append(s.Columns, schema.Column{ID: i + 2, Name: fmt.Sprint("c", i), Nullable: true,
			Type: schema.Type{Kind: schema.Binary}})
	}
	b, rows := batch.NewBuilder(s.Columns, n), &Rows{Births: [][]int64{slices.Repeat([]int64{1}, n)}}
	for row := range n {
		var value []byte
		for range 250 {
			value = binary.LittleEndian.AppendUint64(value, r.Uint64())
		}
		for i := range s.Columns {
			b.Columns[i].AppendValue(schema.Value{Int: int64(row), Bytes: value, Null: i > 0 && i-1 != row%columns})
		}
		rows.Refs = append(rows.Refs, Ref{Row: uint32(row)})
	}
	rows.Batches = []*batch.Batch{new(b.View())}
	write(t, fsys, "1", s, rows, Options{Format: SmallPages})
	h := handleOf(t, fsys, "1", cacheOf(1<<20))
	file := must(h.Load())
	fsys.coldFrom = file.parquet.groups[0].startOf(columns)
	var least, most, total int64 = math.MaxInt64, 0, 0
	for range gets {
		h.pages.slots.Drop()
		fsys.bytes = 0
		checkGet(t, file, rows, 1000+r.IntN(1000))
		least, most, total = min(least, int64(fsys.bytes)), max(most, int64(fsys.bytes)), total+int64(fsys.bytes)
	}
	if most > 2*patternBytes || total > gets*least*5/4 {
		t.Errorf("a get reads %d to %d bytes, and %d on average", least, most, total/gets)
	}
}
