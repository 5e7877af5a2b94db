package routes_test

import (
	"errors"
	"net/http"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertest"
	"nyala/connector/internal/node"
)

// TestReplaceNode: a new node takes over all replicas of an old one, which leaves the cluster and
// exits. Ingestion continues throughout. The old node can return only with a new data directory.
func TestReplaceNode(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 5, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 300)
		c.Await("n1", 300)
		c.AwaitHealthy("n1")
		c.AwaitFormat("n1")
		before := c.Nodes["n1"].Catalog.Snapshot().ReplicasOn(c.Nodes["n2"].Member())
		var expected []catalog.TabletID // n5 has the others already
		for _, tablet := range before {
			if _, has := tablet.Replica(c.Nodes["n5"].Member()); !has {
				expected = append(expected, tablet.ID)
			}
		}
		if _, err := c.NodeRequest(http.MethodPost, "n2/replace?by=n5"); err != nil {
			t.Fatal(err)
		}
		c.Produce(300, 600)
		c.AwaitEmpty("n2")
		for _, id := range expected {
			tablet, _ := c.Nodes["n1"].Catalog.Snapshot().Tablet(id)
			if _, has := tablet.Replica(c.Nodes["n5"].Member()); !has {
				t.Errorf("tablet %d of n2 went to %v, want n5", id, tablet.Replicas)
			}
		}
		if _, err := c.NodeRequest(http.MethodDelete, "n2"); err != nil {
			t.Fatal(err)
		}
		select {
		case <-c.Nodes["n2"].Done():
			if err := c.Nodes["n2"].Err(); !errors.Is(err, node.ErrRemoved) {
				t.Errorf("n2 ends for %v, want %v", err, node.ErrRemoved)
			}
		case <-time.After(time.Minute):
			t.Error("n2 was removed, and is still running")
		}
		c.Kill("n2", 1)
		c.Produce(600, 900)
		c.Await("n1", 900)
		if s := c.AwaitHealthy("n1"); len(s.Nodes) != 4 {
			t.Errorf("got %d nodes", len(s.Nodes))
		}
		c.Start("n2")
		time.Sleep(10 * time.Second)
		if view := c.Nodes["n1"].Catalog.Snapshot(); !view.WasRemoved("n2") {
			t.Error("n2 has come back with its old data directory")
		}
		c.Await("n3", 900)
	})
}

// TestRemoveOfNeededNodeIsRejected: a node stays while a table needs it, or while it has replicas.
func TestRemoveOfNeededNodeIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 4, 3, 1)
		for _, n := range c.Config.Cluster.Nodes[:3] {
			c.Start(n.ID)
		}
		c.Start("n4")
		defer c.StopAll()
		c.AwaitHealthy("n1")
		c.AwaitFormat("n1")
		wantRejected(c, http.MethodDelete, "n7", "node_not_found", `no node "n7"`)
		wantRejected(c, http.MethodDelete, "n2", "node_in_use", "drain it first")
		wantRejected(c, http.MethodPost, "n2/replace?by=n2", "bad_successor", "want a different node")
		wantRejected(c, http.MethodPost, "n2/replace?by=n9", "node_not_found", `no node "n9"`)
		wantRejected(c, http.MethodPost, "n2/replace", "node_not_found", "want one of n1, n2, n3, n4")
		if _, err := c.NodeRequest(http.MethodPost, "n4/drain"); err != nil {
			t.Fatal(err)
		}
		wantRejected(c, http.MethodPost, "n2/replace?by=n4", "bad_successor", "not drained")
		c.AwaitEmpty("n4")
		if _, err := c.NodeRequest(http.MethodDelete, "n4"); err != nil {
			t.Fatal(err)
		}
		wantRejected(c, http.MethodDelete, "n3", "too_few_nodes",
			"tables have 3 replicas, each on a different node, and 2 nodes would be left")
		if s := c.Nodes["n1"].Cluster.Status(t.Context()); slices.ContainsFunc(s.Nodes, func(n api.Node) bool { return n.ID == "n4" }) {
			t.Error("n4 was removed, and is in the status")
		}
	})
}
