package connector

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// awaitFormat waits until every node knows the newest commands of the catalog.
func (c *cluster) awaitFormat(id string) {
	c.t.Helper()
	for range 600 {
		if c.nodes[id].catalog.Snapshot().Format == catalog.NewestFormat {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatal("the catalog does not get the newest format")
}

// awaitEmpty waits until a node has no replica, and no vote on the catalog.
func (c *cluster) awaitEmpty(node string) {
	c.t.Helper()
	member := c.nodes[node].member()
	for range 1200 {
		if len(c.nodes["n1"].catalog.Snapshot().ReplicasOn(member)) == 0 {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("%s still has replicas: %s", node, text(c.nodes["n1"].status(context.Background())))
}

// TestReplaceNode: a new node takes over all replicas of an old one, which leaves the cluster and
// exits. Ingestion continues throughout. The old node can return only with a new data directory.
func TestReplaceNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 5, 3, 1)
		c.startAll()
		defer c.stopAll()
		c.produce(0, 300)
		c.await("n1", 300)
		c.awaitHealthy("n1")
		c.awaitFormat("n1")
		before := c.nodes["n1"].catalog.Snapshot().ReplicasOn(c.nodes["n2"].member())
		var expected []catalog.TabletID // n5 has the others already
		for _, tablet := range before {
			if _, has := tablet.Replica(c.nodes["n5"].member()); !has {
				expected = append(expected, tablet.ID)
			}
		}
		if _, err := c.askNode(http.MethodPost, "n2/replace?by=n5"); err != nil {
			t.Fatal(err)
		}
		c.produce(300, 600)
		c.awaitEmpty("n2")
		for _, id := range expected {
			tablet, _ := c.nodes["n1"].catalog.Snapshot().Tablet(id)
			if _, has := tablet.Replica(c.nodes["n5"].member()); !has {
				t.Errorf("tablet %d of n2 went to %v, want n5", id, tablet.Replicas)
			}
		}
		if _, err := c.askNode(http.MethodDelete, "n2"); err != nil {
			t.Fatal(err)
		}
		select {
		case <-c.nodes["n2"].Done():
			if err := c.nodes["n2"].Err(); !errors.Is(err, ErrRemoved) {
				t.Errorf("n2 ends for %v, want %v", err, ErrRemoved)
			}
		case <-time.After(time.Minute):
			t.Error("n2 was removed, and is still running")
		}
		c.kill("n2", 1)
		c.produce(600, 900)
		c.await("n1", 900)
		if s := c.awaitHealthy("n1"); len(s.Nodes) != 4 {
			t.Errorf("got %d nodes", len(s.Nodes))
		}
		c.start("n2")
		time.Sleep(10 * time.Second)
		if view := c.nodes["n1"].catalog.Snapshot(); !view.WasRemoved("n2") {
			t.Error("n2 has come back with its old data directory")
		}
		c.await("n3", 900)
	})
}

// TestRemoveOfNeededNodeIsRejected: a node stays while a table needs it, or while it has replicas.
func TestRemoveOfNeededNodeIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 4, 3, 1)
		for _, n := range c.config.Cluster.Nodes[:3] {
			c.start(n.ID)
		}
		c.start("n4")
		defer c.stopAll()
		c.awaitHealthy("n1")
		c.awaitFormat("n1")
		c.wantRejected(http.MethodDelete, "n7", "node_not_found", `no node "n7"`)
		c.wantRejected(http.MethodDelete, "n2", "node_in_use", "drain it first")
		c.wantRejected(http.MethodPost, "n2/replace?by=n2", "bad_successor", "want a different node")
		c.wantRejected(http.MethodPost, "n2/replace?by=n9", "node_not_found", `no node "n9"`)
		c.wantRejected(http.MethodPost, "n2/replace", "node_not_found", "want one of n1, n2, n3, n4")
		if _, err := c.askNode(http.MethodPost, "n4/drain"); err != nil {
			t.Fatal(err)
		}
		c.wantRejected(http.MethodPost, "n2/replace?by=n4", "bad_successor", "not drained")
		c.awaitEmpty("n4")
		if _, err := c.askNode(http.MethodDelete, "n4"); err != nil {
			t.Fatal(err)
		}
		c.wantRejected(http.MethodDelete, "n3", "too_few_nodes",
			"tables have 3 replicas, each on a different node, and 2 nodes would be left")
		if s := c.nodes["n1"].status(t.Context()); slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.ID == "n4" }) {
			t.Error("n4 was removed, and is in the status")
		}
	})
}
