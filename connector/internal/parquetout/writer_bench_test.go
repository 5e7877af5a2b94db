package parquetout

import (
	"fmt"
	"io"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
)

const (
	benchBatchRows = 8192
	benchRows      = 50 * benchBatchRows
)

// events returns page views in the order of their key, which is the first three columns.
func events() (*schema.Schema, []*batch.Batch) {
	columns := numbered("int32", "timestamp", "int64", "int64", "uuid", "string", "string", "string", "int32", "decimal(9,2)")
	r := rand.New(rand.NewPCG(1, 1))
	popular := rand.NewZipf(r, 1.1, 1, 100_000)
	return benchBatches(columns, 3, func(i int, c []batch.ColumnBuilder) {
		user := r.Uint64N(200_000)
		c[0].AppendInt(int64(i / 50_000))
		c[1].AppendInt(1_800_000_000_000_000 + int64(i%50_000)*70_000 + r.Int64N(70)*1000)
		c[2].AppendInt(int64(i%50_000)*8 + r.Int64N(8))
		c[3].AppendInt(int64(user))
		c[4].AppendFixed16([16]byte(batch.BytesOf([]uint64{r.Uint64(), r.Uint64()})))
		c[5].AppendBytes(fmt.Appendf(nil, "https://shop.example.com/products/%d?from=%d", popular.Uint64(), r.IntN(20)))
		c[6].AppendBytes(fmt.Appendf(nil, "country-%d", popular.Uint64()%50))
		c[7].AppendBytes(fmt.Appendf(nil, "%016x", r.Uint64()))
		c[8].AppendInt(r.Int64N(5000))
		if r.IntN(10) == 0 {
			c[9].AppendInt(r.Int64N(100_000))
		} else {
			c[9].AppendNull()
		}
	})
}

// readings returns a counter for each device and second. Delta encodings are at their best here.
func readings() (*schema.Schema, []*batch.Batch) {
	r, total := rand.New(rand.NewPCG(1, 1)), int64(0)
	return benchBatches(numbered("int64", "timestamp", "int64"), 2, func(i int, c []batch.ColumnBuilder) {
		total += r.Int64N(100)
		c[0].AppendInt(int64(i / 86_400))
		c[1].AppendInt(1_800_000_000_000_000 + int64(i%86_400)*1_000_000)
		c[2].AppendInt(total)
	})
}

func benchBatches(columns []schema.Column, keys int, appendRow func(i int, c []batch.ColumnBuilder)) (*schema.Schema, []*batch.Batch) {
	s := &schema.Schema{Version: 1, Buckets: 1, Columns: columns}
	for k := range keys {
		s.Key = append(s.Key, k)
		columns[k].Nullable = false
	}

	var batches []*batch.Batch
	for first := 0; first < benchRows; first += benchBatchRows {
		b := batch.NewBuilder(columns, benchBatchRows)
		for i := range benchBatchRows {
			appendRow(first+i, b.Columns)
		}
		batches = append(batches, new(b.View()))
	}
	return s, batches
}

func cpuTime() time.Duration {
	var usage syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

type benchWriter interface {
	Append(*batch.Batch, []uint32) error
	Finish(...rowset.Pair) (rowset.FileInfo, error)
}

// BenchmarkWrite compares a Writer with the encodings of the tablets.
func BenchmarkWrite(b *testing.B) {
	selection := make([]uint32, benchBatchRows)
	for i := range selection {
		selection[i] = uint32(i)
	}

	for _, table := range []struct {
		name string
		rows func() (*schema.Schema, []*batch.Batch)
	}{{"events", events}, {"readings", readings}} {
		s, batches := table.rows()
		run := func(name string, rows []uint32, start func() benchWriter) {
			b.Run(table.name+"/"+name, func(b *testing.B) {
				var info rowset.FileInfo
				began := cpuTime()
				for b.Loop() {
					w := start()
					for _, some := range batches {
						must(0, w.Append(some, rows))
					}
					info = must(w.Finish())
				}
				b.ReportMetric(float64(cpuTime()-began)/float64(b.N)/benchRows, "cpu-ns/row")
				b.ReportMetric(float64(info.Size)/benchRows, "B/row")
			})
		}
		with := func(o Options) func() benchWriter {
			return func() benchWriter { return must(NewWriter(io.Discard, s.Columns, o)) }
		}

		run("tablet", nil, func() benchWriter {
			return must(rowset.NewStreamTo(io.Discard, s, rowset.Options{Level: rowset.Default, SHA256: true}))
		})
		run("default", nil, with(Options{}))
		run("selected", selection, with(Options{}))
		run("fast", nil, with(Options{Fast: true}))
		run("hive", nil, with(Options{TextUUID: true, Int96: true, Snappy: true}))
	}
}
