package acceptance

// A cluster of node processes that tests start, kill and query.

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/tools/child"
)

const (
	tailLines      = 5
	pollInterval   = 200 * time.Millisecond // polling interval
	requestTimeout = 3 * time.Second        // request timeout, since a frozen node does not respond
	stopLimit      = 45 * time.Second       // a node exits within 30 s of SIGTERM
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
type Cluster struct {
	Binary string
	Dir    string
	Config string
	Nodes  []*Process
	http   *http.Client
	made   int // number of nodes created, including removed ones
}

// Process is one node, which may or may not be running.
type Process struct {
	*launch.Node
	// These are copies of the Node's fields, because promoted fields would break the released API.
	ID, Peer, HTTP, Data, Log string

	cluster *Cluster
	frozen  bool     // by SIGSTOP
	exits   []string // the causes of unexpected exits
}

// New writes the configuration for n nodes on free ports. It does not start them.
func New(binary, dir, broker string, n int) (*Cluster, error) {
	c := &Cluster{Binary: binary, Dir: dir, Config: filepath.Join(dir, "nyala.yaml"),
		http: &http.Client{Timeout: requestTimeout, Transport: &http.Transport{DisableKeepAlives: true}}}
	entries, err := c.create(n)
	if err != nil {
		return nil, err
	}
	return c, os.WriteFile(c.Config, fmt.Appendf(nil, Config, min(n, 3), entries, broker), 0o644)
}

// create appends nodes with the next ids, and returns their lines of the configuration.
func (c *Cluster) create(count int) (entries string, err error) {
	nodes, err := launch.NewNodes(c.made+1, count, c.Dir)
	for _, n := range nodes {
		n.Data = filepath.Join(c.Dir, "data", n.ID)
		p := &Process{Node: n, ID: n.ID, Peer: n.Peer, HTTP: n.HTTP, Data: n.Data, Log: n.Log, cluster: c}
		c.Nodes, c.made = append(c.Nodes, p), c.made+1
		entries += n.Entry()
	}
	return entries, err
}

// Add adds a node with the next id to the configuration. It does not start the node.
func (c *Cluster) Add() (*Process, error) {
	last := c.Nodes[len(c.Nodes)-1].Entry()
	entry, err := c.create(1)
	if err != nil {
		return nil, err
	}
	return c.Nodes[len(c.Nodes)-1], c.Replace(last, last+entry)
}

// MoveTo moves a node that has not run yet to another host. enter is the command prefix that runs a
// command there.
func (p *Process) MoveTo(host string, enter ...string) error {
	was := p.Entry()
	p.Peer, p.HTTP, p.Prefix = strings.Replace(p.Peer, "127.0.0.1", host, 1), strings.Replace(p.HTTP, "127.0.0.1", host, 1), enter
	p.Node.Peer, p.Node.HTTP = p.Peer, p.HTTP
	return p.cluster.Replace(was, p.Entry())
}

// TakeOut kills a node and removes it from the configuration.
func (c *Cluster) TakeOut(p *Process) error {
	p.Kill()
	c.Nodes = slices.DeleteFunc(slices.Clone(c.Nodes), func(other *Process) bool { return other == p })
	return c.Replace(p.Entry(), "")
}

// Replace replaces all occurrences of a text in the configuration. Nodes see the change at their
// next start.
func (c *Cluster) Replace(old, new string) error {
	text, err := os.ReadFile(c.Config)
	if err != nil {
		return err
	}
	if !strings.Contains(string(text), old) {
		return fmt.Errorf("acceptance: %s has no %q", c.Config, old)
	}
	return os.WriteFile(c.Config, []byte(strings.ReplaceAll(string(text), old, new)), 0o644)
}

// Start runs the node; its output is appended to its log.
func (p *Process) Start() error {
	p.frozen = false
	if err := p.Node.Start(p.cluster.Binary, p.cluster.Config); err != nil {
		return fmt.Errorf("acceptance: %s: %w", p.ID, err)
	}
	return nil
}

// Kill kills the node with SIGKILL.
func (p *Process) Kill() {
	p.Died()
	p.Node.Kill()
}

// Stop stops the node with SIGTERM, and returns its exit error.
func (p *Process) Stop() error {
	p.Died()
	if err := p.Node.Stop(stopLimit); err != nil {
		return fmt.Errorf("acceptance: %s: after SIGTERM: %s", p.ID, child.Cause(err))
	}
	return nil
}

// Freeze pauses the node's process with SIGSTOP, to simulate a hung machine.
func (p *Process) Freeze() {
	p.Signal(syscall.SIGSTOP)
	p.frozen = true
}

// Thaw resumes the process with SIGCONT.
func (p *Process) Thaw() {
	p.Signal(syscall.SIGCONT)
	p.frozen = false
}

// Died reports an unexpected exit of the node's process, once, and records the cause.
func (p *Process) Died() (cause string, died bool) {
	exit := p.Exited()
	if exit == nil {
		return "", false
	}
	p.Node.Kill() // clears the exit
	p.exits = append(p.exits, exit.Cause)
	return exit.Cause, true
}

// Tail returns the end of the node's log.
func (p *Process) Tail() string { return p.Node.Tail(tailLines) }

// Close kills every process.
func (c *Cluster) Close() {
	for _, p := range c.Nodes {
		p.Kill()
	}
}

// Any returns the first node that is running and not frozen, or the first node if there is none.
func (c *Cluster) Any() int {
	for i, p := range c.Nodes {
		if p.Running() && !p.frozen {
			return i
		}
	}
	return 0
}

// Command returns a nyala command that is directed at a node.
func (c *Cluster) Command(ctx context.Context, node int, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, c.Binary, args...)
	cmd.Env = append(os.Environ(), "NYALA_SERVER="+c.Nodes[node].HTTP)
	return cmd
}

