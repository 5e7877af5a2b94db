package routes_test

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	"nyala/connector/api"
	"nyala/connector/internal/clustertest"
)

// TestNodesUsePeerPort makes all http addresses unreachable. Status and remote reads still work.
func TestNodesUsePeerPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 3, 1, 1)
		c.StartAll()
		c.Produce(0, 300)
		c.Await("n1", 300)
		for _, n := range c.Nodes {
			n.Peers.Users.Transport = failingTransport{}
		}
		n := c.Nodes["n1"]
		for _, node := range n.Cluster.Status(t.Context()).Nodes {
			if node.State == api.StateDown {
				t.Errorf("node %s is %s: %s", node.ID, node.State, node.Reason)
			}
		}
		rows, err := c.Rows("n1")
		if err != nil || len(rows) != 300 {
			t.Errorf("%d rows, %v, want 300", len(rows), err)
		}
		c.StopAll()
	})
}

type failingTransport struct{}

func (failingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return nil, fmt.Errorf("%s was requested at the http address", r.URL)
}
