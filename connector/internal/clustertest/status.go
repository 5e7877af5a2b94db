package clustertest

// Waiting for what the status reports.

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	exportplace "nyala/connector/export/place"
	"nyala/connector/iceberg"
	"nyala/connector/internal/node"
	"nyala/connector/read/query"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/tools/exported"
)

// Asleep counts a table's sleeping tablets according to a node's catalog, and those running on that
// node.
func (c *Cluster) Asleep(id string) (asleep, running int) {
	n := c.Nodes[id]
	view := n.Catalog.Snapshot()
	table, exists := view.Table("events")
	if !exists {
		return 0, 0
	}
	for _, t := range view.Tablets {
		if t.Table == table.ID && t.Asleep != nil {
			asleep++
		}
		if t.Table == table.ID && n.Replicas.Get(t.ID) != nil {
			running++
		}
	}
	return asleep, running
}

// AwaitAsleep waits until all nodes have the given numbers of sleeping and running tablets.
func (c *Cluster) AwaitAsleep(asleep, running int) {
	c.T.Helper()
	var gotAsleep, gotRunning int
	for id := range c.Nodes {
		for range 1800 {
			gotAsleep, gotRunning = c.Asleep(id)
			if gotAsleep == asleep && gotRunning == running {
				break
			}
			time.Sleep(time.Second)
		}
		if gotAsleep != asleep || gotRunning != running {
			c.T.Fatalf("node %s: %d tablets sleep and %d run, want %d and %d", id, gotAsleep, gotRunning, asleep, running)
		}
	}
}

