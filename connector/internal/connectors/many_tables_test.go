package connectors_test

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
)

// reader returns the node that has a partition of the connector app.
func reader(c *clustertest.Cluster) (id string) {
	for name, n := range c.Nodes {
		if len(n.Local.ConnectorStatus()["app"].Partitions) > 0 {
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
	config := strings.Replace(clustertest.Config, "connectors:\n", tables.String()+"connectors:\n"+connectors.String(), 1)
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, 3, 3, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(1, "app", "other"))
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 100)
		c.Await("n1", 100)
		c.AwaitHealthy("n1")
		first := reader(c)
		if members := c.Nodes[first].Connectors.All()["app"].NodesInGroup(); len(members) != 1 {
			t.Errorf("got the members %v, want one", members)
		}
		next := map[string]string{"n1": "n2", "n2": "n3", "n3": "n1"}
		other := next[first]
		c.Isolate(first, true)
		c.Produce(100, 200)
		c.Await(other, 200)
		c.Isolate(first, false)
		c.AwaitHealthy(other)

		second := reader(c) // the first may have taken the partition back
		c.Kill(second, 1)
		c.Produce(200, 300)
		c.Await(next[second], 300)
	})
}
