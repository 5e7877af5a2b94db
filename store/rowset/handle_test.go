package rowset

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"math"
	"math/rand/v2"
	"os"
	"runtime"
	"slices"
	"sync"
	"testing"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func cacheOf(limit int64) *Cache {
	c := new(Cache)
	c.SetLimit(limit)
	return c
}

func handleOptions(t testing.TB, fsys vfs.FS, base string, c *Cache) HandleOptions {
	t.Helper()
	s, rows, err := Summarize(fsys, base)
	if err != nil {
		t.Fatal(err)
	}
	return HandleOptions{Rows: rows, ParquetSize: must(fsys.Stat(base + ParquetSuffix)), KeysSize: must(fsys.Stat(base + KeysSuffix)),
		Checksum: s.Checksum, Cache: c}
}

func handleOf(t testing.TB, fsys vfs.FS, base string, c *Cache) *Handle {
	h := NewHandle(fsys, base, handleOptions(t, fsys, base, c))
	t.Cleanup(func() { h.Close() })
	return h
}

// meteredFS counts reads.
type meteredFS struct {
	vfs.FS
	reads, bytes int
}

type meteredFile struct {
	vfs.File
	of *meteredFS
}

func (m *meteredFS) Open(name string) (vfs.File, error) {
	f, err := m.FS.Open(name)
	return meteredFile{f, m}, err
}

func (f meteredFile) ReadAt(b []byte, off int64) (int, error) {
	f.of.reads, f.of.bytes = f.of.reads+1, f.of.bytes+len(b)
	return f.File.ReadAt(b, off)
}

func uuidSchema(columns int) *schema.Schema {
	s := &schema.Schema{Version: 1, Buckets: 1, Key: []int{0}}
	kinds := []schema.Kind{schema.UUID, schema.Timestamp, schema.Int64, schema.String, schema.String, schema.Float64}
	for i, kind := range kinds[:columns] {
		s.Columns = append(s.Columns, schema.Column{ID: schema.ColumnID(i + 1), Name: fmt.Sprint("c", i), Type: schema.Type{Kind: kind}})
	}
	return s
}

// uuidRows returns n rows with ascending random keys, and up to this many distinct insert times.
func uuidRows(r *rand.Rand, s *schema.Schema, n, times int) *Rows {
	b, rows := batch.NewBuilder(s.Columns, n), &Rows{Births: [][]int64{make([]int64, n)}, Refs: make([]Ref, n)}
	var d []byte
	for i, step := 0, math.MaxUint64/uint64(n); i < n; i++ {
		d = binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint64(d[:0], uint64(i)*step+r.Uint64N(step)), r.Uint64())
		b.Columns[0].AppendValue(schema.Value{Bytes: d})
		rows.Refs[i].Row, rows.Births[0][i] = uint32(i), 1+300*r.Int64N(int64(times))
		if len(s.Columns) > 1 {
			b.Columns[1].AppendInt64(r.Int64N(1e11))
			b.Columns[2].AppendInt64(r.Int64N(1e6))
			b.Columns[3].AppendBytes(append(d[:0], "kind"[:1+r.IntN(4)]...))
			b.Columns[4].AppendBytes(fmt.Appendf(d[:0], "/products/%d", r.IntN(5000)))
			b.Columns[5].AppendValue(schema.Value{Float: float64(r.IntN(1e5)) / 100})
		}
	}
	rows.Batches = []*batch.Batch{new(b.View())}
	return rows
}

// request holds the arguments of Find.
type request struct {
	keys   *batch.Keys
	hashes []uint64
	at     []uint32
}

// requestOf requests the key of every stride-th row.
func requestOf(s *schema.Schema, rows *Rows, first, stride int) request {
	q := request{keys: batch.NewKeys(s)}
	for i := first; i < len(rows.Refs); i += stride {
		ref := rows.Refs[i]
		q.keys.Append(rows.Batches[ref.Batch], int(ref.Row), int(ref.Row)+1)
		q.at = append(q.at, uint32(len(q.at)))
	}
	q.hashes = hashesOf(q.keys)
	return q
}

func (q request) find(h *Handle, hits []Hit) ([]Hit, error) {
	return h.Find(q.keys, q.hashes, q.at, hits[:0])
}

var errWrongResult = errors.New("wrong result")

