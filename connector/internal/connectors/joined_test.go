package connectors_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/connector/internal/clustertest"
)

// The rows that six nodes read at the same moment share an entry in each of the two tablets.
func TestNodesShareEntries(t *testing.T) {
	const nodes, tablets, bursts, burst = 6, 2, 10, 120
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.NewOf(t, nodes, 3, 1, clustertest.Config,
			kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(nodes, "app"))
		c.StartAll()
		defer c.StopAll()
		c.AwaitThat("a partition on each node", func() bool {
			readers := 0
			for _, n := range c.Nodes {
				readers += min(len(n.Local.ConnectorStatus()["app"].Partitions), 1)
			}
			return readers == nodes
		})

		// The moves that balance a new cluster add entries of their own.
		time.Sleep(time.Minute)

		entries := func() (total uint64) {
			for _, tablet := range c.AwaitHealthy("n1").Tablets {
				if tablet.Table == "events" {
					total += tablet.Replicas[0].AppliedIndex
				}
			}
			return total
		}
		before := entries()
		for i := range bursts {
			c.Produce(i*burst, (i+1)*burst)
			time.Sleep(time.Second)
		}

		each := float64(entries()-before) / bursts / tablets
		if each > 2 {
			t.Errorf("a burst became %.1f entries in a tablet, want at most 2", each)
		}

		// A restart replays the entries.
		c.Kill("n2", 1)
		c.Kill("n3", 1)
		c.Start("n2")
		c.Start("n3")
		for _, id := range c.IDs() {
			c.Await(id, bursts*burst)
		}
	})
}
