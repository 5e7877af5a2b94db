//go:build external

package engines

// What scheduled exports cost their writer and their readers after a long time.

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/test/internal/self"
)

var exportBinary = flag.String("exports.binary", "", "the absolute path of a nyala to measure instead of the working tree")

const agedExports = 200

// The tables of the benchmarks have the same name and columns, so that they share their rows and their query.
const (
	benchColumns = `
exports: [{table: events, to: DESTINATION, every: 1d}]
tables:
  - name: events
    columns: [{name: t, type: timestamp}, {name: id, type: int64}, {name: user_id, type: int64}, {name: kind, type: string},
      {name: url, type: string}, {name: session, type: string}, {name: country, type: string}, {name: amount, type: int64}]
`
	benchEvents = benchColumns + `
    primary_key: [t, id]
    hash: {columns: [id], buckets: %d}
    range: {column: t, every: 1d}
`
	benchUsers = benchColumns + `
    primary_key: [id]
    hash: {columns: [id], buckets: 4}
`
)

// exportBench is a node with the table events, and a meter of the bytes at its destination.
type exportBench struct {
	*exportNode
	b      *testing.B
	random *rand.Rand
	seen   map[string]time.Time // when each file at the destination was last written; newBytes updates it
}

// BenchmarkAgedExport compares an export that has run 200 times with a one-time export of the same rows.
// Run it with -benchtime 1x.
func BenchmarkAgedExport(b *testing.B) {
	b.Run("5MB-inserts", func(b *testing.B) { benchmarkAgedEvents(b, 950, 0) })
	b.Run("5MB-changes", func(b *testing.B) { benchmarkAgedEvents(b, 950, 9*day) })
	b.Run("125MB-recent-changes", func(b *testing.B) { benchmarkAgedEvents(b, 24_000, 6*time.Hour) })
	b.Run("125MB-changes", func(b *testing.B) { benchmarkAgedEvents(b, 24_000, 9*day) })
	b.Run("users", benchmarkAgedUsers)
}

// benchmarkAgedEvents lets the events' time advance through nine days, and end now. Unless reach is 0, each
// export has 3 % late rows and 2 % updates, which are spread evenly over that much of the past. The worst case is
// the entire past, because no range then stays unchanged.
func benchmarkAgedEvents(b *testing.B, rowsPerExport int, reach time.Duration) {
	e := startExportBench(b, fmt.Sprintf(benchEvents, 4))
	now := time.Now()
	start := now.Truncate(day).Add(-8 * day)
	gap := now.Sub(start) / time.Duration(agedExports*rowsPerExport)
	reachRows := int(reach / gap)
	before := func(id int) int { return id - e.random.IntN(min(id, reachRows)+1) }

	var times []time.Time // by id
	e.age(func() (rows []byte) {
		exported := len(times)
		for id := exported; id < exported+rowsPerExport; id++ {
			position := id
			if e.random.IntN(100) < 3 {
				position = before(id)
			}
			times = append(times, start.Add(time.Duration(position)*gap))
			rows = e.appendRow(rows, times[id], id)
		}
		for range min(exported, reachRows, rowsPerExport*2/100) {
			id := before(exported - 1)
			rows = e.appendRow(rows, times[id], id)
		}
		return rows
	})
}

func benchmarkAgedUsers(b *testing.B) {
	const users, updatesPerExport = 20_000, 200
	e := startExportBench(b, benchUsers)
	var all []byte
	for id := range users {
		all = e.appendRow(all, time.Now(), id)
	}
	e.writeRows("events", "upsert", all)

	e.age(func() (rows []byte) {
		for range updatesPerExport {
			rows = e.appendRow(rows, time.Now(), e.random.IntN(users))
		}
		return rows
	})
}

// age writes and exports each batch of rows, and then reports the export's files and what a query costs.
func (e *exportBench) age(nextRows func() []byte) {
	var written int64
	var took time.Duration
	for range agedExports {
		e.writeRows("events", "upsert", nextRows())
		bytes, elapsed := e.measureExport()
		written += bytes
		took += elapsed
	}
	e.b.ReportMetric(float64(written)/1e6, "written-MB")
	e.b.ReportMetric(took.Seconds()*1000/agedExports, "ms/export")
	e.b.ReportMetric(e.total("total-data-files"), "data-files")
	e.b.ReportMetric(e.total("total-delete-files"), "delete-files")

	// The node must not compete with DuckDB, nor export again.
	plain := filepath.Join(e.Dir, "plain")
	e.Nyala(e.b, "export", "events", "--to", plain)
	e.Close()

	cmd := python(e.b, "requirements-duckdb.txt", "-B", "export_bench.py", e.location("events"), filepath.Join(plain, "events"))
	cmd.Stderr = os.Stderr
	out, err := cmd.Output()
	rig.Check(e.b, err)
	var metrics map[string]float64
	rig.Check(e.b, json.Unmarshal(out, &metrics))
	for unit, value := range metrics {
		e.b.ReportMetric(value, unit)
	}
}

