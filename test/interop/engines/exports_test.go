//go:build external

package engines

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

const exportsConfig = `
tables:
  - name: events
    primary_key: [id]
    hash: {columns: [id], buckets: 1}
    columns:
      - {name: id, type: int64, bloom: true}
      - {name: ratio, type: float32, nullable: true, bloom: true}
      - {name: price, type: 'decimal(5,2)', nullable: true, bloom: true}
connectors: [{name: events, table: events, topics: [events], on_unknown_field: evolve}]
exports: [{table: events, to: '%s/my lake', every: 1d}]
`

// TestEnginesReadScheduledExports runs exports.py, which changes a table and reads its export from
// a directory.
func TestEnginesReadScheduledExports(t *testing.T) {
	dir := t.TempDir()
	c := startCluster(t, fmt.Sprintf(exportsConfig, dir), "events")
	c.awaitCount("events", 0)
	run := func(step string) {
		t.Helper()
		if out, err := python(t, "requirements.txt", "-B", "exports.py", step, c.Nodes[0].HTTP, dir).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", step, err, out)
		}
	}
	run("insert")
	rig.Check(t, c.producer.ProduceSync(t.Context(), &kgo.Record{Topic: "events", Value: []byte(`{"id": 100, "ratio": 1e300}`)}).FirstErr())
	c.awaitCount("events", 41)
	run("widened")
}
