package rowset

import (
	"fmt"
	"io"
	"syscall"
	"testing"
	"time"

	"nyala/store/batch"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// sink discards writes, so that encoding benchmarks do not measure a disk.
type sink struct{ vfs.FS }

type sinkFile struct{ vfs.File }

func (sink) Create(string) (vfs.File, error)              { return sinkFile{}, nil }
func (sink) OpenFile(string) (vfs.File, error)            { return sinkFile{}, nil }
func (sinkFile) WriteAt(p []byte, off int64) (int, error) { return len(p), nil }
func (sinkFile) Close() error                             { return nil }
func (sinkFile) Sync() error                              { return nil }

const benchRows = 400_000

func benchEvents(b *testing.B) (*schema.Schema, *Rows) {
	return eventSchema(), eventRows(b, benchRows, 4000)
}

func BenchmarkWrite(b *testing.B) {
	s, rows := benchEvents(b)
	keys := make([]*batch.Keys, len(rows.Batches))
	for i, x := range rows.Batches {
		keys[i] = batch.NewKeys(s)
		keys[i].Append(x, 0, x.Rows)
	}
	for _, c := range []struct {
		name  string
		level Level
	}{{"zstd", Fastest}, {"default", Default}, {"none", levelNone}} {
		b.Run(c.name, func(b *testing.B) {
			w, err := NewWriter(s, Options{Level: c.level})
			if err != nil {
				b.Fatal(err)
			}
			var out *Written
			b.ReportAllocs()
			started := cpuTime()
			for b.Loop() {
				if out, err = w.Write(sink{}, "x", rows); err != nil {
					b.Fatal(err)
				}
			}
			per(b, started, benchRows)
			b.ReportMetric(float64(out.Parquet.Size)/benchRows, "B/row")
			b.ReportMetric(float64(out.Keys.Size)/benchRows, "keysB/row")
		})
	}
	b.Run("small", func(b *testing.B) { // files of the size that 256 tablets write, together larger than the caches
		const files, fileRows = 28, 14_000
		var many [files]*Rows
		for i := range many {
			many[i] = eventRows(b, fileRows, 390)
		}
		w, err := NewWriter(s, Options{})
		if err != nil {
			b.Fatal(err)
		}
		started := cpuTime()
		for i := 0; b.Loop(); i++ {
			if _, err := w.Write(sink{}, "x", many[i%files]); err != nil {
				b.Fatal(err)
			}
		}
		per(b, started, fileRows)
	})
	b.Run("keys", func(b *testing.B) {
		w, _ := NewWriter(s, Options{})
		started := cpuTime()
		for b.Loop() {
			if err := w.keys.addAll(rows); err != nil {
				b.Fatal(err)
			}
			if _, err := w.keys.finish(sinkFile{}, &w.keys.times, FileInfo{}, 0, w.parquet); err != nil {
				b.Fatal(err)
			}
		}
		per(b, started, benchRows)
	})
}

// per reports the time per row, and the CPU time, which is less sensitive to other load. Both are
// measured from started.
func per(b *testing.B, started time.Duration, rows int) {
	n := float64(b.N) * float64(rows)
	b.ReportMetric(float64(b.Elapsed().Nanoseconds())/n, "ns/row")
	b.ReportMetric(float64(cpuTime()-started)/n, "cpu-ns/row")
}

func cpuTime() time.Duration {
	var u syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_SELF, &u) != nil {
		return 0
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// BenchmarkColumn writes one column at a time.
func BenchmarkColumn(b *testing.B) {
	s, rows := benchEvents(b)
	for i := range s.Columns {
		one := &schema.Schema{Version: 1, Buckets: 1, Columns: s.Columns[i : i+1]}
		if i < 3 {
			one.Key = []int{0}
		}
		b.Run(s.Columns[i].Name, func(b *testing.B) {
			w, err := newParquetWriter(Fastest)
			if err == nil {
				err = w.setSchema(one, nil)
			}
			if err != nil {
				b.Fatal(err)
			}
			var info FileInfo
			started := cpuTime()
			for b.Loop() {
				w.begin(sinkFile{}, false)
				if err := w.writeGroup(rows.Batches, rows.Refs); err != nil {
					b.Fatal(err)
				}
				info, _ = w.end()
			}
			per(b, started, benchRows)
			b.ReportMetric(float64(info.Size)/benchRows, "B/row")
		})
	}
}

func BenchmarkScan(b *testing.B) {
	s, rows := benchEvents(b)
	fsys := vfs.NewMem()
	write(b, fsys, "1", s, rows, Options{})
	r := open(b, fsys, "1")
	country, _ := NewFilter([]Predicate{{Column: 8, Op: Equal, Values: []schema.Value{{Bytes: []byte("CN")}}}}, s.Columns)
	for _, c := range []struct {
		name string
		o    ScanOptions
	}{{"all", ScanOptions{Columns: s.Columns}}, {"three", ScanOptions{Columns: s.Columns[7:10]}},
		{"where", ScanOptions{Columns: s.Columns[8:10], Where: country}}} {
		b.Run(c.name, func(b *testing.B) {
			b.ReportAllocs()
			started := cpuTime()
			for b.Loop() {
				scan, err := r.Scan(c.o)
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

func BenchmarkLookup(b *testing.B) {
	s, rows := benchEvents(b)
	fsys := vfs.NewMem()
	write(b, fsys, "1", s, rows, Options{})
	r := open(b, fsys, "1")
	keys, absent := batch.NewKeys(s), batch.NewKeys(s)
	var sparse []uint32
	for i := 0; i < benchRows; i += 100 { // every hundredth row
		sparse = append(sparse, uint32(i))
	}
	for _, i := range sparse {
		ref := rows.Refs[i]
		keys.Append(rows.Batches[ref.Batch], int(ref.Row), int(ref.Row)+1)
	}
	absent.Data = append(absent.Data, keys.Data...)
	for i := range absent.Len() {
		absent.At(i)[absent.Width-1] ^= 1 // odd ids do not exist
	}
	for _, c := range []struct {
		name string
		keys *batch.Keys
	}{{"hit", keys}, {"absent", absent}} {
		hashes := hashesOf(c.keys)
		b.Run(c.name, func(b *testing.B) {
			var hits []Hit
			at := allPositions(c.keys)
			started := cpuTime()
			for b.Loop() {
				hits, _ = r.handle.Find(c.keys, hashes, at, hits[:0])
			}
			per(b, started, c.keys.Len())
			b.ReportMetric(float64(len(hits))/float64(c.keys.Len()), "hits/key")
		})
	}
}

// BenchmarkNested reports the time for each value of a list of three structs, narrow or wide.
func BenchmarkNested(b *testing.B) {
	const values = 1_200_000
	for _, width := range []int{4, 400} {
		s, fsys, r := tableOf(schema.ListOf(wideStruct(width))), vfs.NewMem(), seeded(1)
		cells := make([][]byte, values/3/width)
		for i := range 3 * len(cells) {
			var item []byte
			for _, f := range s.Columns[0].Element().Fields {
				item = schema.AppendItem(schema.AppendFieldID(item, f.ID), schema.AppendLeaf(nil, f.Type, schema.Value{Int: r.Int64N(1e6)}))
			}
			cells[i/3] = schema.AppendItem(cells[i/3], item)
		}
		rows := rowsOf(s, cells...)
		write(b, fsys, "1", s, rows, Options{})
		set := open(b, fsys, "1")
		w, _ := NewWriter(s, Options{})
		run := func(name string, f func() error) {
			b.Run(fmt.Sprint(name, width), func(b *testing.B) {
				started := cpuTime()
				for b.Loop() {
					if err := f(); err != nil {
						b.Fatal(err)
					}
				}
				per(b, started, values)
			})
		}
		run("write", func() error { _, err := w.Write(sink{}, "x", rows); return err })
		run("merge", func() error { _, err := w.mergeOne(b.Context(), sink{}, "x", []Input{{RowSet: set}}); return err })
		run("scan", func() error { scan, err := set.Scan(ScanOptions{Columns: s.Columns}); collect(b, scan); return err })
	}
}
