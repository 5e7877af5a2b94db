package peer

// HTTP between nodes, over their peer ports.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/cluster/directory"
)

const (
	peerDialLimit  = 500 * time.Millisecond // timeout for connecting to another node's peer port
	peerRetryAfter = time.Minute            // after a failure, the node's http address is used for this long
)

// These bound the idle connections. Without the total, a node among 100 would keep 1,600 of them, and get
// as many from the others. Those take the file descriptors that Raft's connections need too.
const (
	idlePerNodeMax = 16
	idleMax        = 256
)

// Client sends HTTP requests to other nodes. It tries the peer port first, and falls back to the
// http address, because the node may be opening its files.
type Client struct {
	// PeerPortOnly turns the fallback off, for a node with an access section: the http address does not know
	// nodes by their certificates. Set it before the first request.
	PeerPortOnly bool

	nodes      *directory.Directory
	peers      *http.Client // connects to peer ports
	Users      *http.Client // connects to http addresses
	handshakes *Handshakes  // if nil, no node is ever rejected
	mu         struct {
		sync.Mutex
		silent map[string]time.Time // when each node's peer port last failed to serve HTTP
	}
}

// errPeerSilent means that a peer port does not serve HTTP. It hides its cause, so that api.Client
// does not conclude that the node is down.
type errPeerSilent struct{ cause error }

func (e *errPeerSilent) Error() string { return e.cause.Error() }

// NewClient creates a client for the nodes of a directory. dial connects to an address, and dialPeer
// opens an HTTP connection to a node's peer port.
func NewClient(nodes *directory.Directory, dial func(ctx context.Context, addr string) (net.Conn, error),
	dialPeer func(ctx context.Context, node string) (net.Conn, error), handshakes *Handshakes) *Client {
	c := &Client{nodes: nodes, handshakes: handshakes}
	client := func(dial func(ctx context.Context, addr string) (net.Conn, error)) *http.Client {
		return &http.Client{Transport: clusterTransport{c, &http.Transport{
			DialContext:         func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
			MaxIdleConns:        idleMax,
			MaxIdleConnsPerHost: idlePerNodeMax,
			IdleConnTimeout:     time.Minute,
		}}}
	}
	c.Users = client(func(ctx context.Context, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, CallLimit) // then another replica is tried
		defer cancel()
		return dial(ctx, addr)
	})
	c.mu.silent = map[string]time.Time{}
	c.peers = client(func(ctx context.Context, addr string) (net.Conn, error) {
		limit := peerDialLimit
		if c.PeerPortOnly {
			limit = CallLimit
		}
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		for _, node := range nodes.All() {
			if node.Peer == addr {
				conn, err := dialPeer(ctx, node.ID)
				if err != nil {
					return nil, &errPeerSilent{err}
				}
				return conn, nil
			}
		}
		return nil, fmt.Errorf("connector: no node has the peer address %s", addr)
	})
	return c
}

// Ask sends a GET request to a node with the given http address. The caller closes the response
// body.
func (c *Client) Ask(ctx context.Context, node, address, path string, query url.Values) (*http.Response, error) {
	// A node whose handshake was rejected is not contacted at its http address either.
	port := c.nodes.Address(node)
	if port == "" && c.PeerPortOnly {
		return nil, fmt.Errorf("connector: the peer address of node %s is unknown", node)
	}
	if port != "" && (!c.isSilent(node) || c.handshakes.Rejection(node) != nil) {
		client := api.Client{Server: port, HTTP: c.peers}
		res, err := c.do(ctx, node, &client, http.MethodGet, path, query, nil)
		var silent *errPeerSilent
		if !errors.As(err, &silent) || ctx.Err() != nil {
			return res, err
		}
		if r := c.handshakes.Rejection(node); r != nil && errors.As(silent.cause, &r) {
			return nil, c.handshakes.Explain(r)
		} else if r != nil {
			return nil, fmt.Errorf("it does not answer, and when it last did: %w", c.handshakes.Explain(r))
		}
		if c.PeerPortOnly {
			return nil, c.handshakes.explainSilence(node, port, silent.cause)
		}
		c.mu.Lock()
		c.mu.silent[node] = time.Now()
		c.mu.Unlock()
	}
	// A wildcard address would reach this node itself.
	client := api.Client{Server: configs.ClusterNode{Peer: port, HTTP: address}.ClientAddress(), HTTP: c.Users}
	res, err := c.do(ctx, node, &client, http.MethodGet, path, query, nil)
	if err != nil && c.handshakes != nil {
		err = c.handshakes.explainSilence(node, port, err)
	}
	return res, err
}

// ClusterHeader carries the cluster id in HTTP requests between nodes, because requests to a node's
// http address bypass the handshake.
const ClusterHeader = "Nyala-Cluster-Id"

// clusterTransport adds the cluster id to requests.
type clusterTransport struct {
	c *Client
	*http.Transport
}

// RoundTrip implements http.RoundTripper.
func (t clusterTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	if h := t.c.handshakes; h != nil {
		r = r.Clone(r.Context())
		r.Header.Set(ClusterHeader, h.Log.ClusterID().ID)
	}
	return t.Transport.RoundTrip(r)
}

func (c *Client) isSilent(node string) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	at, ok := c.mu.silent[node]
	return ok && time.Since(at) < peerRetryAfter
}

// Get decodes a JSON response into out.
func (c *Client) Get(ctx context.Context, node, address, path string, out any) error {
	return c.Query(ctx, node, address, path, nil, out)
}

// Query is Get with parameters.
func (c *Client) Query(ctx context.Context, node, address, path string, query url.Values, out any) error {
	res, err := c.Ask(ctx, node, address, path, query)
	if err != nil {
		return err
	}
	return decode(res, node, path, out)
}

// Post sends a POST request to another node, and decodes the JSON response into out. Only the peer
// port accepts it.
func (c *Client) Post(ctx context.Context, node, path string, out any) error {
	return c.PostJSON(ctx, node, path, nil, out)
}

// PostJSON is Post with a body.
func (c *Client) PostJSON(ctx context.Context, node, path string, body, out any) error {
	res, err := c.atPeerPort(ctx, node, http.MethodPost, path, body)
	if err != nil {
		return err
	}
	return decode(res, node, path, out)
}

// Stream sends a GET request to another node's peer port. The caller closes the response body.
func (c *Client) Stream(ctx context.Context, node, path string) (io.ReadCloser, error) {
	res, err := c.atPeerPort(ctx, node, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

func (c *Client) atPeerPort(ctx context.Context, node, method, path string, body any) (*http.Response, error) {
	client := api.Client{Server: c.nodes.Address(node), HTTP: c.peers}
	if client.Server == "" {
		return nil, fmt.Errorf("connector: the peer address of node %s is unknown", node)
	}
	return c.do(ctx, node, &client, method, path, nil, body)
}

func decode(res *http.Response, node, path string, out any) error {
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(out); err != nil {
		return fmt.Errorf("connector: node %s: response to %s: %w", node, path, err)
	}
	return nil
}

// Close closes the idle connections.
func (c *Client) Close() {
	c.peers.CloseIdleConnections()
	c.Users.CloseIdleConnections()
}