// AwaitHealthy waits until a node reports the cluster as healthy.
func (c *Cluster) AwaitHealthy(id string) api.Status {
	c.T.Helper()
	var s api.Status
	for range 600 {
		s = c.Nodes[id].Cluster.Status(context.Background())
		if s.Healthy {
			return s
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatalf("not healthy: %v", s.Reasons)
	return s
}

// Effects lists what a status has folded under its reasons and warnings.
func Effects(s *api.Status) (all []string) {
	for _, p := range s.Problems {
		all = append(all, p.Effects...)
	}
	return all
}

// WantWarning waits until a node's status has a warning or an effect with the words.
func (c *Cluster) WantWarning(id, words string) {
	c.T.Helper()
	var warnings []string
	for range 100 {
		s := c.Nodes[id].Cluster.Status(context.Background())
		warnings = append(s.Warnings, Effects(&s)...)
		if slices.ContainsFunc(warnings, func(w string) bool { return strings.Contains(w, words) }) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Errorf("warnings %q, want %q", warnings, words)
}

// AwaitStatusText waits until the status of n1 has a health, and a reason or note with a text.
func (c *Cluster) AwaitStatusText(healthy bool, text string) {
	c.T.Helper()
	var s api.Status
	for range 200 {
		s = c.Nodes["n1"].Cluster.Status(c.T.Context())
		if s.Healthy == healthy &&
			strings.Contains(fmt.Sprint(s.Reasons, s.Warnings, Effects(&s)), text) {
			return
		}
		time.Sleep(300 * time.Millisecond)
	}
	c.T.Fatalf("got %q and %q, want healthy %v with %q", s.Reasons, s.Warnings, healthy, text)
}

// AwaitThat waits for a condition, for up to ten minutes of the bubble's time.
func (c *Cluster) AwaitThat(what string, holds func() bool) {
	c.T.Helper()
	for range 600 {
		if holds() {
			return
		}
		time.Sleep(time.Second)
	}
	c.T.Fatalf("it never happens that %s", what)
}

// AwaitExport waits for an export as of a time or later.
func (c *Cluster) AwaitExport(id string, at time.Time) (e api.Export) {
	c.T.Helper()
	c.AwaitThat("an export is written", func() bool {
		e = c.Nodes[id].Cluster.Status(c.T.Context()).Exports[0]
		return e.Last != nil && e.Last.Timestamp >= at.UnixMicro()
	})
	return e
}

// WantExported compares the last export with the table as of its timestamp.
func (c *Cluster) WantExported(id string, records int) {
	c.T.Helper()
	ctx := c.T.Context()
	p, _ := exportplace.Open("/lake/events", exportplace.Options{FS: c.Shared})
	snapshots, err := exported.Snapshots(ctx, p)
	if err != nil {
		c.T.Fatal(err)
	}
	last := snapshots[len(snapshots)-1]
	rows, err := c.Nodes[id].Reader.Rows(ctx, "events", query.Request{At: last.ID})
	if err != nil {
		c.T.Fatal(err)
	}
	columns := rowset.JSONAsString(&schema.Schema{Columns: rows.Columns}).Columns // as Iceberg has them
	want, err1 := exported.Texts(rows.Stream, columns...)
	got, err2 := exported.Rows(ctx, p, last, columns)
	slices.Sort(want)
	if err1 != nil || err2 != nil || len(want) == 0 || !slices.Equal(got, want) {
		c.T.Fatalf("export %d has %d rows that are not the table's %d: %v, %v", last.Sequence, len(got), len(want), err1, err2)
	}
	if offsets := last.Summary[iceberg.OffsetsKey]; !strings.Contains(offsets, fmt.Sprintf(`"complete_below":%d,"nothing_from":%[1]d}`,
		records)) {
		c.T.Errorf("export %d has the offsets %s, want %d", last.Sequence, offsets, records)
	}
}

// Metric sums a node's metric over its labels. For a histogram it returns the count.
func (c *Cluster) Metric(node, name string) (sum float64) {
	c.T.Helper()
	families, err := c.Nodes[node].Metrics.Registry.Gather()
	if err != nil {
		c.T.Fatal(err)
	}
	for _, f := range families {
		for _, m := range f.Metric {
			if f.GetName() == name {
				sum += m.Gauge.GetValue() + m.Counter.GetValue() + float64(m.Histogram.GetSampleCount())
			}
		}
	}
	return sum
}

// AwaitFormat waits until every node knows the newest commands of the catalog.
func (c *Cluster) AwaitFormat(id string) {
	c.T.Helper()
	for range 600 {
		if c.Nodes[id].Catalog.Snapshot().Format == catalog.NewestFormat {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatal("the catalog does not get the newest format")
}

// AwaitDecided waits until the checkpoints of topic app have passed the given number of records,
// and returns the connector's status.
func (c *Cluster) AwaitDecided(id string, records int64) api.Connector {
	c.T.Helper()
	var s api.Status
	for range 1200 {
		s = c.Nodes[id].Cluster.Status(context.Background())
		passed := int64(0)
		for _, p := range s.Connectors[0].Partitions {
			passed += p.Checkpoint
		}
		if passed == records && s.Connectors[0].LagRecords == 0 {
			time.Sleep(time.Second) // for the counters to catch up
			return c.Nodes[id].Cluster.Status(context.Background()).Connectors[0]
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatalf("not decided: %s", JSON(s.Connectors))
	return api.Connector{}
}

// Calm reports whether a cluster is healthy apart from rejected records and rescued values, which tests send on
// purpose.
func Calm(s *api.Status) bool {
	isOther := func(r string) bool {
		return !strings.Contains(r, "were rejected") && !strings.Contains(r, "were rescued")
	}
	return !slices.ContainsFunc(s.Reasons, isOther)
}

// AwaitRead waits until the checkpoint of a partition of the topic app reaches next.
func (c *Cluster) AwaitRead(id string, partition int32, next int64) {
	c.T.Helper()
	for range 600 {
		for _, o := range c.Nodes[id].Cluster.Offsets(context.Background()) {
			if o.Partition == partition && o.Checkpoint >= next {
				return
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatalf("partition %d is not read up to %d", partition, next)
}

// AwaitReasonOf waits until a node reports an unhealthy reason that contains all the words.
func (c *Cluster) AwaitReasonOf(n *node.Node, words ...string) {
	c.T.Helper()
	var s api.Status
	for range 60 {
		s = n.Cluster.Status(c.T.Context())
		if slices.ContainsFunc(s.Reasons, func(reason string) bool {
			return !slices.ContainsFunc(words, func(w string) bool { return !strings.Contains(reason, w) })
		}) {
			return
		}
		time.Sleep(time.Second)
	}
	c.T.Fatalf("%s gives no reason with %q: %q", n.Identity.Node, words, s.Reasons)
}

// AwaitMetrics waits until one scrape of a node has all of the lines.
func (c *Cluster) AwaitMetrics(node string, lines ...string) string {
	c.T.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(time.Second) {
		w := c.Request(node, http.MethodGet, "/metrics")
		text := w.Body.String()
		i := slices.IndexFunc(lines, func(line string) bool { return !strings.Contains(text, "\nnyala_"+line+"\n") })
		if i < 0 && w.Code == http.StatusOK {
			return text
		}
		if w.Code != http.StatusOK || time.Now().After(deadline) {
			c.T.Fatalf("node %s: want nyala_%s, got %d:\n%s", node, lines[max(i, 0)], w.Code, text)
		}
	}
}

// IsReported reports whether a node's status is unhealthy, and has a text as a reason or as an effect.
func (c *Cluster) IsReported(id, text string) bool {
	s := c.Nodes[id].Cluster.Status(c.T.Context())
	return !s.Healthy && strings.Contains(strings.Join(append(s.Reasons, Effects(&s)...), "\n"), text)
}
