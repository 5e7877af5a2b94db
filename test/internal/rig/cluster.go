package rig

// A cluster of node processes: starting and killing them, and waiting for them.

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
)

// failureLines is how much of each log a failed test shows.
const failureLines = 30

// Cluster is a set of node processes that share a directory and a configuration file. Only one
// goroutine may change it, but others may query its nodes.
type Cluster struct {
	Binary  string // for commands, and for the nodes that start from now on
	Dir     string
	Config  string // the path of the configuration file
	Nodes   []*Node
	Timeout time.Duration // for each wait

	Transport *http.Transport // of the nodes' clients; Secure makes it trust the cluster
	CAFile    string          // set by Secure
	Token     string          // for commands and clients; the test sets it

	created int // the number of nodes so far, including removed ones
}

// StartCluster starts the nodes of a new cluster. It does not wait for them.
func StartCluster(t testing.TB, o Options) *Cluster {
	t.Helper()
	c := NewCluster(t, o)
	c.Start(t, c.Nodes...)
	return c
}

// NewCluster configures a cluster without starting it. Its nodes are killed when the test ends.
func NewCluster(t testing.TB, o Options) *Cluster {
	t.Helper()
	if o.Binary == "" {
		o.Binary = Binary(t)
	}
	if o.Dir == "" {
		o.Dir = t.TempDir()
	}
	c, err := Configure(o)
	Check(t, err)
	t.Cleanup(func() {
		c.Close()
		for _, n := range c.Nodes {
			if t.Failed() {
				t.Logf("the log of %s:\n%s", n.ID, n.Node.Tail(failureLines))
			}
		}
	})
	return c
}

// Start starts or restarts some nodes. It does not wait for them.
func (c *Cluster) Start(t testing.TB, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		Check(t, n.Start())
	}
}

// Kill kills some nodes with SIGKILL. It fails if one of them is not running, so that a kill cannot
// hide a crash.
func (c *Cluster) Kill(t testing.TB, nodes ...*Node) {
	t.Helper()
	for _, n := range nodes {
		if !n.Running() {
			t.Fatalf("%s ended before it was killed: %v", n.ID, c.Exited())
		}
		n.Kill()
	}
}

// Close kills all nodes that are running.
func (c *Cluster) Close() {
	for _, n := range c.Nodes {
		n.Kill()
	}
	c.Transport.CloseIdleConnections()
}

// Exited returns the [launch.Exit] of the first node that has exited unexpectedly, or nil.
func (c *Cluster) Exited() error { return c.launched().Failed() }

// Any returns the first node that is up, or the first node if none is.
func (c *Cluster) Any() *Node {
	for _, n := range c.Nodes {
		if n.Up() {
			return n
		}
	}
	return c.Nodes[0]
}

// Addresses returns the HTTP address of each node.
func (c *Cluster) Addresses() (addresses []string) {
	for _, n := range c.Nodes {
		addresses = append(addresses, n.HTTP)
	}
	return addresses
}

// Nyala runs a command that must succeed against any node that is up. It returns the standard
// output without the surrounding white space.
func (c *Cluster) Nyala(t testing.TB, args ...string) string {
	t.Helper()
	out, err := c.Any().Run(t.Context(), args...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	return strings.TrimSpace(string(out))
}

// Wait returns a wait with the cluster's timeout, which also ends if a node exits unexpectedly.
func (c *Cluster) Wait() Wait { return Wait{Timeout: c.Timeout, Abort: c.Exited} }

// Await waits in that way until check returns nil.
func (c *Cluster) Await(t testing.TB, what string, check func() error) {
	t.Helper()
	c.Wait().Await(t, what, check)
}

// Ready returns nil if GET /ready succeeds on each node.
func (c *Cluster) Ready(ctx context.Context) error {
	return c.launched().Ready(ctx, *c.Nodes[0].Client())
}

// AwaitReady waits until all nodes are ready.
func (c *Cluster) AwaitReady(t testing.TB) {
	t.Helper()
	w := c.Wait()
	w.Every = 50 * time.Millisecond // so that a rolling restart continues at the first moment that it may
	Check(t, w.Until(t.Context(), c.Ready))
}

// AwaitStatus waits until wanted accepts the status of any node that is up. what completes the
// words "the cluster is". Nodes may exit meanwhile, because some faults make them.
func (c *Cluster) AwaitStatus(t testing.TB, what string, wanted func(api.Status) bool) (s api.Status) {
	t.Helper()
	err := Wait{Timeout: c.Timeout}.Until(t.Context(), func(ctx context.Context) (err error) {
		if s, err = c.Any().CLI().Status(ctx); err != nil {
			return err
		}
		return Expect(wanted(s), "its status has the reasons %q", s.Reasons)
	})
	if err != nil {
		t.Fatalf("the cluster is not %s: %v", what, err)
	}
	return s
}

// AwaitHealthy waits until a node reports the cluster as healthy.
func (c *Cluster) AwaitHealthy(t testing.TB) api.Status {
	t.Helper()
	return c.AwaitStatus(t, "healthy", func(s api.Status) bool { return s.Healthy })
}

// AwaitCount waits until a table has exactly a number of rows.
func (c *Cluster) AwaitCount(t testing.TB, table string, want int) {
	t.Helper()
	c.Await(t, "the rows of "+table, func() error {
		out, err := c.Any().Run(t.Context(), "scan", table, "--count")
		return Expect(err == nil && string(out) == fmt.Sprintln(want), "got %q, %v, want %d", out, err, want)
	})
}

func (c *Cluster) launched() (nodes launch.Nodes) {
	for _, n := range c.Nodes {
		nodes = append(nodes, n.Node)
	}
	return nodes
}
