package peer

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"nyala/configs"
	"nyala/connector/internal/cluster/directory"
)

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
	defer c.Close()
	for _, node := range nodes {
		if err := c.Get(t.Context(), node.ID, "/", nil, new(int)); err != nil {
			t.Fatal(err)
		}
	}
	if n := open.Load(); n > idleMax+1 { // the last one may not be in the pool yet
		t.Errorf("%d connections are open, want at most %d", n, idleMax)
	}
}
