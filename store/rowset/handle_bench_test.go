package rowset

import (
	"cmp"
	"errors"
	"fmt"
	"runtime"
	"testing"

	"nyala/store/vfs"
)

// BenchmarkFind looks up random keys in ten overlapping files of three sizes, which have 2.7 MB of
// filters. A row is one key in all files.
func BenchmarkFind(b *testing.B) {
	s, r, dir, fsys := uuidSchema(1), seeded(1), b.TempDir(), &meteredFS{FS: vfs.NewPool(vfs.OS(), 100)}
	var bases []string
	var oldest *Rows
	for i := range 10 {
		oldest, bases = uuidRows(r, s, 27_000<<(2*min(i/3, 2)), 100), append(bases, fmt.Sprint(dir, "/", i))
		write(b, fsys, bases[i], s, oldest, Options{})
	}
	absent := uuidRows(r, s, len(oldest.Refs), 1)
	for _, c := range []struct {
		name  string
		rows  *Rows
		keys  int
		limit int64
	}{{"absent/cached", absent, 1000, 1 << 30}, {"absent/half/30", absent, 30, 1400 << 10}, {"absent/half/1000", absent, 1000, 1400 << 10},
		{"update/cached", oldest, 1000, 1 << 30}, {"update/filters", oldest, 1000, 4 << 20}} {
		b.Run(c.name, func(b *testing.B) {
			var handles []*Handle
			var requests []request
			var hits []Hit
			cache := cacheOf(c.limit)
			for _, base := range bases {
				handles = append(handles, handleOf(b, fsys, base, cache))
			}
			find := func(q request) {
				for _, h := range handles {
					hits = must(q.find(h, hits))
				}
			}
			for i, stride := 0, len(c.rows.Refs)/c.keys; i < stride; i += 8 {
				requests = append(requests, requestOf(s, c.rows, i, stride))
				find(requests[len(requests)-1])
			}
			b.ReportAllocs()
			started, reads := cpuTime(), fsys.reads
			for i := 0; b.Loop(); i++ {
				find(requests[i%len(requests)])
			}
			per(b, started, c.keys)
			b.ReportMetric(float64(fsys.reads-reads)/float64(b.N*c.keys), "reads/row")
		})
	}
}

// BenchmarkCompaction merges, verifies and orders rows with random keys, as a compaction does. It
// also reports the peak memory.
func BenchmarkCompaction(b *testing.B) {
	for _, c := range []struct{ files, rows, times int }{{4, 600_000, 20_000}, {16, 2_000_000, 1 << 30}} {
		b.Run(fmt.Sprint(c.files), func(b *testing.B) {
			s, r, dir, fsys := uuidSchema(6), seeded(1), b.TempDir()+"/", vfs.OS()
			var inputs []Input
			for i := range c.files {
				write(b, fsys, fmt.Sprint(dir, i), s, uuidRows(r, s, c.rows/c.files, c.times), Options{})
				inputs = append(inputs, Input{RowSet: must(handleOf(b, fsys, fmt.Sprint(dir, i), cacheOf(1<<20)).Load())})
			}
			compact := func(step Step) {
				base := func(i int) string { return dir + outputName(i) }
				err := must(NewWriter(s, Options{Step: step})).MergeInto(b.Context(), fsys, inputs, c.rows, base,
					func(i int, out *Written) error { return errors.Join(out.Sync(), VerifyInSteps(fsys, base(i), step)) })
				if err := cmp.Or(err, Order(b.Context(), inputs, func(int, uint32) error { return nil })); err != nil {
					b.Fatal(err)
				}
			}
			runtime.GC()
			before, peak, steps := liveBytes(), int64(0), 0
			compact(func() {
				steps++
				if steps%500 == 0 {
					peak = max(peak, liveBytes()-before)
				}
			})
			b.ReportAllocs()
			started := cpuTime()
			for b.Loop() {
				compact(nil)
			}
			per(b, started, c.rows)
			b.ReportMetric(float64(peak)/(1<<20), "peak-MiB")
			b.ReportMetric(float64(MergeIntoBytes(inputs, c.rows))/(1<<20), "estimate-MiB")
		})
	}
}