// readEverything compares the keys and insert times of h with rows, and scans its pages.
func readEverything(h *Handle, s *schema.Schema, rows *Rows) error {
	q, n := requestOf(s, rows, 0, 1), len(rows.Refs)
	hits, errFind := q.find(h, nil)
	times, errTimes := h.AppendInsertTimes(nil, 0, n)
	r, err := h.Load()
	if err := cmp.Or(errFind, errTimes, err); err != nil {
		return err
	}
	for i, first, next := 0, 0, 0; i < n; i++ {
		if i == next {
			for first = i; next < n && bytes.Equal(q.keys.At(next), q.keys.At(i)); {
				next++
			}
		}
		if len(hits) != n || hits[i] != (Hit{uint32(i), uint32(first), uint32(next - first)}) || times[i] != rows.insertTime(rows.Refs[i]) {
			return fmt.Errorf("row %d: %w", i, errWrongResult)
		}
	}
	scan := must(r.Scan(ScanOptions{Columns: s.Columns, Cached: true}))
	defer scan.Close()
	for err == nil {
		_, err = scan.Next()
	}
	if err == io.EOF {
		return nil
	}
	return err
}

func TestHandleWorksWithAnyCache(t *testing.T) {
	for _, kind := range []schema.Kind{schema.UUID, schema.String} {
		s, rows := keyedRows(t, 1, 3000, 4000, 900, kind)
		fsys := &openFiles{FS: vfs.NewMem()}
		write(t, fsys, "1", s, rows, Options{})
		for _, c := range []*Cache{nil, cacheOf(0), cacheOf(700), cacheOf(3000), cacheOf(20_000), cacheOf(1 << 24)} {
			h := handleOf(t, fsys, "1", c)
			var group sync.WaitGroup
			for range 2 {
				group.Go(func() {
					if err := cmp.Or(readEverything(h, s, rows), h.Renew()); err != nil {
						t.Error(err)
					}
				})
			}
			group.Wait()
			h.Close()
			if err := readEverything(h, s, rows); !errors.Is(err, os.ErrClosed) || fsys.n.Load() != 0 || c != nil && c.Stats().Bytes != 0 {
				t.Errorf("after Close: got %v and %d open files, want ErrClosed, none, and an empty cache", err, fsys.n.Load())
			}
		}
	}
}

func TestHandleFallsBackAfterAnyDamage(t *testing.T) {
	s, fsys := uuidSchema(1), vfs.NewMem()
	rows := uuidRows(seeded(1), s, 300, 20)
	write(t, fsys, "1", s, rows, Options{})
	later := uuidRows(seeded(1), s, 300, 20) // valid files of the same sizes
	for i := range later.Births[0] {
		later.Births[0][i]++
	}
	write(t, fsys, "2", s, later, Options{})
	for _, suffix := range []string{ParquetSuffix, KeysSuffix} {
		o, good := handleOptions(t, fsys, "1", cacheOf(1<<20)), must(vfs.ReadFile(fsys, "1"+suffix))
		damages := [][]byte{nil, good[:len(good)-1], append(slices.Clone(good), 0)}
		if suffix == KeysSuffix {
			damages = append(damages, must(vfs.ReadFile(fsys, "2"+suffix)))
		}
		for i := len(good) - 1; i >= len(keysMagic); i -= 3 + (len(good)-i)/25 {
			damages = append(damages, slices.Clone(good))
			damages[len(damages)-1][i] ^= 1
		}
		withCopy := o
		withCopy.OtherKeys = func(b []byte, off int64, _ error) error { return readAt(bytes.NewReader(good), b, off) }
		if suffix == ParquetSuffix {
			withCopy.OtherParquet, withCopy.OtherKeys = withCopy.OtherKeys, nil
		}
		for i, bad := range damages {
			put(t, fsys, "1"+suffix, bad)
			want := ErrCorrupt
			if bad == nil {
				want = must(os.ErrNotExist, fsys.Remove("1"+suffix))
			}
			alone, helped := NewHandle(fsys, "1", o), NewHandle(fsys, "1", withCopy)
			if err := readEverything(alone, s, rows); !errors.Is(err, want) {
				t.Fatalf("%s, damage %d: got %v, want %v", suffix, i, err, want)
			}
			if err := errors.Join(readEverything(helped, s, rows), vfs.ReplaceFile(fsys, "1"+suffix, good), alone.Renew(),
				readEverything(alone, s, rows), alone.Close(), helped.Close()); err != nil {
				t.Fatalf("%s, damage %d: %v", suffix, i, err)
			}
		}
	}
}

