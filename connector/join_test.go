package connector

import (
	"context"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/peer"
	"nyala/store/vfs"
)

// A node's log listens while the node is still being constructed. A founder that calls it at that
// moment must wait, and must not crash it.
func TestCallWaitsForStartingNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := &Node{self: configs.ClusterNode{ID: "n3"}, opened: make(chan struct{})}
		for _, method := range []uint8{peer.MethodHello, peer.MethodRegister, peer.MethodManifest} {
			ctx, cancel := context.WithTimeout(t.Context(), peer.CallLimit)
			began := time.Now()
			_, err := n.answerCall(ctx, "n1", method, nil)
			cancel()
			if err == nil || !strings.Contains(err.Error(), "node n3 is starting") {
				t.Errorf("method %d: %v, want an error that says that n3 is starting", method, err)
			}
			if waited := time.Since(began); waited != peer.CallLimit {
				t.Errorf("method %d: answered after %s, want it to wait for the parts of the node", method, waited)
			}
		}
	})
}

// TestNoSecondCluster: the catalog's votes have moved from the first three nodes of the file to
// others. New data directories on the first three must not create another cluster, whether the
// others are down or up. They must join, although the original voters know nothing.
func TestNoSecondCluster(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 6, 3, 1)
		c.startAll()
		defer c.stopAll()
		c.produce(0, 300)
		c.await("n1", 300)
		c.awaitHealthy("n1")
		cluster := c.nodes["n1"].catalog.Snapshot().Cluster
		first, others := []string{"n1", "n2", "n3"}, []string{"n4", "n5", "n6"}
		for i, old := range first {
			c.moveVote(old, others[i])
		}
		for _, id := range append(others, first...) {
			c.kill(id, 1)
		}
		for _, id := range first {
			c.disks[id] = newDisk(vfs.NewMem())
			c.start(id)
		}
		time.Sleep(time.Minute)
		for _, id := range first {
			if made := c.nodes[id].catalog.Snapshot().Cluster; made.ID != "" {
				t.Errorf("%s is in cluster %+v, which is not %+v", id, made, cluster)
			}
		}
		if got := *c.nodes["n1"].phase.Load(); got != "waiting for node n4 at n4:7401 to create the cluster: start it, or check its "+
			"`peer` address" {
			t.Errorf("n1 says %q", got)
		}
		for _, id := range others {
			c.start(id)
		}
		time.Sleep(10 * time.Second)
		if _, err := c.recovery("n4", http.MethodPost, c.unregistered("n4")...); err != nil { // tablets have lost their quorum
			t.Fatal(err)
		}
		for _, id := range first {
			for range 600 {
				if _, ok := c.nodes[id].catalog.Snapshot().Node(id); ok {
					break
				}
				time.Sleep(100 * time.Millisecond)
			}
			if now := c.nodes[id].catalog.Snapshot().Cluster; now != cluster {
				t.Errorf("%s is in cluster %+v, want %+v", id, now, cluster)
			}
		}
	})
}

// unregistered lists the nodes whose data directory is not the one in a node's catalog.
func (c *cluster) unregistered(id string) (nodes []string) {
	for _, node := range c.nodes[id].catalog.Snapshot().Nodes {
		if node.Member() != c.nodes[node.Name].member() {
			nodes = append(nodes, node.Name)
		}
	}
	return nodes
}

// TestJoinPastASilentNode: connections to a powered-off machine hang. A node with an empty data
// directory still joins.
func TestJoinPastASilentNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4, 3, 1)
		c.startAll()
		defer c.stopAll()
		c.awaitHealthy("n1")
		c.kill("n4", 1)
		c.disks["n4"] = newDisk(vfs.NewMem())
		c.net.Isolate("n1:7401")
		c.start("n4")
		select {
		case <-c.nodes["n4"].ready:
		case <-time.After(time.Minute):
			t.Errorf("n4 has not joined: %s", *c.nodes["n4"].phase.Load())
		}
		c.net.Rejoin("n1:7401")
	})
}

// moveVote moves old's vote on the catalog to another node.
func (c *cluster) moveVote(old, new string) {
	c.t.Helper()
	moved := func(view *catalog.Snapshot) bool {
		system, _ := view.Tablet(catalog.SystemTablet)
		for _, r := range system.Replicas {
			if r.Node == old || !r.Voter {
				return false
			}
		}
		return true
	}
	command := catalog.ReplaceReplica{Tablet: catalog.SystemTablet, Old: c.nodes[old].member(), New: c.nodes[new].member()}
	if _, err := c.nodes[new].system.Propose(c.t.Context(), command); err != nil {
		c.t.Fatal(err)
	}
	for range 600 {
		if moved(c.nodes[new].catalog.Snapshot()) {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("%s has not taken the vote of %s", new, old)
}
