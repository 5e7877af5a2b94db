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
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/cluster/directory"
)

// These bound the idle connections. Without the total, a node among 100 would keep 1,600 of them, and get
// as many from the others. Those take the file descriptors that Raft's connections need too.
const (
	idlePerNodeMax = 16
	idleMax        = 256
)

// Client sends HTTP requests to other nodes, at their peer ports.
type Client struct {
	nodes      *directory.Directory
	peers      *http.Client // connects to peer ports
	Users      *http.Client // connects to http addresses, for IsAlive
	handshakes *Handshakes  // if nil, no node is ever rejected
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
		return &http.Client{Transport: &http.Transport{
			DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
				ctx, cancel := context.WithTimeout(ctx, CallLimit) // then another replica is tried
				defer cancel()
				return dial(ctx, addr)
			},
			MaxIdleConns:        idleMax,
			MaxIdleConnsPerHost: idlePerNodeMax,
			IdleConnTimeout:     time.Minute,
		}}
	}
	c.Users = client(dial)
	c.peers = client(func(ctx context.Context, addr string) (net.Conn, error) {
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

// Ask sends a GET request to a node, and explains why a node does not answer. The caller closes the
// response body.
func (c *Client) Ask(ctx context.Context, node, path string, query url.Values) (*http.Response, error) {
	res, err := c.atPeerPort(ctx, node, http.MethodGet, path, query, nil)
	silent, ok := errors.AsType[*errPeerSilent](err)
	if !ok || ctx.Err() != nil {
		return res, err
	}

	if r := c.handshakes.Rejection(node); r != nil && errors.As(silent.cause, &r) {
		return nil, c.handshakes.Explain(r)
	} else if r != nil {
		return nil, fmt.Errorf("it does not answer, and when it last did: %w", c.handshakes.Explain(r))
	}
	return nil, c.handshakes.explainSilence(node, c.nodes.Address(node), silent.cause)
}

// Get is Ask, and decodes the JSON response into out.
func (c *Client) Get(ctx context.Context, node, path string, query url.Values, out any) error {
	res, err := c.Ask(ctx, node, path, query)
	if err != nil {
		return err
	}
	return decode(res, node, path, out)
}

// Post sends a POST request to another node, and decodes the JSON response into out.
func (c *Client) Post(ctx context.Context, node, path string, out any) error {
	return c.PostJSON(ctx, node, path, nil, out)
}

// PostJSON is Post with a body.
func (c *Client) PostJSON(ctx context.Context, node, path string, body, out any) error {
	res, err := c.atPeerPort(ctx, node, http.MethodPost, path, nil, body)
	if err != nil {
		return err
	}
	return decode(res, node, path, out)
}

// Stream sends a GET request to another node. The caller closes the response body.
func (c *Client) Stream(ctx context.Context, node, path string) (io.ReadCloser, error) {
	res, err := c.atPeerPort(ctx, node, http.MethodGet, path, nil, nil)
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

func (c *Client) atPeerPort(ctx context.Context, node, method, path string, query url.Values, body any) (*http.Response, error) {
	client := api.Client{Server: c.nodes.Address(node), HTTP: c.peers}
	if client.Server == "" {
		return nil, fmt.Errorf("connector: the peer address of node %s is unknown", node)
	}
	return c.do(ctx, node, &client, method, path, query, body)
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
