package node_test

import (
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/internal/clustertest"
)

// withNodes runs a test on a cluster whose nodes all have the table events.
func withNodes(t *testing.T, nodes int, test func(t *testing.T, c *clustertest.Cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, nodes, nodes, 1)
		c.Net.SetLatency(time.Millisecond, time.Millisecond)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		test(t, c)
	})
}
