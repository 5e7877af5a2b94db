package exporter_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
	"nyala/store/rowset"
	"nyala/store/vfs"
)

// exportingNode returns a node, not yet started, whose table has a uuid and is exported to /lake.
func exportingNode(t *testing.T, export string) *clustertest.Cluster {
	c := clustertest.NewOf(t, 1, 1, 1, withExport(export), kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app"))
	c.Shared = vfs.NewFaulty(vfs.NewMem())
	return c
}

func withExport(keys string) string {
	head, _, _ := strings.Cut(clustertest.Config, "tables:")
	return head + `tables:
  - {name: events, primary_key: [id], hash: {columns: [id], buckets: 1}, columns: [{name: id, type: uuid}]}
connectors: [{name: app, table: events, topics: [app]}]
exports: [{table: events, every: 10s, ` + keys + "}]\n"
}

// exportRecord exports record number n, and returns the nyala.format of all data files.
func exportRecord(c *clustertest.Cluster, n int) (formats []string) {
	c.ProduceValues(fmt.Sprintf(`{"id":"00000000-0000-4000-8000-%012d"}`, n))
	c.AwaitDecided("n1", int64(n))
	c.AwaitExport("n1", time.Now())
	c.WantExported("n1", n)

	names, err := c.Shared.List("/lake/events/data")
	c.Must(err)
	for _, name := range slices.Sorted(slices.Values(names)) {
		f, err := rowset.OpenFile(c.Shared, "/lake/events/data/"+name)
		c.Must(err)
		formats = append(formats, f.Footer()[0].Value)
		c.Must(f.Close())
	}
	return formats
}