// BenchmarkExportOfOneRow shows whether an export's cost follows the change or the table's size. Run it with
// -benchtime 1x.
func BenchmarkExportOfOneRow(b *testing.B) {
	for _, files := range []int{50, 5000} {
		b.Run(fmt.Sprint("files-", files), func(b *testing.B) { benchmarkOneRow(b, files) })
	}
}

func benchmarkOneRow(b *testing.B, files int) {
	const buckets, rowsPerDay, repeats = 5, 40, 5
	e := startExportBench(b, fmt.Sprintf(benchEvents, buckets))
	today := time.Now().Truncate(day)

	// Each tablet gets a few rows, and so one file. The second export finds the past ranges unchanged.
	var rows []byte
	for age := range files / buckets {
		for id := range rowsPerDay {
			rows = e.appendRow(rows, today.Add(-time.Duration(age)*day), id)
		}
		if age%10 == 9 {
			e.writeRows("events", "upsert", rows)
			rows = nil
		}
	}
	e.export()
	e.measureExport()
	if got := e.total("total-data-files"); got != float64(files) {
		b.Fatalf("got %v data files, want %d", got, files)
	}

	// A late row can also cost something in the next export, which finds its range unchanged again.
	samples := map[string][]float64{}
	measure := func(name string) {
		bytes, took := e.measureExport()
		samples[name+"-kB"] = append(samples[name+"-kB"], float64(bytes)/1e3)
		samples[name+"-ms"] = append(samples[name+"-ms"], took.Seconds()*1000)
	}
	for i := range repeats {
		e.writeRows("events", "upsert", e.appendRow(nil, today, rowsPerDay+i))
		measure("newest")
		age := (i + 1) * (files/buckets - 1) / repeats
		e.writeRows("events", "upsert", e.appendRow(nil, today.Add(-time.Duration(age)*day), rowsPerDay))
		measure("late")
		measure("after-late")
	}
	for unit, values := range samples {
		slices.Sort(values)
		b.ReportMetric(values[repeats/2], unit)
	}
}

func startExportBench(b *testing.B, definition string) *exportBench {
	binary := cmp.Or(*exportBinary, self.Binary(b))
	e := &exportBench{startExportNode(b, binary, definition), b, rand.New(rand.NewPCG(1, 2)), map[string]time.Time{}}
	e.newBytes()
	b.ReportMetric(0, "ns/op") // which would include the set-up
	return e
}

// appendRow appends a row with random values. It takes about 21 bytes in a large Parquet file.
func (e *exportBench) appendRow(rows []byte, at time.Time, id int) []byte {
	const row = `{"t":%q,"id":%d,"user_id":%d,"kind":"kind%d","url":"/items/%d","session":"%016x","country":"c%d","amount":%d}` + "\n"
	r := e.random
	return fmt.Appendf(rows, row, at.UTC().Format("2006-01-02T15:04:05.000000Z"), id, r.IntN(1e6), r.IntN(7), r.IntN(1e5), r.Uint64(),
		r.IntN(50), r.IntN(1e4))
}

// measureExport runs an export, and returns the size of the files that it has left, and its duration.
func (e *exportBench) measureExport() (bytes int64, took time.Duration) {
	began := time.Now()
	e.export()
	took = time.Since(began)
	return e.newBytes(), took
}

// newBytes returns the size of the files at the destination that were written since the last call.
func (e *exportBench) newBytes() (sum int64) {
	rig.Check(e.b, filepath.Walk(e.destination, func(path string, file fs.FileInfo, err error) error {
		if err == nil && !file.IsDir() && !e.seen[path].Equal(file.ModTime()) {
			e.seen[path] = file.ModTime()
			sum += file.Size()
		}
		return err
	}))
	return sum
}

// total returns a number in the summary of the current snapshot.
func (e *exportBench) total(key string) float64 {
	return rig.Must(strconv.ParseFloat(e.current("events").Summary[key], 64))
}
