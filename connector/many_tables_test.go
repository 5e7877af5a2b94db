package connector

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/ingest/decode"
)

// reader returns the node that has a partition of the connector app.
func (c *cluster) reader() (id string) {
	for name, n := range c.nodes {
		if len(n.local.ConnectorStatus()["app"].Partitions) > 0 {
			id = name
		}
	}
	return id
}

// Forty tables and connectors are created at once. Two nodes stand by for each connector, and take
// over when the third is cut off or dead.
func TestManyTables(t *testing.T) {
	var tables, connectors strings.Builder
	for i := range 39 {
		fmt.Fprintf(&tables, "  - {name: t%d, columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 1}}\n", i)
		fmt.Fprintf(&connectors, "  - {name: t%d, topics: [other], table: t%[1]d}\n", i)
	}
	config := strings.Replace(clusterConfig, "connectors:\n", tables.String()+"connectors:\n"+connectors.String(), 1)
	synctest.Test(t, func(t *testing.T) {
		c := newClusterOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app", "other"))
		c.startAll()
		defer c.stopAll()
		c.produce(0, 100)
		c.await("n1", 100)
		c.awaitHealthy("n1")
		first := c.reader()
		if members := c.nodes[first].connectors.all()["app"].NodesInGroup(); len(members) != 1 {
			t.Errorf("got the members %v, want one", members)
		}
		other := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}[first]
		c.isolate(first, true)
		c.produce(100, 200)
		c.await(other, 200)
		c.isolate(first, false)
		c.awaitHealthy(other)
		c.kill(c.reader(), 1)
		c.produce(200, 300)
		c.await(first, 300)
	})
}

// An older release cannot apply an entry with a sparse column.
func TestSparseEntriesWaitForAllNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, 1)
		c.knows["n3"] = decode.NewestRules // it has the previous data format
		c.startAll()
		defer c.stopAll()
		sparse := func() bool {
			c.awaitHealthy("n1")
			l, err := c.nodes["n1"].router.Layout("events")
			return err == nil && l.Sparse
		}
		if sparse() {
			t.Error("entries are sparse during the upgrade")
		}
		c.kill("n3", 1)
		c.knows["n3"] = 0
		c.start("n3")
		c.awaitThat("sparse entries", sparse)
	})
}
