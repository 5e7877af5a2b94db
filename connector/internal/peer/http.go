package peer

// HTTP between nodes, over their peer ports.

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
)

const (
	peerDialLimit = 500 * time.Millisecond // for the peer port of another node to answer
	peerAskAgain  = time.Minute            // after it did not, the node is asked at its http address for so long
)

// Client asks other nodes by HTTP. It asks at the peer port first, and at the http address if
// that fails: the node may be opening its files, or run a release that has to be rejected.
type Client struct {
	nodes      []configs.ClusterNode
	peers      *http.Client // over connections of the peer port
	Users      *http.Client // to http addresses
	handshakes *Handshakes  // nil: no node is ever rejected
	mu         struct {
		sync.Mutex
		silent map[string]time.Time // when the peer port of a node last did not answer HTTP, by node
	}
}

// errPeerSilent is a peer port that does not answer HTTP. It hides its cause, so that api.Client
// does not take it for a node that is down.
type errPeerSilent struct{ cause error }

func (e *errPeerSilent) Error() string { return e.cause.Error() }

// NewClient makes a client for the nodes of the configuration. dial opens a connection to an
// address, and dialPeer one for HTTP to the peer port of a node.
func NewClient(nodes []configs.ClusterNode, dial func(ctx context.Context, addr string) (net.Conn, error),
	dialPeer func(ctx context.Context, node string) (net.Conn, error), handshakes *Handshakes) *Client {
	c := &Client{nodes: nodes, handshakes: handshakes}
	client := func(dial func(ctx context.Context, addr string) (net.Conn, error)) *http.Client {
		return &http.Client{Transport: clusterTransport{c, &http.Transport{
			DialContext:         func(ctx context.Context, _, addr string) (net.Conn, error) { return dial(ctx, addr) },
			MaxIdleConnsPerHost: 16,
			IdleConnTimeout:     time.Minute,
		}}}
	}
	c.Users = client(func(ctx context.Context, addr string) (net.Conn, error) {
		ctx, cancel := context.WithTimeout(ctx, CallLimit) // then another replica is asked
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

// Ask sends a GET to a node with an http address. The caller closes the answer's body.
func (c *Client) Ask(ctx context.Context, node, address, path string, query url.Values) (*http.Response, error) {
	// A node whose handshake was rejected is not asked at its http address either.
	port := Address(c.nodes, node)
	if port != "" && (!c.isSilent(node) || c.handshakes.Rejection(node) != nil) {
		client := api.Client{Server: port, HTTP: c.peers}
		res, err := client.Do(ctx, http.MethodGet, path, query, nil)
		var silent *errPeerSilent
		if !errors.As(err, &silent) || ctx.Err() != nil {
			return res, err
		}
		if r := c.handshakes.Rejection(node); r != nil && errors.As(silent.cause, &r) {
			return nil, c.handshakes.Explain(r)
		} else if r != nil {
			return nil, fmt.Errorf("it does not answer, and when it last did: %w", c.handshakes.Explain(r))
		}
		c.mu.Lock()
		c.mu.silent[node] = time.Now()
		c.mu.Unlock()
	}
	client := api.Client{Server: address, HTTP: c.Users}
	res, err := client.Do(ctx, http.MethodGet, path, query, nil)
	if err != nil && c.handshakes != nil {
		err = c.handshakes.explainSilence(node, port, err)
	}
	return res, err
}

// ClusterHeader carries the cluster id in HTTP requests between nodes. Those to a node's http address
// pass no handshake.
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
	return ok && time.Since(at) < peerAskAgain
}

// Get reads a JSON answer into out.
func (c *Client) Get(ctx context.Context, node, address, path string, out any) error {
	res, err := c.Ask(ctx, node, address, path, nil)
	if err != nil {
		return err
	}
	return decode(res, node, path, out)
}

// Post has another node do something, and reads its JSON answer into out. Only the peer port takes
// it.
func (c *Client) Post(ctx context.Context, node, path string, out any) error {
	client := api.Client{Server: Address(c.nodes, node), HTTP: c.peers}
	if client.Server == "" {
		return fmt.Errorf("connector: node %s is not in the configuration", node)
	}
	res, err := client.Do(ctx, http.MethodPost, path, nil, nil)
	if err != nil {
		return err
	}
	return decode(res, node, path, out)
}

func decode(res *http.Response, node, path string, out any) error {
	defer res.Body.Close()
	if err := json.NewDecoder(res.Body).Decode(out); err != nil {
		return fmt.Errorf("connector: node %s: answer of %s: %w", node, path, err)
	}
	return nil
}

// Address returns the peer address of a node, or "" if it is not one of nodes.
func Address(nodes []configs.ClusterNode, node string) string {
	for _, n := range nodes {
		if n.ID == node {
			return n.Peer
		}
	}
	return ""
}

// Close closes the idle connections.
func (c *Client) Close() {
	c.peers.CloseIdleConnections()
	c.Users.CloseIdleConnections()
}
