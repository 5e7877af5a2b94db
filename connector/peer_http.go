package connector

// HTTP between nodes, over their peer ports.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/peer"
	"nyala/raftlog"
)

const (
	peerDialLimit = 500 * time.Millisecond // for the peer port of another node to answer
	peerAskAgain  = time.Minute            // after it did not, the node is asked at its http address for so long
)

// peerClient asks other nodes by HTTP. It asks at the peer port first, and at the http address if
// that fails: the node may be opening its files, or run a release that has to be rejected.
type peerClient struct {
	nodes     []configs.ClusterNode
	peers     *http.Client // over connections of the peer port
	users     *http.Client // to http addresses
	admission *admission   // nil: no node is ever rejected
	mu        struct {
		sync.Mutex
		silent map[string]time.Time // when the peer port of a node last did not answer HTTP, by node
	}
}

// errPeerSilent is a peer port that does not answer HTTP. It hides its cause, so that api.Client
// does not take it for a node that is down.
type errPeerSilent struct{ cause error }

func (e *errPeerSilent) Error() string { return e.cause.Error() }

// newPeerClient makes a client for the nodes of the configuration. dial opens a connection to an
// address, and dialPeer one for HTTP to the peer port of a node.
func newPeerClient(nodes []configs.ClusterNode, dial func(ctx context.Context, addr string) (net.Conn, error), dialPeer func(ctx context.Context, node string) (net.Conn, error)) *peerClient {
	c := &peerClient{nodes: nodes}
	client := func(dial func(ctx context.Context, addr string) (net.Conn, error)) *http.Client {
		return &http.Client{Transport: clusterTransport{c, &http.Transport{
			DialContext:         func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
			MaxIdleConnsPerHost: 16,
			IdleConnTimeout:     time.Minute,
		}}}
	}
	c.users = client(func(ctx context.Context, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, peer.CallLimit) // then another replica is asked
		defer cancel()
		return dial(ctx, addr)
	})
	c.mu.silent = map[string]time.Time{}
	c.peers = client(func(ctx context.Context, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, peerDialLimit)
		defer cancel()
		for _, node := range nodes {
			if node.Peer == addr {
				conn, err := dialPeer(ctx, node.ID)
				if err != nil {
					return nil, &errPeerSilent{err}
				}
				return conn, nil
			}
		}
		return nil, fmt.Errorf("connector: no node of the configuration has the peer address %s", addr)
	})
	return c
}

// ask sends a GET to a node with an http address. The caller closes the answer's body.
func (c *peerClient) ask(ctx context.Context, node, address, path string, query url.Values) (*http.Response, error) {
	i := slices.IndexFunc(c.nodes, func(n configs.ClusterNode) bool { return n.ID == node })
	if i >= 0 && (!c.isSilent(node) || c.rejection(node) != nil) {
		client := api.Client{Server: c.nodes[i].Peer, HTTP: c.peers}
		res, err := client.Do(ctx, http.MethodGet, path, query, nil)
		var silent *errPeerSilent
		if !errors.As(err, &silent) || ctx.Err() != nil {
			return res, err
		}
		if r := c.rejection(node); r != nil && errors.As(silent.cause, &r) {
			return nil, c.admission.explain(r)
		} else if r != nil {
			return nil, fmt.Errorf("it does not answer, and when it last did: %w", c.admission.explain(r))
		}
		c.mu.Lock()
		c.mu.silent[node] = time.Now()
		c.mu.Unlock()
	}
	client := api.Client{Server: address, HTTP: c.users}
	res, err := client.Do(ctx, http.MethodGet, path, query, nil)
	if err != nil && c.admission != nil {
		err = c.admission.explainSilence(node, err)
	}
	return res, err
}

// rejection returns why a node's last handshake was rejected, nil if it was not. Such a node is not
// asked at its http address either.
func (c *peerClient) rejection(node string) *raftlog.RejectedError {
	if c.admission == nil {
		return nil
	}
	return c.admission.rejection(node)
}

// clusterTransport adds the cluster id to requests (admission.checkRequest).
type clusterTransport struct {
	c *peerClient
	*http.Transport
}

// RoundTrip implements http.RoundTripper.
func (t clusterTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if a := t.c.admission; a != nil {
		r = r.Clone(r.Context())
		r.Header.Set(clusterHeader, a.n.raft.ClusterID().ID)
	}
	return t.Transport.RoundTrip(r)
}

func (c *peerClient) isSilent(node string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, ok := c.mu.silent[node]
	return ok && time.Since(at) < peerAskAgain
}

// get reads a JSON answer into out.
func (c *peerClient) get(ctx context.Context, node, address, path string, out any) error {
	res, err := c.ask(ctx, node, address, path, nil)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(out); err != nil {
		return fmt.Errorf("connector: node %s: answer of %s: %w", node, path, err)
	}
	return nil
}

func (c *peerClient) close() {
	c.peers.CloseIdleConnections()
	c.users.CloseIdleConnections()
}

// handedConns is a net.Listener for connections that something else has accepted.
type handedConns struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newHandedConns(addr net.Addr) *handedConns {
	return &handedConns{addr: addr, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// take gives a connection to Accept, or closes it if nobody accepts any more.
func (h *handedConns) take(conn net.Conn) {
	select {
	case h.conns <- conn:
	case <-h.closed:
		conn.Close()
	}
}

// Accept implements net.Listener.
func (h *handedConns) Accept() (net.Conn, error) {
	select {
	case conn := <-h.conns:
		return conn, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (h *handedConns) Close() error {
	h.once.Do(func() { close(h.closed) })
	return nil
}

// Addr implements net.Listener.
func (h *handedConns) Addr() net.Addr { return h.addr }