// Run runs a nyala command against a node and returns its stdout. The error includes its stderr.
func (c *Cluster) Run(ctx context.Context, node int, args ...string) ([]byte, error) {
	var out, words bytes.Buffer
	cmd := c.Command(ctx, node, args...)
	cmd.Stdout, cmd.Stderr = &out, &words
	if err := cmd.Run(); err != nil {
		return out.Bytes(), fmt.Errorf("acceptance: nyala %s: %w: %s", strings.Join(args, " "), err, words.String())
	}
	return out.Bytes(), nil
}

// ExitStatus returns the exit status in an error from Run.
func ExitStatus(err error) int {
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		return exit.ExitCode()
	}
	if err != nil {
		return -1
	}
	return 0
}

// Status queries a node for the cluster's status. Exit status 3 (not healthy) is not an error here.
func (c *Cluster) Status(ctx context.Context, node int) (s api.Status, err error) {
	out, err := c.Run(ctx, node, "status", "--json")
	if len(out) == 0 {
		return s, err
	}
	return s, json.Unmarshal(out, &s)
}

// Offsets queries a node for the offsets of every source. It uses HTTP instead of a command, so
// that it can be called often.
func (c *Cluster) Offsets(ctx context.Context, node int) (out []api.Offset, err error) {
	client := api.Client{Server: c.Nodes[node].HTTP, HTTP: c.http}
	return out, client.Get(ctx, "/api/v1/offsets", nil, &out)
}

// Await polls the status on a running node until wanted accepts it.
func (c *Cluster) Await(ctx context.Context, what string, wanted func(api.Status) bool) (s api.Status, err error) {
	var node int
	if launch.Poll(ctx, pollInterval, func() bool {
		node = c.Any()
		s, err = c.Status(ctx, node)
		return err == nil && wanted(s)
	}) != nil {
		return s, fmt.Errorf("acceptance: not %s: %v: %w: %v\n%s", what, s.Reasons, ctx.Err(), err, c.Nodes[node].Tail())
	}
	return s, nil
}

// AwaitHealthy waits until a node reports the cluster as healthy.
func (c *Cluster) AwaitHealthy(ctx context.Context) (s api.Status, err error) {
	return c.Await(ctx, "healthy", func(s api.Status) bool { return s.Healthy })
}
