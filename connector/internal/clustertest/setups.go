package clustertest

// Clusters that the tests of several packages start with.

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/node"
	"nyala/store/vfs"
)

// StartWithFlushedRows has 101 rows: 100 from Kafka, and one direct write.
func StartWithFlushedRows(t *testing.T, nodes, replicas int) *Cluster {
	c := New(t, nodes, replicas, 1)
	c.Segment, c.Flush = 64<<10, node.FlushOptions{Age: time.Second}
	c.StartAll()
	c.Produce(0, 100)
	c.Await("n1", 100)
	c.AwaitFormat("n1")
	c.WriteDirect("n1", 1)
	c.Await("n1", 101)
	c.AwaitHealthy("n1")
	time.Sleep(3 * time.Second) // rows and catalog are flushed
	return c
}

// StartWithSlowHeartbeats starts a cluster whose idle minutes are cheap.
func StartWithSlowHeartbeats(t *testing.T, nodes int, config string) *Cluster {
	c := NewOf(t, nodes, nodes, 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
	c.Shared = vfs.NewFaulty(vfs.NewMem())
	c.Timings.Heartbeat, c.Timings.Commit = 2*time.Second, time.Second
	c.StartAll()
	return c
}

// WithNodes runs a test on a cluster whose nodes all have the table events.
func WithNodes(t *testing.T, nodes int, test func(t *testing.T, c *Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := New(t, nodes, nodes, 1)
		c.Net.SetLatency(time.Millisecond, time.Millisecond)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		test(t, c)
	})
}

// StartWithThreeVoters starts five nodes, of which three vote on the catalog. The table has five replicas.
func StartWithThreeVoters(t *testing.T) *Cluster {
	c := New(t, 5, 5, 1)
	c.Config.Cluster.Replicas = 3
	c.StartAll()
	c.AwaitHealthy("n1")
	if got := c.CatalogVoters(); !slices.Equal(got, []string{"n1", "n2", "n3"}) {
		t.Fatalf("got the voters %v", got)
	}
	return c
}
