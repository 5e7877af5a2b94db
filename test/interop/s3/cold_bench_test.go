//go:build external

package s3

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"slices"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
)

var (
	benchRows    = flag.Int("cold.rows", 6_000_000, "rows in each of the two ranges of BenchmarkColdScan")
	benchLatency = flag.Duration("cold.latency", 30*time.Millisecond, "what the proxy adds to each request")
)

const visitsTable = `tables:
  - name: events
    columns:
      - {name: time, type: timestamp}
      - {name: id, type: int64}
      - {name: tenant, type: int32}
      - {name: user_id, type: int64}
      - {name: session, type: uuid}
      - {name: kind, type: string}
      - {name: url, type: string}
      - {name: referrer, type: string}
      - {name: country, type: string}
      - {name: millis, type: int32}
      - {name: revenue, type: float64}
    primary_key: [time, id]
    range: {column: time, every: 1d, cold: {after: 2d, to: 'COLD'}}
`

// BenchmarkColdScan reads a local range and a cold one with equal rows in turn, each after a restart.
// It reports how many times as long the cold one takes: the ratio of the medians of three rounds. The
// local files are in the page cache. MinIO and the proxy use the same cores as the node.
func BenchmarkColdScan(b *testing.B) {
	const local, cold = 1, 10
	s := startLake(b).startSite(b, rig.Options{Definition: visitsTable})
	s.loadVisits(local, *benchRows)
	s.loadVisits(cold, *benchRows)
	s.run("tablet compact events")
	s.offload()
	s.AwaitStatus(b, "compacted", func(status api.Status) bool { return len(status.Jobs) == 0 })
	b.Log(s.run("tablet list"))
	s.front.delay(*benchLatency)
	scan := func(format string, columns ...string) func(int) {
		return func(age int) {
			query := url.Values{"format": {format}, "columns": columns, "where": {onDays(age, age)}}
			res := rig.Must(s.Nodes[0].Client().Do(b.Context(), http.MethodGet, "/api/v1/tables/events/rows", query, nil))
			defer res.Body.Close()
			rig.Must(io.Copy(io.Discard, res.Body))
		}
	}
	sql := func(terms string) func(int) {
		return func(age int) {
			rig.Must(s.sql(b.Context(), s.Nodes[0], "select "+terms+" from events where "+onDays(age, age)))
		}
	}
	for _, c := range []struct {
		name string
		read func(age int)
	}{
		{"csv", scan("csv")}, {"arrow", scan("arrow")}, {"arrow-2-columns", scan("arrow", "user_id,millis")},
		{"duckdb", sql("max(columns(*))")}, {"duckdb-2-columns", sql("max(user_id), sum(millis)")},
	} {
		seconds := map[int][]float64{}
		var reads requests
		for range 3 {
			for _, age := range []int{local, cold} {
				s.restart()
				s.front.take()
				began := time.Now()
				c.read(age)
				seconds[age] = append(seconds[age], time.Since(began).Seconds())
				reads = s.front.take().objectReads()
			}
		}
		fmt.Printf("%s: local %.2f s, cold %.2f s, with %d requests for %s, %d of them in sequence\n", // b.Log truncates
			c.name, seconds[local], seconds[cold], len(reads), sizeText(reads.bytes()), reads.inSequence())
		median := func(age int) float64 { return slices.Sorted(slices.Values(seconds[age]))[1] }
		b.ReportMetric(median(cold)/median(local), c.name+"-cold/local")
	}
}

// loadVisits fills a day with page views. All days get the same ones.
func (s *coldSite) loadVisits(age, rows int) {
	random, start := rand.New(rand.NewPCG(1, 1)), today.AddDate(0, 0, -age).UnixMilli()
	for first := 0; first < rows; first += 50_000 {
		body := []byte("time,id,tenant,user_id,session,kind,url,referrer,country,millis,revenue\n")
		for n := first; n < min(first+50_000, rows); n++ {
			body = fmt.Appendf(body, "%d,%d,%d,%d,%016x%016x,kind%d,/products/%d/reviews,https://example.com/search?q=%x,c%d,%d,%.2f\n",
				start+int64(n)*86_400_000/int64(rows), random.Int64(), random.IntN(100), random.IntN(10_000_000), random.Uint64(),
				random.Uint64(), random.IntN(10), random.IntN(100_000), random.Uint32(), random.IntN(50),
				random.IntN(5000), 100*random.Float64())
		}
		res := rig.Must(s.Nodes[0].Client().Send(s.Context(), http.MethodPost, "/api/v1/tables/events/rows", nil, "text/csv",
			bytes.NewReader(body)))
		rig.Check(s, res.Body.Close())
	}
}
