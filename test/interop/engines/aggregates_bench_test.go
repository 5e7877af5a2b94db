//go:build external

package engines

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"nyala/test/internal/rig"
)

var aggregateRows = flag.Int64("aggregate.rows", 20_000_000, "of BenchmarkCountByMinute")

const countByMinuteConfig = `
tables:
  - name: events
    columns: [{name: tenant, type: int32}, {name: event_time, type: timestamp}, {name: event_id, type: int64}]
    primary_key: [tenant, event_time, event_id]
    hash: {columns: [event_id], buckets: 4}
`

// BenchmarkCountByMinute runs aggregates_bench.py: a day of events is counted by minute over HTTP,
// and by DuckDB in an export. Run it with -benchtime 1x.
func BenchmarkCountByMinute(b *testing.B) {
	c := startSingleReplicas(b, countByMinuteConfig)
	run := func(step, argument string) []byte {
		cmd := python(b, "requirements.txt", "-B", "aggregates_bench.py", strings.Join(c.Addresses(), ","), step, argument)
		cmd.Stderr = os.Stderr
		out, err := cmd.Output()
		rig.Check(b, err)
		return out
	}
	run("write", fmt.Sprint(*aggregateRows))
	c.awaitCount("events", *aggregateRows)
	c.tablets("flush", "events")
	c.tablets("compact", "events") // or it would run during the measurement
	dir := filepath.Join(c.Dir, "export")
	_, err := c.nyala("export", "events", "--to", dir)
	rig.Check(b, err)
	var medians map[string]float64
	rig.Check(b, json.Unmarshal(run("measure", dir), &medians))
	for unit, value := range medians {
		b.ReportMetric(value, unit)
	}
}
