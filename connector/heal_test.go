package connector

import (
	"context"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
)

// placed counts each node's replicas according to a node's catalog. It also reports whether every
// tablet is fully replicated, with no replica moving.
func (c *cluster) placed(id string) (loads map[string]int, whole bool) {
	loads, whole = map[string]int{}, true
	for _, t := range c.nodes[id].catalog.Snapshot().Tablets {
		for _, r := range t.Replicas {
			loads[r.Node]++
			whole = whole && r.Voter && !r.Leaving
		}
		whole = whole && len(t.Replicas) == c.config.Cluster.Replicas
	}
	return loads, whole
}

// awaitPlaced waits until all tablets are fully replicated, and the nodes' loads satisfy want.
func (c *cluster) awaitPlaced(id string, want func(loads map[string]int) bool) {
	c.t.Helper()
	for range 1200 {
		if loads, whole := c.placed(id); whole && want(loads) {
			return
		}
		time.Sleep(time.Second)
	}
	loads, whole := c.placed(id)
	c.t.Fatalf("got %v, complete %v; status %v %+v", loads, whole, c.nodes[id].status(context.Background()).Reasons,
		c.nodes[id].healer.Status())
}

// remove drains a node through n1, and removes it once it has no replicas.
func (c *cluster) remove(gone catalog.Member) {
	c.t.Helper()
	for _, command := range []catalog.Command{
		catalog.SetNodeState{Name: gone.Node, Incarnation: gone.Incarnation, State: catalog.NodeDraining},
		catalog.RemoveNode{Name: gone.Node, Incarnation: gone.Incarnation},
	} {
		if _, err := c.nodes["n1"].system.Propose(c.t.Context(), command); err != nil {
			c.t.Fatal(err)
		}
		c.awaitPlaced("n1", func(loads map[string]int) bool { return loads[gone.Node] == 0 })
	}
}

// TestClusterHeals: a node is permanently lost, and the others soon take over all its replicas,
// including the catalog's. The catalog's next leader assigns it none. A new node gets a few
// replicas, and its full share once the lost one is removed.
func TestClusterHeals(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5, 3, 1)
		c.config.Cluster.RepairAfter = time.Minute
		four := *c.config
		four.Cluster.Nodes = slices.Clone(c.config.Cluster.Nodes[:4])
		for _, n := range four.Cluster.Nodes {
			c.given[n.ID] = &four
			c.start(n.ID)
		}
		c.produce(0, 500)
		c.await("n1", 500)
		c.awaitHealthy("n1")
		for c.nodes["n1"].catalog.Snapshot().Format != catalog.NewestFormat {
			time.Sleep(time.Second)
		}

		gone := c.nodes["n2"].member()
		c.kill("n2", 1)
		time.Sleep(four.Cluster.RepairAfter / 2)
		if loads, _ := c.placed("n1"); loads["n2"] == 0 {
			t.Error("n2 was replaced too early")
		}
		c.produce(500, 1000)
		c.awaitPlaced("n1", func(loads map[string]int) bool { return loads["n2"] == 0 })
		c.produce(1000, 1500)
		c.await("n4", 1500)

		for _, id := range []string{"n1", "n3", "n4"} {
			if err := c.nodes[id].Stop(context.Background()); err != nil {
				t.Fatal(err)
			}
			c.net.Host(id + ":7401").Crash()
			c.net.Host(id + ":7481").Crash()
			c.given[id] = (*configs.Config)(nil)
			c.start(id)
		}
		c.start("n5")
		for range 200 {
			time.Sleep(100 * time.Millisecond)
			n2, _ := c.nodes["n1"].catalog.Snapshot().Node("n2")
			if loads, _ := c.placed("n1"); n2 != nil && (loads["n2"] > 0 || n2.State != catalog.NodeDown) {
				t.Errorf("n2 is gone, and the catalog has it as %v with %d replicas", n2.State, loads["n2"])
				break
			}
		}
		c.awaitPlaced("n1", func(loads map[string]int) bool { return loads["n5"] > 0 })
		c.remove(gone)
		c.awaitPlaced("n1", func(loads map[string]int) bool { return loads["n5"] >= 3 })
		c.produce(1500, 2000)
		c.await("n5", 2000)
		c.stopAll()
	})
}

// TestRemovedNodeStaysAway: a node that votes on the catalog is drained and removed, and may not come
// back with its data.
func TestRemovedNodeStaysAway(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5, 3, 1)
		c.startAll()
		defer c.stopAll()
		c.awaitHealthy("n1")
		c.awaitFormat("n1")
		c.remove(c.nodes["n2"].member())
		c.kill("n2", 1)
		c.start("n2")
		time.Sleep(10 * time.Second)
		if _, there := c.nodes["n1"].catalog.Snapshot().Node("n2"); there {
			t.Error("n2 is back with the data of before")
		}
		c.produce(0, 100)
		c.await("n1", 100)
	})
}