func TestGetsReadLittleAndEndUpCached(t *testing.T) {
	s, fsys := uuidSchema(1), &meteredFS{FS: vfs.NewMem()}
	rows := uuidRows(seeded(1), s, 20_000, 100)
	write(t, fsys, "1", s, rows, Options{})
	h, present := handleOf(t, fsys, "1", cacheOf(1<<20)), requestOf(s, rows, 700, 20_000).keys.At(0)
	absent := append(present[:15:15], ^present[15])
	fsys.reads, fsys.bytes = 0, 0
	if _, err := h.TryLocate(&KeySet{Keys: [][]byte{present}}); err != ErrNotCached || fsys.reads > 0 || h.Loaded() != nil {
		t.Fatalf("got %v after %d reads, want ErrNotCached after none", err, fsys.reads)
	}
	for _, locate := range []func(*KeySet) (Spans, error){h.Locate, h.TryLocate} {
		got := append(must(locate(&KeySet{Keys: [][]byte{present}})), must(locate(&KeySet{Keys: [][]byte{absent}}))...)
		if !slices.Equal(got, Spans{{700, 701}}) || fsys.reads != 3 || fsys.bytes > 8<<10 {
			t.Fatalf("got %v from %d reads of %d bytes, want row 700 from footer, index and one block", got, fsys.reads, fsys.bytes)
		}
	}
	r := must(h.Load())
	fsys.reads = 0
	collect(t, must(r.Scan(ScanOptions{Count: true, At: math.MaxInt32})))
	for _, want := range []error{ErrNotCached, nil} {
		scan := must(r.Scan(ScanOptions{Columns: s.Columns, Only: Spans{{700, 701}}, At: rows.Births[0][700], Cached: true}))
		if _, err := scan.TryNext(); err != want || fsys.reads > 0 {
			t.Fatalf("got %v after %d reads, want %v after none", err, fsys.reads, want)
		}
		collect(t, scan)
		fsys.reads = 0
	}
}

// The small filter has more probes per byte, and displaces the large one, which came first.
func TestUncachedProbeReadsOneVerifiedPiece(t *testing.T) {
	s, r, fsys, c := uuidSchema(1), seeded(1), &meteredFS{FS: vfs.NewMem()}, cacheOf(64<<10)
	var handles []*Handle
	for _, n := range []int{40_000, 9000} {
		write(t, fsys, fmt.Sprint(n), s, uuidRows(r, s, n, 1), Options{})
		handles = append(handles, handleOf(t, fsys, fmt.Sprint(n), c))
	}
	for range 100 {
		for _, h := range handles {
			must(requestOf(s, uuidRows(r, s, 50, 1), 0, 1).find(h, nil))
		}
	}
	q := requestOf(s, uuidRows(r, s, 1, 1), 0, 1)
	for i, want := range []int{filterPiece, 0} {
		fsys.bytes = 0
		if hits := must(q.find(handles[i], nil)); len(hits) > 0 || fsys.bytes != want {
			t.Errorf("file %d: got %v from %d bytes, want no hit from %d", i, hits, fsys.bytes, want)
		}
	}
	f := must(fsys.OpenFile("40000" + KeysSuffix))
	defer f.Close()
	must(f.WriteAt(make([]byte, 50_000), int64(len(keysMagic))))
	if _, err := q.find(handles[0], nil); !errors.Is(err, ErrCorrupt) {
		t.Errorf("got %v from a zeroed filter, want ErrCorrupt", err)
	}
}

func TestFindWithAPartlyCachedFilter(t *testing.T) {
	s, fsys := uuidSchema(1), vfs.NewMem()
	rows := uuidRows(seeded(1), s, 250_000, 1)
	write(t, fsys, "1", s, rows, Options{})
	for cached, limit := range []int64{45 << 10, 200 << 10, 1 << 20} {
		h, q := handleOf(t, fsys, "1", cacheOf(limit)), requestOf(s, rows, 0, 2500)
		hits, segments := must(q.find(h, nil)), h.keys.filter.Get().segments
		if got := int(oneIf(segments[0].Get() != nil) + oneIf(segments[1].Get() != nil)); len(hits) != len(q.at) || got != cached {
			t.Errorf("got %d hits with %d segments, want %d with %d", len(hits), got, len(q.at), cached)
		}
	}
}

