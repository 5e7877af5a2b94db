//go:build external

package engines

import (
	"context"
	"flag"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/tools/broker"
)

var (
	events  = flag.Int64("live.events", 3_000_000, "of each of the two phases of BenchmarkIngestBesideQueries")
	clients = flag.Int("live.clients", 10, "that query meanwhile")
)

const referenceConfig = `
tables:
  - name: events
    columns:
      - {name: tenant, type: int32}
      - {name: event_time, type: timestamp}
      - {name: event_id, type: int64}
      - {name: user_id, type: string}
      - {name: session, type: uuid}
      - {name: event_name, type: string}
      - {name: url, type: string}
      - {name: country, type: string}
      - {name: duration_ms, type: int64}
      - {name: value, type: float64}
      - {name: ok, type: bool}
    primary_key: [tenant, event_time, event_id]
    hash: {columns: [event_id], buckets: 4}
connectors:
  - {name: events, topics: [events], table: events, timestamp_unit: us}
`

// BenchmarkIngestBesideQueries measures the maximum ingestion rate. It then produces at half that
// rate while DuckDB sessions query continuously. The engines run at the lowest priority, because
// they would normally be on other machines. Run it with -benchtime 1x.
func BenchmarkIngestBesideQueries(b *testing.B) {
	c := startCluster(b, referenceConfig, "events")
	c.awaitAll("events", 3*time.Minute)
	highest := c.ingest(0, 0)
	ctx, cancel := context.WithCancel(b.Context())
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	var queries atomic.Int64
	for i := range *clients {
		e := startEngine(b, "requirements.txt", "duckdb_aside", c.Nodes[i%len(c.Nodes)].HTTP)
		q := request{SQL: "select country, count(*) from nyala.main.events where tenant = 7 group by 1"}
		_, err := e.query(q)
		rig.Check(b, err)
		wg.Go(func() {
			for ; ctx.Err() == nil; queries.Add(1) {
				if _, err := e.query(q); err != nil {
					b.Error(err)
					return
				}
			}
		})
	}
	began := time.Now()
	queries.Store(0)
	beside := c.ingest(*events, int64(highest/2))
	b.ReportMetric(highest, "highest-events/s")
	b.ReportMetric(100*beside/(highest/2), "%-of-half")
	b.ReportMetric(float64(queries.Load())/time.Since(began).Seconds(), "queries/s")
}

// ingest produces events at a rate (0 means unlimited), and returns how many per second reached the
// table.
func (c *cluster) ingest(before, rate int64) float64 {
	p, err := broker.NewProducer(broker.ProducerOptions{Brokers: c.broker.Addresses(), Topic: "events", Partitions: partitions, Run: 500,
		FirstID: before})
	rig.Check(c.t, err)
	defer p.Close()
	began := time.Now()
	rig.Check(c.t, p.Run(c.t.Context(), *events, rate))
	c.awaitCount("events", before+*events)
	return float64(*events) / time.Since(began).Seconds()
}
