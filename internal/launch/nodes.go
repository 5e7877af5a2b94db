package launch

// All nodes of a cluster: their configuration, and waiting for them.

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/internal/wait"
)

// Nodes are the nodes of a cluster.
type Nodes []*Node

// NewNodes returns count nodes, named from n<first> on, with their data and logs in dir. Each takes
// a peer port and then an HTTP port from [FreePorts].
func NewNodes(first, count int, dir string, preferredPorts ...int) (nodes Nodes, err error) {
	ports, err := FreePorts(2*count, preferredPorts...)
	for i := range len(ports) / 2 {
		id := fmt.Sprint("n", first+i)
		data := filepath.Join(dir, id)
		nodes = append(nodes, &Node{ID: id, Peer: address(ports[2*i]), HTTP: address(ports[2*i+1]), Data: data, Log: data + ".log"})
	}
	return nodes, err
}

// Section returns the cluster section of the configuration.
func (ns Nodes) Section(name string, replicas int) string {
	text := fmt.Sprintf("cluster:\n  name: %s\n  replicas: %d\n  nodes:\n", name, replicas)
	for _, n := range ns {
		text += n.Entry()
	}
	return text
}

// Failed returns the [Exit] of the first node that exited unexpectedly, or nil.
func (ns Nodes) Failed() error {
	for _, n := range ns {
		if exit := n.Exited(); exit != nil {
			return exit
		}
	}
	return nil
}

// Ready returns nil if GET /ready succeeds on each node. It ignores the client's Server.
func (ns Nodes) Ready(ctx context.Context, client api.Client) error {
	for _, n := range ns {
		client.Server = n.HTTP
		res, err := client.Do(ctx, http.MethodGet, "/ready", nil, nil)
		if err != nil {
			return fmt.Errorf("%s: %w", n.ID, err)
		}
		res.Body.Close()
	}
	return nil
}

// Await polls until check returns nil, and fails as soon as a node exits unexpectedly. After limit,
// it returns "after <limit>" with the error of the last check that was not interrupted.
func (ns Nodes) Await(ctx context.Context, limit, pause time.Duration, check func(context.Context) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var last error
	if err := Poll(ctx, pause, func() bool {
		err := check(ctx)
		if last == nil || ctx.Err() == nil {
			last = err
		}
		return err == nil || ns.Failed() != nil
	}); err != nil {
		return fmt.Errorf("after %s (%w): %w", limit, err, last)
	}
	return ns.Failed()
}

// Poll calls done until it returns true or ctx is done. It waits longer than pause if done is slow,
// because polling affects measurements: the status of hundreds of tablets used 6 % of the CPU.
func Poll(ctx context.Context, pause time.Duration, done func() bool) error {
	const share, pauseMax = 50, 250 * time.Millisecond
	for begin := time.Now(); !done(); begin = time.Now() {
		if !wait.Sleep(ctx, max(pause, min(share*time.Since(begin), pauseMax))) {
			return context.Cause(ctx)
		}
	}
	return nil
}

// Kill kills all nodes concurrently, and waits for them to exit.
func (ns Nodes) Kill() {
	_ = Each(ns, func(n *Node) error { n.Kill(); return nil }) // there are no errors
}

// Each calls do for all nodes concurrently, and joins the errors.
func Each[N any](nodes []N, do func(N) error) error {
	errs := make([]error, len(nodes))
	var wg sync.WaitGroup
	for i, n := range nodes {
		wg.Go(func() { errs[i] = do(n) })
	}
	wg.Wait()
	return errors.Join(errs...)
}
