package node_test

import (
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/store/vfs"
)

// TestNoSecondCluster: the catalog's votes have moved from the first three nodes of the file to
// others. New data directories on the first three must not create another cluster, whether the
// others are down or up. They must join, although the original voters know nothing.
func TestNoSecondCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 6, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 300)
		c.Await("n1", 300)
		c.AwaitHealthy("n1")
		cluster := c.Nodes["n1"].Catalog.Snapshot().Cluster
		first, others := []string{"n1", "n2", "n3"}, []string{"n4", "n5", "n6"}
		for i, old := range first {
			moveVote(c, old, others[i])
		}
		for _, id := range append(others, first...) {
			c.Kill(id, 1)
		}
		for _, id := range first {
			c.Disks[id] = clustertest.NewDisk(vfs.NewMem())
			c.Start(id)
		}
		time.Sleep(time.Minute)
		for _, id := range first {
			if made := c.Nodes[id].Catalog.Snapshot().Cluster; made.ID != "" {
				t.Errorf("%s is in cluster %+v, which is not %+v", id, made, cluster)
			}
		}
		if got := c.Nodes["n1"].Phase(); got != "waiting for node n4 at n4:7401 to create the cluster: start it, or check its "+
			"`peer` address" {
			t.Errorf("n1 says %q", got)
		}
		for _, id := range others {
			c.Start(id)
		}
		time.Sleep(10 * time.Second)
		if _, err := c.Recovery("n4", http.MethodPost, unregistered(c, "n4")...); err != nil { // tablets have lost their quorum
			t.Fatal(err)
		}
		for _, id := range first {
			for range 600 {
				if _, ok := c.Nodes[id].Catalog.Snapshot().Node(id); ok {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if now := c.Nodes[id].Catalog.Snapshot().Cluster; now != cluster {
				t.Errorf("%s is in cluster %+v, want %+v", id, now, cluster)
			}
		}
	})
}

// unregistered lists the nodes whose data directory is not the one in a node's catalog.
func unregistered(c *clustertest.Cluster, id string) (nodes []string) {
	for _, node := range c.Nodes[id].Catalog.Snapshot().Nodes {
		if node.Member() != c.Nodes[node.Name].Member() {
			nodes = append(nodes, node.Name)
		}
	}
	return nodes
}

// TestJoinPastASilentNode: connections to a powered-off machine hang. A node with an empty data
// directory still joins.
func TestJoinPastASilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 4, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.Kill("n4", 1)
		c.Disks["n4"] = clustertest.NewDisk(vfs.NewMem())
		c.Net.Isolate("n1:7401")
		c.Start("n4")
		select {
		case <-c.Nodes["n4"].Registered():
		case <-time.After(time.Minute):
			t.Errorf("n4 has not joined: %s", c.Nodes["n4"].Phase())
		}
		c.Net.Rejoin("n1:7401")
	})
}

// moveVote moves old's vote on the catalog to another node.
func moveVote(c *clustertest.Cluster, old, new string) {
	c.T.Helper()
	moved := func(view *catalog.Snapshot) bool {
		system, _ := view.Tablet(catalog.SystemTablet)
		for _, r := range system.Replicas {
			if r.Node == old || !r.Voter {
				return false
			}
		}
		return true
	}
	command := catalog.ReplaceReplica{Tablet: catalog.SystemTablet, Old: c.Nodes[old].Member(), New: c.Nodes[new].Member()}
	if _, err := c.Nodes[new].System.Propose(c.T.Context(), command); err != nil {
		c.T.Fatal(err)
	}
	for range 600 {
		if moved(c.Nodes[new].Catalog.Snapshot()) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.T.Fatalf("%s has not taken the vote of %s", new, old)
}
