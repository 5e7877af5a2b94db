//go:build external

package engines

import (
	"fmt"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

const decimalsConfig = `
tables:
  - name: events
    primary_key: [id]
    hash: {columns: [id], buckets: 2}
    columns:
      - {name: id, type: 'decimal(20,0)'}
      - {name: v, type: 'decimal(38,18)', nullable: true}
      - {name: grown, type: 'decimal(9,2)', bloom: true}
connectors: [{name: events, table: events, topics: [events], on_unknown_field: evolve}]
exports: [{table: events, to: '%s/lake', every: 1d}]
`

// TestEnginesReadWideDecimals runs decimals.py. Between its steps, a record widens a column from 9
// digits to 38, so that its files have different physical types.
func TestEnginesReadWideDecimals(t *testing.T) {
	dir := t.TempDir()
	c := startCluster(t, fmt.Sprintf(decimalsConfig, dir), "events")
	c.awaitCount("events", 0)
	run := func(step string) {
		t.Helper()
		if out, err := python(t, "requirements.txt", "-B", "decimals.py", step, c.Nodes[0].HTTP, dir).CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", step, err, out)
		}
	}
	run("insert")
	c.tablets("flush", "events")
	rig.Check(t, c.producer.ProduceSync(t.Context(), &kgo.Record{Topic: "events", Value: []byte(`{"id": 1, "grown": -1e35}`)}).FirstErr())
	c.awaitCount("events", 201)
	run("compare")
}
