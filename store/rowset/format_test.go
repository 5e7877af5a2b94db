package rowset

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"slices"
	"testing"

	"nyala/store/schema"
	"nyala/store/vfs"
)

var formats = []Format{FirstFormat, LargePages, SmallPages, LargeDictionaries}

// Row groups of 1,100 rows end inside key blocks.
func TestRandomUUIDsAreStoredOnce(t *testing.T) {
	const n = 5000
	for _, key := range [][]int{{0}, {1, 0}, {2, 0, 1}} {
		s, fsys := uuidSchema(6), vfs.NewMem()
		s.Key = key
		rows := uuidRows(seeded(1), s, n, 20)
		rows.Refs = sortRefs(s, rows.Batches)
		first := write(t, fsys, "first", s, rows, Options{GroupRows: 1100})
		for _, f := range formats[1:] {
			o := Options{GroupRows: 1100, Format: f}
			out := write(t, fsys, "1", s, rows, o)
			if saved := first.Keys.Size - out.Keys.Size; saved < 11*n {
				t.Errorf("key %v, %s: the key file is %d bytes smaller, want at least 11 for each row", key, f, saved)
			}
			h := handleOf(t, fsys, "1", cacheOf(1<<20))
			err := errors.Join(Verify(fsys, "1"), readEverything(h, s, rows), readEverything(h, s, rows))
			if err != nil || !must(SameRows(fsys, "1", "first")) {
				t.Fatalf("key %v, %s: got %v, or other rows", key, f, err)
			}
			w := must(NewWriter(s, o))
			w.spillAfter = 9000
			if merged := must(w.mergeOne(t.Context(), fsys, "2", []Input{{RowSet: must(h.Load())}})); merged.Keys != out.Keys {
				t.Errorf("key %v, %s: a merge writes another key file", key, f)
			}
		}
	}
}

func TestLookupVerifiesSharedUUIDs(t *testing.T) {
	s, fsys := uuidSchema(1), vfs.NewMem()
	rows := uuidRows(seeded(1), s, 600, 1)
	write(t, fsys, "1", s, rows, Options{Format: LargePages})
	o, good, key := handleOptions(t, fsys, "1", nil), must(vfs.ReadFile(fsys, "1.parquet")), requestOf(s, rows, 300, 600).keys.At(0)
	put(t, fsys, "1.parquet", bytes.Replace(good, key, make([]byte, 16), 1))
	if _, _, err := NewHandle(fsys, "1", o).Lookup(key); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
	o.OtherParquet = func(b []byte, off int64, _ error) error { return readAt(bytes.NewReader(good), b, off) }
	if row, n, err := NewHandle(fsys, "1", o).Lookup(key); row != 300 || n != 1 {
		t.Errorf("with another copy: got %d rows at %d (%v), want row 300", n, row, err)
	}
}

// pageCacheFS models a page cache that has only what was prefetched. It counts the other reads.
type pageCacheFS struct {
	meteredFS
	cached map[int64]bool // by offset
}

type pageCacheFile struct {
	meteredFile
	cached map[int64]bool
}

func (p *pageCacheFS) Open(name string) (vfs.File, error) {
	f, err := p.FS.Open(name)
	return pageCacheFile{meteredFile{f, &p.meteredFS}, p.cached}, err
}

func (f pageCacheFile) Prefetch(off, _ int64) { f.cached[off] = true }

func (f pageCacheFile) TryReadAt(b []byte, off int64) bool {
	return f.cached[off] && readAt(f.File, b, off) == nil
}

