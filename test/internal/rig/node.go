package rig

// One node: its process, its faults, and the ways to query it.

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
	"nyala/tools/child"
)

// stopTimeout allows for a node that exits within 30 s of SIGTERM.
const stopTimeout = 45 * time.Second

// Node is a node of a cluster, which may or may not be running.
type Node struct {
	*launch.Node
	Crashes []string // the causes of its unexpected exits; Died appends to it

	cluster *Cluster
	frozen  atomic.Bool // set by Freeze, reset by Thaw and Start
}

// Start runs the node with the cluster's current binary. Its output is appended to its log.
func (n *Node) Start() error {
	n.frozen.Store(false)
	if err := n.Node.Start(n.cluster.Binary, n.cluster.Config); err != nil {
		return fmt.Errorf("rig: start %s: %w", n.ID, err)
	}
	return nil
}

// Kill kills the node with SIGKILL. If it has already exited, that is recorded in Crashes.
func (n *Node) Kill() {
	n.Died()
	n.Node.Kill()
}

// Stop is like Kill, but sends SIGTERM, and returns an error unless the node then exits cleanly.
func (n *Node) Stop() error {
	n.Died()
	if err := n.Node.Stop(stopTimeout); err != nil {
		return fmt.Errorf("rig: %s: after SIGTERM: %s", n.ID, child.Cause(err))
	}
	return nil
}

// Freeze pauses the node's process with SIGSTOP, to simulate a hung machine.
func (n *Node) Freeze() {
	n.Signal(syscall.SIGSTOP)
	n.frozen.Store(true)
}

// Thaw resumes the process with SIGCONT.
func (n *Node) Thaw() {
	n.Signal(syscall.SIGCONT)
	n.frozen.Store(false)
}

// Up reports whether the node is running and not frozen.
func (n *Node) Up() bool { return n.Running() && !n.frozen.Load() }

// Died reports an unexpected exit of the node's process, once, and records the cause.
func (n *Node) Died() (cause string, died bool) {
	exit := n.Exited()
	if exit == nil {
		return "", false
	}
	n.Node.Kill() // clears the exit
	n.Crashes = append(n.Crashes, exit.Cause)
	return exit.Cause, true
}

// Tail returns the last five lines of the node's log.
func (n *Node) Tail() string { return n.Node.Tail(5) }

// MoveTo moves a node that has not run yet to another host. enter is the command prefix that runs a
// command there.
func (n *Node) MoveTo(host string, enter ...string) error {
	was := n.Entry()
	n.Peer, n.HTTP, n.Prefix = strings.Replace(n.Peer, "127.0.0.1", host, 1), strings.Replace(n.HTTP, "127.0.0.1", host, 1), enter
	return n.cluster.Replace(was, n.Entry())
}

// CLI returns the settings that direct a command at this node.
func (n *Node) CLI() CLI {
	return CLI{Binary: n.cluster.Binary, Server: n.HTTP, Token: n.cluster.Token, CAFile: n.cluster.CAFile}
}

// Run runs a nyala command against this node, as [CLI.Run] does.
func (n *Node) Run(ctx context.Context, args ...string) ([]byte, error) {
	return n.CLI().Run(ctx, args...)
}

// Client returns a new client of this node's HTTP API, without a timeout.
func (n *Node) Client() *api.Client {
	c := n.cluster
	return &api.Client{Server: n.HTTP, HTTP: &http.Client{Transport: c.Transport}, TLS: c.CAFile != "", Token: c.Token}
}

// Offsets returns the offsets of every source. It is cheap enough to be called often, and times out
// quickly, because a frozen node does not respond.
func (n *Node) Offsets(ctx context.Context) (offsets []api.Offset, err error) {
	client := n.Client()
	client.HTTP.Timeout = 3 * time.Second
	err = client.Get(ctx, "/api/v1/offsets", nil, &offsets)
	return offsets, err
}
