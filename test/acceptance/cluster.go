package acceptance

// The released names for a cluster of node processes. They forward to package rig.

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"slices"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/test/internal/rig"
)

// Config is the tests' configuration. It has three nodes, the README's table with the offsets as
// columns, and a second table for the same topic whose keys repeat, so that it holds only the last
// record for each.
const Config = `
cluster:
  name: acceptance
  replicas: %d
  nodes:
%s
node:
  memory: 1GiB
kafka:
  brokers: [%s]
tables:
  - name: events
    columns:
      - {name: tenant, type: int32}
      - {name: event_time, type: timestamp}
      - {name: event_id, type: int64}
      - {name: user_id, type: int64}
      - {name: session, type: uuid}
      - {name: url, type: string, nullable: true}
      - {name: value, type: float64, nullable: true}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
    primary_key: [tenant, event_time, event_id]
    hash: {columns: [event_id], buckets: 2}
    range: {column: event_time, every: 1d}
  - name: latest
    columns:
      - {name: kafka_partition, type: int32}
      - {name: tenant, type: int32}
      - {name: event_id, type: int64}
      - {name: kafka_offset, type: int64}
    primary_key: [kafka_partition, tenant]
    hash: {columns: [tenant], buckets: 2}
connectors:
  - name: app-events
    topics: [app-events]
    table: events
    format: json
    fields: {event_time: ts, user_id: user.id}
    add: {kafka_offset: offset, kafka_partition: partition}
    on_offset_out_of_range: fail
  - name: latest
    topics: [app-events]
    table: latest
    format: json
    add: {kafka_offset: offset, kafka_partition: partition}
    on_offset_out_of_range: fail
`

// Cluster is a set of node processes that share a binary and a directory.
//
// Deprecated: It remains for programs that were written against a release. The tests of this
// repository use test/internal/rig.
type Cluster struct {
	Binary string
	Dir    string
	Config string
	Nodes  []*Process
	rig    *rig.Cluster
}

// Process is one node, which may or may not be running.
type Process struct {
	*launch.Node
	// These are copies of the Node's fields, because promoted fields would break the released API.
	ID, Peer, HTTP, Data, Log string

	cluster *Cluster
	node    *rig.Node
}

// New writes the configuration for n nodes on free ports. It does not start them.
//
// Deprecated: It remains for programs that were written against a release. The tests of this
// repository use test/internal/rig.
func New(binary, dir, broker string, n int) (*Cluster, error) {
	inner, err := rig.Configure(rig.Options{Binary: binary, Dir: dir, Nodes: n})
	if err != nil {
		return nil, err
	}
	c, entries := &Cluster{Binary: binary, Dir: dir, Config: inner.Config, rig: inner}, ""
	for _, node := range inner.Nodes {
		entries += c.wrap(node).Entry()
	}
	return c, os.WriteFile(c.Config, fmt.Appendf(nil, Config, min(n, 3), entries, broker), 0o644)
}

// wrap appends a node of the rig to the cluster.
func (c *Cluster) wrap(n *rig.Node) *Process {
	p := &Process{Node: n.Node, ID: n.ID, Peer: n.Peer, HTTP: n.HTTP, Data: n.Data, Log: n.Log, cluster: c, node: n}
	c.Nodes = append(c.Nodes, p)
	return p
}

// update passes the fields that the caller may have changed to the rig. It writes nothing if they
// are the same, so that nodes can start concurrently.
func (c *Cluster) update() {
	if r := c.rig; r.Binary != c.Binary || r.Dir != c.Dir || r.Config != c.Config {
		r.Binary, r.Dir, r.Config = c.Binary, c.Dir, c.Config
	}
}

func (c *Cluster) cli(node int) rig.CLI { return rig.CLI{Binary: c.Binary, Server: c.Nodes[node].HTTP} }

// Add adds a node with the next id to the configuration. It does not start the node.
func (c *Cluster) Add() (*Process, error) {
	c.update()
	n, err := c.rig.Add()
	if n == nil {
		return nil, err
	}
	return c.wrap(n), err
}

