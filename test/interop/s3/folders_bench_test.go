//go:build external

package s3

import (
	"bytes"
	"flag"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

var (
	periodRows = flag.Int("folders.rows", 10_000_000, "rows in the period of BenchmarkPublishPeriod")
	yearDays   = flag.Int("folders.days", 365, "days of hourly folders in BenchmarkQuietYear")
)

// withoutCold returns the table of the visits, whose ranges all stay on the nodes.
func withoutCold(buckets int) string {
	table := strings.Replace(visitsTable, ", cold: {after: 2d, to: 'COLD'}", ", past: 1000d", 1)
	return table + fmt.Sprintf("    hash: {columns: [id], buckets: %d}\n", buckets)
}

// BenchmarkPublishPeriod writes one day as a one-time export and as a folder in turn, each to a directory
// and after a restart. It reports the ratio of the medians of three rounds, and the highest resident memory
// of the node while it publishes. The folder's time runs from nyala apply to the marker.
func BenchmarkPublishPeriod(b *testing.B) {
	dir := b.TempDir()
	s := &coldSite{site: site{b, rig.NewCluster(b, rig.Options{
		Memory: "1GiB", Destinations: []string{"'" + dir + "'"}, Definition: withoutCold(4), Timeout: 10 * time.Minute,
	})}}
	s.start()
	s.loadVisits(2, *periodRows)
	s.run("tablet compact events")

	timed := func(work func()) float64 {
		s.restart()
		began := time.Now()
		work()
		return time.Since(began).Seconds()
	}

	var once, published []float64
	var peakMiB int
	for round := range 3 {
		once = append(once, timed(func() { s.run("export events --to", fmt.Sprint(dir, "/once", round)) }))

		to := fmt.Sprint(dir, "/folders", round)
		published = append(published, timed(func() {
			s.apply(withoutCold(4) + "exports: [{table: events, format: parquet, by: time, path: 'dt={yyyy}-{MM}-{dd}', to: " + to + "}]\n")
			awaitFile(b, to+"/*/_SUCCESS")
		}))
		peakMiB = max(peakMiB, peakMemoryMiB(s.Nodes[0]))
	}

	b.Logf("one-time export %.1f s, folder %.1f s, in the files %v", once, published, rig.Must(filepath.Glob(dir+"/folders0/*/part*")))
	median := func(seconds []float64) float64 { return slices.Sorted(slices.Values(seconds))[1] }
	b.ReportMetric(median(published)/median(once), "folder/once")
	b.ReportMetric(float64(peakMiB), "peak-MiB")
}

func awaitFile(b *testing.B, pattern string) {
	for deadline := time.Now().Add(10 * time.Minute); len(rig.Must(filepath.Glob(pattern))) == 0; {
		if !wait.Sleep(b.Context(), 20*time.Millisecond) || time.Now().After(deadline) {
			b.Fatalf("no file matches %s", pattern)
		}
	}
}

func peakMemoryMiB(n *rig.Node) int {
	status := rig.Must(os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID())))
	return rig.Must(strconv.Atoi(string(regexp.MustCompile(`VmHWM:\s*(\d+) kB`).FindSubmatch(status)[1]))) >> 10
}

// BenchmarkQuietYear publishes a year of hourly folders to MinIO, and waits until their ranges sleep. It
// then reports the requests and the time of a run that finds no change.
func BenchmarkQuietYear(b *testing.B) {
	const buckets = 2
	s := startLake(b).startSite(b, rig.Options{Definition: withoutCold(buckets)})
	s.Timeout = time.Hour
	for age := 2; age < 2+*yearDays; age++ {
		s.loadVisits(age, 240)
	}

	began := time.Now()
	s.apply(withoutCold(buckets) + "exports: [{table: events, format: parquet, by: time, to: 'LAKE/events', every: 24h}]\n")
	s.run("wait events --export LAKE/events --through", today.AddDate(0, 0, -1).Format(time.RFC3339))
	b.Logf("the first run took %s, with %d requests", time.Since(began).Round(time.Second), len(s.front.take()))

	s.AwaitStatus(b, "asleep", func(status api.Status) bool {
		asleep := slices.DeleteFunc(status.Tablets, func(t api.Tablet) bool { return !t.Asleep })
		return len(asleep) >= *yearDays*buckets
	})
	run := func() {
		res := rig.Must(s.Nodes[0].Client().Send(b.Context(), http.MethodPost, "/api/v1/exports", nil, "", &bytes.Buffer{}))
		rig.Check(b, res.Body.Close())
	}
	run() // it reads the tablets that have fallen asleep since the last run
	s.front.take()

	began = time.Now()
	run()
	sent := s.front.take()
	b.ReportMetric(time.Since(began).Seconds(), "s/run")
	b.ReportMetric(float64(len(sent)), "requests/run")
	b.ReportMetric(float64(sent.bytes()), "B/run")
}
