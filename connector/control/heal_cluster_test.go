package control_test

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
)

// remove drains a node through n1, and removes it once it has no replicas.
func remove(c *clustertest.Cluster, gone catalog.Member) {
	c.T.Helper()
	for _, command := range []catalog.Command{
		catalog.SetNodeState{Name: gone.Node, Incarnation: gone.Incarnation, State: catalog.NodeDraining},
		catalog.RemoveNode{Name: gone.Node, Incarnation: gone.Incarnation},
	} {
		if _, err := c.Nodes["n1"].System.Propose(c.T.Context(), command); err != nil {
			c.T.Fatal(err)
		}
		c.AwaitPlaced("n1", func(loads map[string]int) bool { return loads[gone.Node] == 0 })
	}
}

// TestClusterHeals: a node is permanently lost, and the others soon take over all its replicas,
// including the catalog's. The catalog's next leader assigns it none. A new node gets a few
// replicas, and its full share once the lost one is removed.
func TestClusterHeals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 5, 3, 1)
		c.Config.Cluster.RepairAfter = time.Minute
		four := *c.Config
		four.Cluster.Nodes = slices.Clone(c.Config.Cluster.Nodes[:4])
		for _, n := range four.Cluster.Nodes {
			c.Configs[n.ID] = &four
			c.Start(n.ID)
		}
		c.Produce(0, 500)
		c.Await("n1", 500)
		c.AwaitHealthy("n1")

		gone := c.Nodes["n2"].Member()
		c.Kill("n2", 1)
		time.Sleep(four.Cluster.RepairAfter / 2)
		if loads, _ := c.Placed("n1"); loads["n2"] == 0 {
			t.Error("n2 was replaced too early")
		}
		c.Produce(500, 1000)
		c.AwaitPlaced("n1", func(loads map[string]int) bool { return loads["n2"] == 0 })
		c.Produce(1000, 1500)
		c.Await("n4", 1500)

		for _, id := range []string{"n1", "n3", "n4"} {
			if err := c.Nodes[id].Stop(context.Background()); err != nil {
				t.Fatal(err)
			}
			c.Net.Host(id + ":7401").Crash()
			c.Net.Host(id + ":7481").Crash()
			c.Configs[id] = (*configs.Config)(nil)
			c.Start(id)
		}
		c.Start("n5")
		for range 200 {
			time.Sleep(100 * time.Millisecond)
			n2, _ := c.Nodes["n1"].Catalog.Snapshot().Node("n2")
			if loads, _ := c.Placed("n1"); n2 != nil && (loads["n2"] > 0 || n2.State != catalog.NodeDown) {
				t.Errorf("n2 is gone, and the catalog has it as %v with %d replicas", n2.State, loads["n2"])
				break
			}
		}
		c.AwaitPlaced("n1", func(loads map[string]int) bool { return loads["n5"] > 0 })
		remove(c, gone)
		c.AwaitPlaced("n1", func(loads map[string]int) bool { return loads["n5"] >= 3 })
		c.Produce(1500, 2000)
		c.Await("n5", 2000)
		c.StopAll()
	})
}

// TestRemovedNodeStaysAway: a node that votes on the catalog is drained and removed, and may not come
// back with its data.
func TestRemovedNodeStaysAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 5, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.AwaitFormat("n1")
		remove(c, c.Nodes["n2"].Member())
		c.Kill("n2", 1)
		c.Start("n2")
		time.Sleep(10 * time.Second)
		if _, there := c.Nodes["n1"].Catalog.Snapshot().Node("n2"); there {
			t.Error("n2 is back with the data of before")
		}
		c.Produce(0, 100)
		c.Await("n1", 100)
	})
}
