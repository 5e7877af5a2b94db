package relay

// The nodes of the cluster, their probes, and failover.

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"slices"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/sqlstate"
	"nyala/internal/wait"
)

const (
	probeEvery   = time.Second
	probeTimeout = 3 * time.Second
	retryTimeout = 10 * time.Second // how long a request is repeated while no node serves it
	clockSkewMax = 2 * time.Second  // the Date header has only seconds
)

// Cluster is the nodes that a gateway reads from. It is safe for concurrent use.
type Cluster struct {
	// ColdBytesMax limits what a statement reads from cold storage; 0 means no limit. Set it before the first probe.
	ColdBytesMax int64

	nodes  []*api.Client
	logger *slog.Logger
	mu     struct {
		sync.Mutex
		bucket string      // identifies the cluster; the first node that responds sets it permanently
		states []NodeState // by the index of the node; Probe replaces them
	}
}

// NodeState is the result of a node's last probe.
type NodeState struct {
	Server string
	Err    error // why it is not ready, or nil
	// IsMisconfigured means that the node responds, but that it must not be used.
	IsMisconfigured bool

	bucket    string // "" if it did not respond
	isSecured bool
	isTooOld  bool          // to report the cold bytes, which are limited
	ahead     time.Duration // its clock against the gateway's
}

// NewCluster returns a cluster whose nodes are not ready until they have been probed.
func NewCluster(nodes []*api.Client, logger *slog.Logger) *Cluster {
	c := &Cluster{nodes: nodes, logger: logger}
	for _, n := range nodes {
		c.mu.states = append(c.mu.states, NodeState{Server: n.Server, Err: errNotProbed})
	}
	return c
}

var errNotProbed = errors.New("the node has not been probed")

// Run probes the nodes until ctx is done.
func (c *Cluster) Run(ctx context.Context) {
	for wait.Sleep(ctx, probeEvery) {
		c.Probe(ctx)
	}
}

// Probe checks all nodes once.
func (c *Cluster) Probe(ctx context.Context) {
	states := make([]NodeState, len(c.nodes))
	var probes sync.WaitGroup
	for i, n := range c.nodes {
		probes.Go(func() { states[i] = c.probe(ctx, n) })
	}
	probes.Wait()
	if ctx.Err() != nil {
		return
	}
	for i, before := range c.replaceStates(states) {
		now := states[i]
		isNews := before.Err == nil || before.Err == errNotProbed || before.IsMisconfigured != now.IsMisconfigured
		if now.Err != nil && isNews {
			c.logger.Warn("node not ready", "server", now.Server, "error", now.Err)
		} else if now.Err == nil && before.Err != nil {
			c.logger.Info("node ready", "server", now.Server)
		}
	}
}

// replaceStates marks the nodes of other clusters, stores the states, and returns the previous ones.
func (c *Cluster) replaceStates(states []NodeState) (before []NodeState) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for i, s := range states {
		c.mu.bucket = cmp.Or(c.mu.bucket, s.bucket)
		if s.bucket != "" && s.bucket != c.mu.bucket {
			states[i].IsMisconfigured = true
			states[i].Err = fmt.Errorf("it belongs to another cluster: got the bucket %s, want %s: correct the servers, "+
				"or restart the gateway if the cluster was recreated", s.bucket, c.mu.bucket)
		}
	}
	before, c.mu.states = c.mu.states, states
	return before
}

func (c *Cluster) probe(ctx context.Context, node *api.Client) NodeState {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	res, err := send(ctx, node, request{method: http.MethodGet, path: "/ready"})
	if err != nil {
		return NodeState{Server: node.Server, Err: err}
	}
	s := NodeState{Server: node.Server, bucket: res.Header.Get(api.BucketHeader), isSecured: res.Header.Get(api.SecuredHeader) != ""}
	if date, err := http.ParseTime(res.Header.Get("Date")); err == nil {
		s.ahead = time.Until(date)
	}
	message := messageOf(res)
	switch {
	case s.isSecured && !node.TLS:
		s.IsMisconfigured = true
		s.Err = errors.New("the cluster is secured, and tokens must not reach it in plain text: pass --ca-file, or an https:// address")
	case s.bucket != "" && c.ColdBytesMax > 0 && res.Header.Get(api.ColdBytesHeader) == "":
		s.isTooOld = true // and not misconfigured, so that a gateway can start during a rolling upgrade
		s.Err = errors.New("it runs release 0.6.0, which does not support --max-cold-bytes: upgrade it, or remove that flag")
	case res.StatusCode != http.StatusOK:
		s.Err = errors.New(message)
	case s.bucket == "":
		s.Err = errors.New("it is not a node of release 0.6.0 or later: upgrade it")
	}
	return s
}