// MoveTo moves a node that has not run yet to another host. enter is the command prefix that runs a
// command there.
func (p *Process) MoveTo(host string, enter ...string) error {
	p.cluster.update()
	err := p.node.MoveTo(host, enter...)
	p.Peer, p.HTTP = p.Node.Peer, p.Node.HTTP
	return err
}

// TakeOut kills a node and removes it from the configuration.
func (c *Cluster) TakeOut(p *Process) error {
	c.update()
	c.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(other *Process) bool { return other == p })
	return c.rig.TakeOut(p.node)
}

// Replace replaces all occurrences of a text in the configuration. Nodes see the change at their
// next start.
func (c *Cluster) Replace(old, new string) error {
	return (&rig.Cluster{Config: c.Config}).Replace(old, new)
}

// Start runs the node; its output is appended to its log.
func (p *Process) Start() error {
	p.cluster.update()
	return p.node.Start()
}

// Kill kills the node with SIGKILL.
func (p *Process) Kill() { p.node.Kill() }

// Stop stops the node with SIGTERM, and returns its exit error.
func (p *Process) Stop() error { return p.node.Stop() }

// Freeze pauses the node's process with SIGSTOP, to simulate a hung machine.
func (p *Process) Freeze() { p.node.Freeze() }

// Thaw resumes the process with SIGCONT.
func (p *Process) Thaw() { p.node.Thaw() }

// Died reports an unexpected exit of the node's process, once, and records the cause.
func (p *Process) Died() (cause string, died bool) { return p.node.Died() }

// Tail returns the end of the node's log.
func (p *Process) Tail() string { return p.node.Tail() }

// Close kills every process.
func (c *Cluster) Close() {
	for _, p := range c.Nodes {
		p.Kill()
	}
}

// Any returns the first node that is running and not frozen, or the first node if there is none.
func (c *Cluster) Any() int {
	for i, p := range c.Nodes {
		if p.node.Up() {
			return i
		}
	}
	return 0
}

// Command returns a nyala command that is directed at a node.
func (c *Cluster) Command(ctx context.Context, node int, args ...string) *exec.Cmd {
	return c.cli(node).Command(ctx, args...)
}

// Run runs a nyala command against a node and returns its stdout. The error includes its stderr.
func (c *Cluster) Run(ctx context.Context, node int, args ...string) ([]byte, error) {
	return c.cli(node).Run(ctx, args...)
}

// ExitStatus returns the exit status in an error from Run.
func ExitStatus(err error) int { return rig.ExitStatus(err) }

// Status queries a node for the cluster's status. Exit status 3 (not healthy) is not an error here.
func (c *Cluster) Status(ctx context.Context, node int) (s api.Status, err error) {
	return c.cli(node).Status(ctx)
}

// Offsets queries a node for the offsets of every source. It uses HTTP instead of a command, so
// that it can be called often.
func (c *Cluster) Offsets(ctx context.Context, node int) (out []api.Offset, err error) {
	return c.Nodes[node].node.Offsets(ctx)
}

// Await polls the status on a running node until wanted accepts it.
func (c *Cluster) Await(ctx context.Context, what string, wanted func(api.Status) bool) (s api.Status, err error) {
	err = rig.Wait{}.Until(ctx, func(ctx context.Context) (err error) {
		s, err = c.Status(ctx, c.Any())
		return rig.Expect(err == nil && wanted(s), "%v: %v", s.Reasons, err)
	})
	if err != nil {
		return s, fmt.Errorf("acceptance: not %s: %w\n%s", what, err, c.Nodes[c.Any()].Tail())
	}
	return s, nil
}

// AwaitHealthy waits until a node reports the cluster as healthy.
func (c *Cluster) AwaitHealthy(ctx context.Context) (s api.Status, err error) {
	return c.Await(ctx, "healthy", func(s api.Status) bool { return s.Healthy })
}