func TestSmallPagesServeARowFromOnePageOfEachColumn(t *testing.T) {
	s, fsys := uuidSchema(6), &pageCacheFS{meteredFS{FS: vfs.NewMem()}, map[int64]bool{}}
	rows := uuidRows(seeded(1), s, 40_000, 1)
	write(t, fsys, "1", s, rows, Options{Format: SmallPages})
	r, columns := must(handleOf(t, fsys, "1", nil).Load()), slices.Concat(s.Columns[:3], s.Columns[5:])
	get := func() *Scan {
		return must(r.Scan(ScanOptions{Columns: columns, Only: Spans{{30_000, 30_001}}, Cached: true}))
	}
	fsys.bytes = 0
	checkScan(t, columns, rows, collect(t, get()), []int{30_000})
	if len(fsys.cached) != len(columns) || fsys.bytes > len(columns)*9000 {
		t.Errorf("got %d prefetches and %d bytes, want one small page of %d columns", len(fsys.cached), fsys.bytes, len(columns))
	}
	fsys.bytes = 0
	checkScan(t, columns, rows, []*ScanBatch{must(get().TryNext())}, []int{30_000})
	for off := range fsys.cached {
		must(must(fsys.OpenFile("1.parquet")).WriteAt([]byte("damage"), off+100))
	}
	scan := get()
	if _, err := scan.TryNext(); err != ErrNotCached || fsys.bytes > 0 {
		t.Errorf("got %v after waiting for %d bytes, want ErrNotCached and no wait", err, fsys.bytes)
	}
	if _, err := scan.Next(); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

func TestDeferredColumnIndexPrunesAndIsVerified(t *testing.T) {
	s, fsys := uuidSchema(1), &meteredFS{FS: vfs.NewMem()}
	rows := uuidRows(seeded(1), s, 10_000, 1)
	write(t, fsys, "1", s, rows, Options{Format: SmallPages})
	r, id := must(handleOf(t, fsys, "1", nil).Load()), rows.Batches[0].Columns[0].Value(7000)
	o := ScanOptions{Columns: s.Columns, Where: must(NewFilter([]Predicate{{Column: 1, Op: Equal, Values: []schema.Value{id}}}, s.Columns))}
	fsys.bytes = 0
	checkScan(t, s.Columns, rows, collect(t, must(r.Scan(o))), []int{7000})
	if fsys.bytes > 10_000 {
		t.Errorf("read %d bytes, want the index and one page", fsys.bytes)
	}
	must(must(fsys.OpenFile("1.parquet")).WriteAt([]byte("damage"), r.PagesEnd()+200))
	if _, err := r.Scan(o); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v, want ErrCorrupt", err)
	}
}

// BenchmarkFormats writes and scans the same rows in each format.
func BenchmarkFormats(b *testing.B) {
	events, some := benchEvents(b)
	uuids := uuidSchema(6)
	for s, rows := range map[*schema.Schema]*Rows{events: some, uuids: uuidRows(seeded(1), uuids, benchRows, 100)} {
		for _, f := range formats {
			fsys, w, name := vfs.NewMem(), must(NewWriter(s, Options{Format: f})), fmt.Sprint(s.Columns[0].Type, " key/", f)
			out := must(w.Write(fsys, "1", rows))
			b.Run("write/"+name, func(b *testing.B) {
				started := cpuTime()
				for b.Loop() {
					must(w.Write(vfs.NewMem(), "1", rows))
				}
				per(b, started, benchRows)
				b.ReportMetric(float64(out.Parquet.Size+out.Keys.Size)/benchRows, "B/row")
			})
			b.Run("scan/"+name, func(b *testing.B) {
				r, started := open(b, fsys, "1"), cpuTime()
				for b.Loop() {
					scan, err := r.Scan(ScanOptions{Columns: s.Columns})
					for err == nil {
						_, err = scan.Next()
					}
					if err != io.EOF {
						b.Fatal(err)
					}
					scan.Close()
				}
				per(b, started, benchRows)
			})
		}
	}
}

// Many versions of the first keys make a dictionary look worthwhile. A get would have to read all of it.
func TestHotKeysCauseNoLargeDictionary(t *testing.T) {
	for _, key := range [][]int{{0}, {0, 1}} {
		s, fsys := uuidSchema(6), vfs.NewMem()
		s.Key = key
		rows := uuidRows(seeded(1), s, 20_000, 1)
		rows.Refs = append(make([]Ref, 30_000), rows.Refs...)
		write(t, fsys, "1", s, rows, Options{Format: SmallPages})
		if off, size := must(handleOf(t, fsys, "1", nil).Load()).parquet.groups[0].chunks[0].dictionaryAt(); off > 0 && size > 48<<10 {
			t.Errorf("key %v: got a dictionary of %d bytes", key, size)
		}
	}
}