// States returns the result of the last probe of each node. The caller must not change it.
func (c *Cluster) States() []NodeState {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.states
}

// Bucket returns the name of the cluster's bucket, or "" if no node has responded yet.
func (c *Cluster) Bucket() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.bucket
}

// IsSecured reports whether clients need a token. While no node responds, it decides by the use of TLS.
func (c *Cluster) IsSecured() bool {
	states := c.States()
	if !slices.ContainsFunc(states, NodeState.isUsable) {
		return c.nodes[0].TLS
	}
	return slices.ContainsFunc(states, func(s NodeState) bool { return s.isUsable() && s.isSecured })
}

// isUsable reports whether requests may be sent to a node. One that is not ready may still serve reads.
func (s NodeState) isUsable() bool { return s.bucket != "" && !s.IsMisconfigured && !s.isTooOld }

func (s NodeState) isReady() bool { return s.Err == nil }

// Ready returns nil if a node is ready, and otherwise the reason of each node.
func (c *Cluster) Ready() error {
	var reasons []error
	for _, s := range c.States() {
		if s.isReady() {
			return nil
		}
		reasons = append(reasons, fmt.Errorf("%s: %w", s.Server, s.Err))
	}
	return errors.Join(reasons...)
}

// CheckClock returns an error if the gateway's clock is behind those of all nodes that are ready. DuckDB chooses
// a snapshot by this clock.
func (c *Cluster) CheckClock() error {
	var ahead []time.Duration
	for _, s := range c.States() {
		if s.isReady() {
			ahead = append(ahead, s.ahead)
		}
	}
	if len(ahead) == 0 || slices.Min(ahead) <= clockSkewMax {
		return nil
	}
	return fmt.Errorf("the gateway's clock is %s behind the cluster's, so its results are that much older: synchronize the clocks",
		slices.Min(ahead).Round(time.Second))
}

// Get requests a route of the nodes' API with a token, and decodes the response.
func (c *Cluster) Get(ctx context.Context, token, path string, out any) error {
	r := request{method: http.MethodGet, path: path, header: http.Header{}}
	r.setToken(token)
	return c.do(ctx, r, func(res *http.Response) error {
		if res.StatusCode != http.StatusOK {
			return rejection(res.StatusCode, messageOf(res))
		}
		return json.NewDecoder(res.Body).Decode(out)
	})
}

// do sends a request to one node after another, until use accepts a response or returns an error with a code.
func (c *Cluster) do(ctx context.Context, r request, use func(*http.Response) error) error {
	var last error
	for deadline := time.Now().Add(retryTimeout); time.Now().Before(deadline); {
		for _, i := range c.candidates() {
			err := c.doAt(ctx, i, deadline, r, use)
			if sqlstate.Of(err) != sqlstate.InternalError {
				return err
			}
			last = fmt.Errorf("%s: %w", c.nodes[i].Server, err)
		}
		if !wait.Sleep(ctx, probeEvery/4) {
			return context.Cause(ctx)
		}
	}
	return sqlstate.Errorf(sqlstate.CannotConnectNow, "the cluster is unavailable: %v", cmp.Or(c.Ready(), last))
}

// candidates returns the usable nodes, the ready ones first. Their order is otherwise fixed, so that one node's
// caches serve all statements.
func (c *Cluster) candidates() []int {
	var ready, others []int
	for i, s := range c.States() {
		if s.isReady() {
			ready = append(ready, i)
		} else if s.isUsable() {
			others = append(others, i)
		}
	}
	return append(ready, others...)
}

func (c *Cluster) doAt(ctx context.Context, node int, deadline time.Time, r request, use func(*http.Response) error) error {
	// A node that is frozen or cut off keeps its connections open, so only the probes notice it.
	ctx, cancel := wait.Unless(ctx, probeEvery, func() error {
		if states := c.States(); slices.ContainsFunc(states, NodeState.isReady) || time.Now().After(deadline) {
			return states[node].Err
		}
		return nil
	})
	defer cancel()
	res, err := send(ctx, c.nodes[node], r)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if res.StatusCode >= http.StatusInternalServerError {
		return errors.New(messageOf(res))
	}
	if err := use(res); err != nil {
		return err
	}
	_, _ = io.CopyN(io.Discard, res.Body, messageBytesMax) // lets the transport reuse the connection
	return nil
}
