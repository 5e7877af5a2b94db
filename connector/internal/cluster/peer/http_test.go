package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"

	"nyala/configs"
	"nyala/connector/internal/cluster/directory"
)

// TestPeerClient queries a node that serves HTTP at its peer port, and one of release 0.1.0,
// which does not.
func TestPeerClient(t *testing.T) {
	server := func(text string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintf(w, "%q", text) }))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	peers, users := server("peer port"), server("http address")
	dial := func(ctx context.Context, addr string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addr)
	}
	rejected := 0
	nodes := directory.New("n1", []configs.ClusterNode{{ID: "new", Peer: "10.0.0.1:7401"}, {ID: "old", Peer: "10.0.0.2:7401"}})
	c := NewClient(nodes, dial,
		func(ctx context.Context, node string) (net.Conn, error) {
			if node == "old" {
				rejected++
				return nil, errors.New("connection purpose 3 is not known")
			}
			return dial(ctx, peers)
		}, nil)
	defer c.Close()
	for range 3 {
		for node, want := range map[string]string{"new": "peer port", "old": "http address", "unlisted": "http address"} {
			var got string
			if err := c.Get(t.Context(), node, users, "/", &got); err != nil || got != want {
				t.Errorf("node %s: got an answer of its %q, %v, want its %s", node, got, err, want)
			}
		}
	}
	if rejected != 1 {
		t.Errorf("the peer port of the old node was tried %d times, want once a minute", rejected)
	}
}

func TestWildcardAddressIsDialledAtThePeerHost(t *testing.T) {
	var dialled string
	down := errors.New("down")
	nodes := directory.New("n1", []configs.ClusterNode{{ID: "n2", Peer: "n2.test:7401"}})
	c := NewClient(nodes,
		func(_ context.Context, addr string) (net.Conn, error) { dialled = addr; return nil, down },
		func(context.Context, string) (net.Conn, error) { return nil, down }, nil)
	defer c.Close()
	for address, want := range map[string]string{
		":7481": "n2.test:7481", "0.0.0.0:7481": "n2.test:7481", "[::]:7481": "n2.test:7481", "web.test:80": "web.test:80",
	} {
		if err := c.Get(t.Context(), "n2", address, "/", nil); !errors.Is(err, down) || dialled != want {
			t.Errorf("%s: dialled %s, %v, want %s", address, dialled, err, want)
		}
	}
}
