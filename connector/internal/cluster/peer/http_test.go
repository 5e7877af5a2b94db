package peer

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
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

// countedConn counts itself while it is open.
type countedConn struct {
	net.Conn
	open *atomic.Int32
}

func (c countedConn) Close() error {
	c.open.Add(-1)
	return c.Conn.Close()
}

func TestIdleConnectionsAreBoundedInTotal(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, "1") }))
	defer server.Close()
	var nodes []configs.ClusterNode
	for i := range idleMax + 50 {
		nodes = append(nodes, configs.ClusterNode{ID: fmt.Sprint("n", i), Peer: fmt.Sprintf("n%d.test:7401", i)})
	}
	var open atomic.Int32
	dial := func(ctx context.Context, _ string) (net.Conn, error) {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", server.Listener.Addr().String())
		open.Add(1)
		return countedConn{conn, &open}, err
	}
	c := NewClient(directory.New("self", nodes), dial, dial, nil)
	c.PeerPortOnly = true
	defer c.Close()
	for _, node := range nodes {
		if err := c.Get(t.Context(), node.ID, "", "/", new(int)); err != nil {
			t.Fatal(err)
		}
	}
	if n := open.Load(); n > idleMax+1 { // the last one may not be in the pool yet
		t.Errorf("%d connections are open, want at most %d", n, idleMax)
	}
}
