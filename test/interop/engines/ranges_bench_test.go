//go:build external

package engines

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/test/internal/rig"
)

var (
	rangeBuckets = flag.Int("ranges.buckets", 1, "tablets in each range of BenchmarkRanges")
	hourRows     = flag.Int("ranges.hour", 100_000, "rows in its last hour")
	otherBinary  = flag.String("ranges.other", "", "a binary of the same data format, which takes turns with this one")
)

const updatedTable = `
tables:
  - name: events
    columns: [{name: id, type: int64}, {name: version, type: int64}]
    primary_key: [id]
    hash: {columns: [id], buckets: 1}
`

const rangedTable = `
  - name: days%d
    columns: [{name: t, type: timestamp}, {name: id, type: int64}, {name: tenant, type: int32}, {name: kind, type: string},
      {name: url, type: string}, {name: amount, type: float64}, {name: country, type: string, nullable: true}]
    primary_key: [t, id]
    hash: {columns: [id], buckets: %d}
    range: {column: t, every: 1d}
`

// timer measures DuckDB's queries of one node. It needs Linux.
type timer struct {
	*cluster
	duckdb  *engine
	samples map[string][][3]time.Duration // the elapsed time, and the CPU times of DuckDB and of the node
}

// BenchmarkRanges queries the last hour and all rows of tables with 7 and 730 daily ranges. It first
// waits over ten minutes for them to sleep. Run it with -benchtime 1x.
func BenchmarkRanges(b *testing.B) {
	r := startTimer(b, updatedTable+fmt.Sprintf(rangedTable+rangedTable, 7, *rangeBuckets, 730, *rangeBuckets))
	hour, sizes := time.Now().Add(-time.Hour), []int{7, 730}
	for _, days := range sizes {
		table := fmt.Sprint("days", days)
		r.writeEvents(table, hour, time.Hour, *hourRows)
		r.tablets("flush", table)
		r.writeEvents(table, hour.Truncate(day).Add(-time.Duration(days-1)*day), time.Duration(days-1)*day, 500*(days-1))
	}
	for _, days := range sizes {
		r.awaitAsleep(fmt.Sprint("days", days), (days-2)**rangeBuckets)
	}
	const all = "select kind, count(*), sum(amount) from TABLE group by 1"
	last := strings.Replace(all, "group", hour.UTC().Format("where t >= '2006-01-02 15:04:05+00' group"), 1)
	r.measure("this, days730, last hour, first ever", "days730", last)
	r.inTurns(func(label, binary string) {
		for _, days := range sizes {
			table := fmt.Sprint("days", days)
			r.restart(binary)
			r.measure(label+", "+table+", last hour, restarted", table, last)
			for range 3 {
				r.measure(label+", "+table+", last hour", table, last)
			}
			r.measure(label+", "+table+", all rows, uncached", table, all)
			r.measure(label+", "+table+", all rows", table, all)
		}
	})
}

// BenchmarkUpdates queries a file of a million rows, of which a quarter were replaced in three flushes:
// while it is idle, and after each 1,000 further updates. Run it with -benchtime 1x.
func BenchmarkUpdates(b *testing.B) {
	const rows, sql = 1_000_000, "select sum(version) from TABLE"
	r := startTimer(b, updatedTable)
	for i, step := range []int{1, 5, 20, 60} {
		r.writeVersions(i, rows, step, i)
		r.tablets("flush", "events")
		if i == 0 {
			r.tablets("compact", "events")
		}
	}
	first := 0
	r.inTurns(func(label, binary string) {
		r.restart(binary)
		r.measure(label+", restarted", "events", sql)
		for range 3 {
			r.measure(label+", idle", "events", sql)
			first += 5
			r.writeVersions(first, rows, 1000, first)
			r.measure(label+", updated", "events", sql)
		}
	})
}

func startTimer(b *testing.B, tables string) *timer {
	c := newCluster(b, 1)
	c.balancer = c.Nodes[0].HTTP
	c.startNodes(tables)
	c.awaitCount("events", 0)
	return &timer{c, startEngine(b, "requirements-duckdb.txt", "duckdb", c.balancer), map[string][][3]time.Duration{}}
}

func (r *timer) writeEvents(table string, from time.Time, span time.Duration, rows int) {
	var body []byte
	for i := range rows {
		body = fmt.Appendf(body, `{"t":%d,"id":%d,"tenant":%d,"kind":"kind%d","url":"/items/%d","amount":%d.5,"country":"c%d"}`+"\n",
			from.Add(span/time.Duration(rows)*time.Duration(i)).UnixMilli(), i, i%64, i%7, i*7919%100_003, i%1000, i%50)
		if len(body) > 1<<20 || i == rows-1 {
			r.writeRows(table, "upsert", body)
			body = nil
		}
	}
}

// inTurns runs rounds with each binary, and prints the medians.
func (r *timer) inTurns(round func(label, binary string)) {
	for range 7 {
		round("this", r.Binary)
		if *otherBinary != "" {
			round("other", *otherBinary)
		}
	}
	fmt.Printf("\n%-42s%12s%12s%12s\n", "median milliseconds", "elapsed", "DuckDB CPU", "node CPU")
	for _, name := range slices.Sorted(maps.Keys(r.samples)) {
		fmt.Printf("%-42s", name)
		all := r.samples[name]
		for i := range all[0] {
			slices.SortFunc(all, func(a, b [3]time.Duration) int { return cmp.Compare(a[i], b[i]) })
			fmt.Printf("%12.1f", all[len(all)/2][i].Seconds()*1000)
		}
		fmt.Println()
	}
}

// restart restarts the node, and gives DuckDB a new session without caches.
func (r *timer) restart(binary string) {
	rig.Check(r.t, r.Nodes[0].Node.Stop(time.Minute))
	r.start(binary)
}

func (r *timer) start(binary string) {
	rig.Check(r.t, r.Nodes[0].Node.Start(binary, r.Config))
	r.AwaitReady(r.t)
	_, err := r.duckdb.query(request{SQL: "select 1", Login: &login{URL: "http://" + r.balancer + "/iceberg"}})
	rig.Check(r.t, err)
}

// measure runs a query early in the next second, so that it needs a new snapshot.
func (r *timer) measure(name, table, sql string) {
	time.Sleep(time.Until(time.Now().Truncate(time.Second).Add(1050 * time.Millisecond)))
	duckdb, node, began := r.cpuOf(r.duckdb.pid), r.cpuOf(r.Nodes[0].PID()), time.Now()
	_, err := r.duckdb.query(request{Table: table, SQL: sql})
	rig.Check(r.t, err)
	sample := [3]time.Duration{time.Since(began), r.cpuOf(r.duckdb.pid) - duckdb, r.cpuOf(r.Nodes[0].PID()) - node}
	r.samples[name] = append(r.samples[name], sample)
}

// cpuOf sums the CPU time of a process's threads. /proc/PID/stat has only hundredths of a second.
func (r *timer) cpuOf(pid int) (sum time.Duration) {
	threads, _ := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/schedstat", pid))
	for _, name := range threads {
		var used time.Duration
		text, _ := os.ReadFile(name) // the thread may have ended
		fmt.Sscan(string(text), &used)
		sum += used
	}
	if sum == 0 {
		r.t.Fatal("this system does not report the CPU time of threads")
	}
	return sum
}
