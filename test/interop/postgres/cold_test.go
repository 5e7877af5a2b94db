//go:build external

package postgres

import (
	"crypto/rand"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/test/internal/rig"
	"nyala/test/internal/self"
)

const coldTable = `tables:
  - name: events
    columns: [{name: happened, type: timestamp}, {name: id, type: int64}, {name: text, type: string}]
    primary_key: [happened, id]
    hash: {buckets: 1}
    range: {column: happened, every: 1d, cold: {after: 2d, to: %q}}
`

// Each of four old days has about 400 KB, and a statement may read two and a half of them.
func TestLimitOfColdBytes(t *testing.T) {
	const days, rowsPerDay = 4, 1000
	bucket := t.TempDir()
	cluster := rig.StartCluster(t, rig.Options{
		Binary: self.Binary(t), Destinations: []string{strconv.Quote(bucket)}, Definition: fmt.Sprintf(coldTable, bucket),
	})
	cluster.AwaitHealthy(t)
	dayOf := func(n int) string { return time.Now().UTC().AddDate(0, 0, -10*n).Format(time.DateOnly) }
	var rows strings.Builder
	rows.WriteString("happened,id,text\n")
	for day := range days + 1 {
		for id := range rowsPerDay {
			fmt.Fprintf(&rows, "%sT00:00:00Z,%d,", dayOf(day), id)
			for range 24 {
				rows.WriteString(rand.Text())
			}
			rows.WriteString("\n")
		}
	}
	g := startGateway(t, cluster, "--max-cold-bytes", "1MiB", "--concurrency", "3")
	g.load("events", "events.csv", rows.String())
	cluster.Nyala(t, "tablet", "offload", "events")

	// Together the statements within the limit exceed it, whether they run at once or in turn.
	const all = "select sum(length(text)) from events"
	var clients sync.WaitGroup
	for range 2 {
		c := connect(t, g.url())
		clients.Go(func() {
			for day := range days + 1 {
				c.want(fmt.Sprintf("select count(distinct text) from events where happened = '%s'", dayOf(day)), fmt.Sprint(rowsPerDay))
			}
		})
	}
	clients.Wait()

	// A new gateway has nothing in DuckDB's caches.
	c := connect(t, startGateway(t, cluster, "--max-cold-bytes", "1MiB").url())
	c.wantError(all, "54000", `1.0 MiB .* table events .* column "happened".*--max-cold-bytes`)
	c.want("select count(*) from events", fmt.Sprint((days+1)*rowsPerDay))
	connect(t, startGateway(t, cluster).url()).want(all, fmt.Sprint((days+1)*rowsPerDay*24*len(rand.Text())))
}
