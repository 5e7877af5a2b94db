package routes_test

import (
	"errors"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
	"nyala/store"
)

// wantRejected sends n1 a request that it must reject.
func wantRejected(c *clustertest.Cluster, method, path, code, text string) {
	c.T.Helper()
	_, err := c.NodeRequest(method, path)
	if remote := (*api.RemoteError)(nil); !errors.As(err, &remote) || remote.Code != code || !strings.Contains(remote.Message, text) {
		c.T.Errorf("%s %s: got %v, want %s: %s", method, path, err, code, text)
	}
}

// TestDrain: a drained node transfers its leaderships, including the catalog's, and a restart does
// not change that. It leads again after an undrain. Ingestion continues throughout.
func TestDrain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.ShortenRebalances()
		c.StartAll()
		defer c.StopAll()
		c.Produce(0, 300)
		c.Await("n1", 300)
		c.AwaitHealthy("n1")
		leads := func(node string) bool {
			l := c.Nodes[node].Local.Report((*store.Tablet).Brief).Node
			return l.Leaders > 0 || l.Catalog != ""
		}
		awaitLeads := func(node string, want bool) {
			t.Helper()
			for range 300 {
				if leads(node) == want {
					return
				}
				time.Sleep(100 * time.Millisecond)
			}
			t.Fatalf("%s leads: %v, want %v", node, !want, want)
		}
		for _, node := range []string{"n1", "n2", "n3"} { // one of them leads the catalog
			awaitLeads(node, true)
			if now, err := c.NodeRequest(http.MethodPost, node+"/drain"); err != nil || !now.Draining || now.Placed != 5 {
				t.Fatalf("drain %s: got %+v, %v", node, now, err)
			}
			awaitLeads(node, false)
			c.Kill(node, 1)
			c.Produce(300, 310)
			c.Start(node)
			c.AwaitHealthy("n1")
			time.Sleep(10 * time.Second)
			if leads(node) {
				t.Errorf("%s leads after a restart, and is still drained", node)
			}
			if s := c.Nodes["n1"].Cluster.Status(t.Context()); len(s.Warnings) == 0 ||
				!strings.Contains(s.Warnings[0], "nyala node undrain "+node) {
				t.Errorf("the notes are %q", s.Warnings)
			}
			if now, err := c.NodeRequest(http.MethodPost, node+"/undrain"); err != nil || now.Draining {
				t.Fatalf("undrain %s: got %+v, %v", node, now, err)
			}
			awaitLeads(node, true)
		}
	})
}

func TestUnsafeDrainIsRejected(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		wantRejected(c, http.MethodPost, "n7/drain", "node_not_found", `no node "n7", want one of n1, n2, n3`)
		for range 2 { // a drain is idempotent
			if _, err := c.NodeRequest(http.MethodPost, "n2/drain"); err != nil {
				t.Error(err)
			}
		}
		wantRejected(c, http.MethodPost, "n3/drain", "too_few_nodes",
			"more than half of 3 replicas must run, and only n1 would be left (n2 is drained)")
		if _, err := c.NodeRequest(http.MethodPost, "n2/undrain"); err != nil {
			t.Error(err)
		}
		c.Kill("n3", 1)
		time.Sleep(5 * time.Second)
		wantRejected(c, http.MethodPost, "n2/drain", "too_few_nodes", "only n1 would be left (n3 is down)")
	})
}

// TestDrainInElection: a command waits for the catalog's next leader.
func TestDrainInElection(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 3, 1)
		c.StartAll()
		defer c.StopAll()
		c.AwaitHealthy("n1")
		if _, err := c.NodeRequest(http.MethodPost, "n1/drain"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(10 * time.Second)
		leader, _ := c.Nodes["n1"].System.Member().Leader()
		c.Kill(leader, 1)
		if node, err := c.NodeRequest(http.MethodPost, "n1/undrain"); err != nil || node.Draining {
			t.Errorf("right after the end of %s: got %+v, %v", leader, node, err)
		}
	})
}
