//go:build external

package engines

import (
	"flag"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

var aggregateSeed = flag.Int("aggregate.seed", 1, "of the rows and queries of TestAggregatesEqualDuckDB")

const aggregatesConfig = `
tables:
  - name: events
    primary_key: [id, part]
    hash: {columns: [id], buckets: 3}
    range: {column: part, every: 10}
    columns:
      - {name: id, type: int64}
      - {name: part, type: int32}
      - {name: flag, type: bool, nullable: true}
      - {name: i8, type: int8, nullable: true}
      - {name: i64, type: int64, nullable: true}
      - {name: f32, type: float32, nullable: true}
      - {name: f64, type: float64, nullable: true}
      - {name: d64, type: 'decimal(18,3)', nullable: true}
      - {name: d128, type: 'decimal(38,10)', nullable: true}
      - {name: word, type: string, nullable: true}
      - {name: session, type: uuid, nullable: true}
      - {name: born, type: date, nullable: true}
      - {name: event_time, type: timestamp, nullable: true}
`

// startSingleReplicas starts a cluster in which each node lacks most tablets.
func startSingleReplicas(t testing.TB, tables string, topics ...string) *cluster {
	c := newCluster(t, 3, topics...)
	rig.Check(t, c.Replace("replicas: 3", "replicas: 1"))
	c.startNodes(tables)
	c.balancer = c.Nodes[0].HTTP
	c.awaitCount("events", 0)
	return c
}

// TestAggregatesEqualDuckDB runs aggregates.py. Each round inserts, updates and deletes rows, and
// compares random aggregates at an export's instant with DuckDB's over that export. The rows are in
// memory at first, and then also in flushed and compacted files.
func TestAggregatesEqualDuckDB(t *testing.T) {
	c := startSingleReplicas(t, aggregatesConfig)
	run := func(args ...string) {
		t.Helper()
		cmd := python(t, "requirements.txt", append([]string{"-B", "aggregates.py", strings.Join(c.Addresses(), ",")}, args...)...)
		out, err := cmd.CombinedOutput()
		if err != nil {
			t.Fatalf("-aggregate.seed %d: %v\n%s", *aggregateSeed, err, out)
		}
		t.Logf("%s: %s", args[0], out)
	}
	for round, work := range []string{"flush", "compact", ""} {
		dir := filepath.Join(c.Dir, fmt.Sprint("export", round))
		run("write", fmt.Sprint(*aggregateSeed), fmt.Sprint(round))
		_, err := c.nyala("export", "events", "--to", dir)
		rig.Check(t, err)
		run("compare", fmt.Sprint(*aggregateSeed), fmt.Sprint(round), dir)
		if work != "" {
			c.tablets(work, "events")
		}
	}
}