func TestInsertTimesInPieces(t *testing.T) {
	const n = 20_000
	s, r, fsys := uuidSchema(1), seeded(1), vfs.NewMem()
	for _, distinct := range []int{1, 3, 1000, 1 << 30} {
		rows := uuidRows(r, s, n, distinct)
		write(t, fsys, "1", s, rows, Options{})
		c, times := new(Cache), rows.Births[0]
		h := handleOf(t, fsys, "1", c)
		for range 25 {
			c.SetLimit(1 << 20 >> r.IntN(8))
			first := r.IntN(n)
			next := first + 1 + r.IntN(n-first)>>r.IntN(12)
			if got := must(h.AppendInsertTimes([]int64{0}, first, next)); !slices.Equal(got[1:], times[first:next]) {
				t.Fatalf("%d times: rows %d to %d differ", distinct, first, next)
			}
			o := ScanOptions{First: first, Next: next, After: times[r.IntN(n)] - r.Int64N(2), At: times[r.IntN(n)] + r.Int64N(2),
				Cached: r.IntN(2) == 0, Mask: func(_ int, selection []uint64) {
					if batch.CountBits(selection) == 0 {
						t.Error("got a call of Mask without rows")
					}
				}}
			var got, want []uint32
			for row, at := range times {
				if at > o.After && at <= o.At {
					want = append(want, uint32(row))
				}
			}
			set := must(h.Load())
			for _, b := range collect(t, must(set.Scan(o))) {
				got = append(got, b.Numbers...)
			}
			if !slices.Equal(must(set.BornIn(o.After+1, o.At, false)), want) ||
				!slices.Equal(got, slices.DeleteFunc(want, func(row uint32) bool { return int(row) < first || int(row) >= next })) {
				t.Fatalf("%d times: got other rows for %+v", distinct, o)
			}
		}
		_, err := h.AppendInsertTimes(nil, n, n+1)
		wantError(t, err, "want a part of 0 to 20000")
	}
}

func TestSummarize(t *testing.T) {
	s, fsys := uuidSchema(6), vfs.NewMem()
	s.Key, s.Columns[1].IsVersion = []int{0, 2}, true
	rows := uuidRows(seeded(1), s, 500, 9)
	write(t, fsys, "1", s, rows, Options{})
	got, n, err := Summarize(fsys, "1")
	keys := requestOf(s, rows, 0, 499).keys
	want := Summary{keys.At(0), keys.At(1), 1, 2401, 1, nil, open(t, fsys, "1").RowBytes(s.Columns), got.Checksum}
	for _, i := range []int{2, 1} {
		least, greatest := minMax(view[int64](rows.Batches[0].Columns[i].Values))
		want.Ranges = append(want.Ranges, ColumnRange{s.Columns[i].ID, least, greatest})
	}
	if err != nil || n != 500 || fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("got %v of %d rows (%v), want %v of 500", got, n, err, want)
	}
}

func TestFooterOfLongKeys(t *testing.T) {
	s, fsys := uuidSchema(1), vfs.NewMem()
	s.Columns[0].Type.Kind = schema.String
	b := batch.NewBuilder(s.Columns, 1)
	b.Columns[0].AppendBytes(bytes.Repeat([]byte("k"), streamBytes))
	rows := &Rows{Batches: []*batch.Batch{new(b.View())}, Refs: []Ref{{}}, Births: [][]int64{{1}}}
	write(t, fsys, "1", s, rows, Options{})
	if err := readEverything(handleOf(t, fsys, "1", nil), s, rows); err != nil {
		t.Fatal(err)
	}
	d := must(vfs.ReadFile(fsys, "1"+KeysSuffix))
	d[len(d)-keysEnd]++
	put(t, fsys, "1"+KeysSuffix, d)
	wantError(t, Verify(fsys, "1"), "length of the footer")
}

func liveBytes() int64 {
	var m runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&m)
	return int64(m.HeapAlloc)
}

