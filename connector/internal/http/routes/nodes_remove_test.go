package routes_test

import (
	"errors"
	"maps"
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

		// The first tablets are on three nodes. A replica that is already leaving n2 for the balance does not go to n5.
		c.AwaitPlaced("n1", func(loads map[string]int) bool {
			counts := slices.Collect(maps.Values(loads))
			return len(counts) == 5 && slices.Max(counts)-slices.Min(counts) <= 2
		})
		isOnSuccessor := func(before *catalog.Tablet) bool {
			now, _ := c.Nodes["n1"].Catalog.Snapshot().Tablet(before.ID)
			_, has := now.Replica(c.Nodes["n5"].Member())
			return has
		}
		expected := slices.DeleteFunc(c.Nodes["n1"].Catalog.Snapshot().ReplicasOn(c.Nodes["n2"].Member()), isOnSuccessor)
		if len(expected) == 0 {
			t.Fatal("n5 has all tablets of n2 already")
		}

		if _, err := c.NodeRequest(http.MethodPost, "n2/replace?by=n5"); err != nil {
			t.Fatal(err)
		}
		c.Produce(300, 600)
		c.AwaitThat("n5 has got each replica of n2", func() bool { // the balancing may then move it on
			expected = slices.DeleteFunc(expected, isOnSuccessor)
			return len(expected) == 0
		})
		c.AwaitEmpty("n2")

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
