package connector

import (
	"fmt"
	"net/http"
	"testing"
	"testing/synctest"

	"nyala/connector/api"
)

// TestNodesUsePeerPort makes all http addresses unreachable. Status and remote reads still work.
func TestNodesUsePeerPort(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 1, 1)
		c.startAll()
		c.produce(0, 300)
		c.await("n1", 300)
		for _, n := range c.nodes {
			n.peers.Users.Transport = failingTransport{}
		}
		n := c.nodes["n1"]
		for _, node := range n.status(t.Context()).Nodes {
			if node.State == api.StateDown {
				t.Errorf("node %s is %s: %s", node.ID, node.State, node.Reason)
			}
		}
		rows, err := c.rows("n1")
		if err != nil || len(rows) != 300 {
			t.Errorf("%d rows, %v, want 300", len(rows), err)
		}
		c.stopAll()
	})
}

type failingTransport struct{}

func (failingTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	return nil, fmt.Errorf("%s was requested at the http address", r.URL)
}