func TestCacheChargesWhatItHolds(t *testing.T) {
	s, fsys, c := uuidSchema(6), vfs.NewMem(), cacheOf(1<<30)
	rows := uuidRows(seeded(1), s, 20_000, 100)
	write(t, fsys, "1", s, rows, Options{GroupRows: 10_000})
	o, q := handleOptions(t, fsys, "1", c), requestOf(s, rows, 0, 1000)
	for name, load := range map[string]func(*Handle){"footers": func(h *Handle) { must(h.Load()) },
		"keys": func(h *Handle) { must(q.find(h, must(q.find(h, nil)))) }} {
		c.SetLimit(1 << 30)
		for range 50 {
			load(NewHandle(fsys, "1", o))
		}
		runtime.GC() // empties the pools
		charged, before := c.Stats().Bytes, liveBytes()
		c.SetLimit(0)
		if held := before - liveBytes(); held > charged*11/10 || held < charged/2 {
			t.Errorf("%s: got %d bytes, want about the %d that are charged", name, held, charged)
		}
	}
	runtime.KeepAlive(fsys)
}

// withValidSums returns a key file with the sections of f, and checksums that match its bytes.
func withValidSums(d []byte, f *keyFooter) []byte {
	footer := d[len(d)-keysEnd-keysFooter-len(f.lo)-len(f.hi) : len(d)-keysEnd+4]
	for i, s := range f.sections {
		binary.LittleEndian.PutUint32(footer[footerHead+i*sectionEntry+16:], crc32.Checksum(d[s.off:][:s.padded()], castagnoli))
	}
	binary.LittleEndian.PutUint32(d[len(d)-keysEnd+4:], crc32.Checksum(footer, castagnoli))
	return d
}

func TestVerifyChecksEachPartOfTheFilter(t *testing.T) {
	s, fsys := uuidSchema(1), vfs.NewMem()
	write(t, fsys, "1", s, uuidRows(seeded(1), s, 1000, 5), Options{})
	r, good := must(openFooters(fsys, "1")), must(vfs.ReadFile(fsys, "1"+KeysSuffix))
	if err := r.verifyKeys(nil, 512); err != nil {
		t.Fatal(err)
	}
	for _, at := range []int{0, 512, 1248} {
		bad := slices.Clone(good)
		clear(bad[len(keysMagic)+at:][:32])
		put(t, fsys, "1"+KeysSuffix, withValidSums(bad, r.footer))
		wantError(t, must(openFooters(fsys, "1")).verifyKeys(nil, 512), "Bloom filter without its key")
	}
}

// FuzzKeys changes a key file and repairs its checksums. Reads must not panic, and must find all
// keys if Verify accepts the file.
func FuzzKeys(f *testing.F) {
	s, fsys := uuidSchema(1), vfs.NewMem()
	rows := uuidRows(seeded(1), s, 260, 5)
	write(f, fsys, "1", s, rows, Options{})
	q, footer, good := requestOf(s, rows, 0, 1), must(openFooters(fsys, "1")).footer, must(vfs.ReadFile(fsys, "1"+KeysSuffix))
	for i := range uint(32) {
		f.Add(uint(footer.sections[sectionIndex].off)+3*i, []byte{0xff})
		f.Add(uint(footer.sections[sectionInsertTimes].off)+i, []byte{0xff})
		f.Add(uint(len(good))-keysEnd-8*i, []byte{0xff})
	}
	f.Fuzz(func(t *testing.T, at uint, change []byte) {
		bad := slices.Clone(good)
		copy(bad[at%uint(len(bad)):], change)
		put(t, fsys, "1"+KeysSuffix, withValidSums(bad, footer))
		h := NewHandle(fsys, "1", HandleOptions{Rows: footer.rows, ParquetSize: footer.parquet, KeysSize: int64(len(bad)),
			Checksum: binary.LittleEndian.Uint32(bad[len(bad)-keysEnd+4:]), Cache: cacheOf(1 << 20)})
		defer h.Close()
		hits, errFind := q.find(h, nil)
		_, err := h.AppendInsertTimes(nil, 0, footer.rows)
		if Verify(fsys, "1") == nil && (cmp.Or(errFind, err) != nil || len(hits) != footer.rows) {
			t.Errorf("got %d hits and %v from a verified file, want %d", len(hits), cmp.Or(errFind, err), footer.rows)
		}
	})
}
