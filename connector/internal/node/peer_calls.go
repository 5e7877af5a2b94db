package node

// Small RPCs between nodes, over the log's connections.

import (
	"context"
	"fmt"
	"io"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/peer"
	"nyala/raftlog"
)

var (
	// helloMethod returns a node's identity, and whether it knows a cluster. It takes the caller's incarnation.
	helloMethod = peer.Method[[]byte, hello]{Number: 1, Name: "hello"}
	// registerMethod registers the caller through a member of the system group.
	registerMethod = peer.Method[catalog.RegisterNode, peer.None]{Number: 2, Name: "register", Timeout: peer.CallMost}
	// dialBackMethod makes a node connect to the caller. It takes the id of the caller's process.
	dialBackMethod = peer.Method[[]byte, dialBack]{Number: 8, Name: "dial back"}
	// rosterMethod returns the nodes in a node's catalog.
	rosterMethod = peer.Method[peer.None, directory.Roster]{Number: 12, Name: "roster"}
)

// hello is a node's response to helloMethod.
type hello struct {
	Identity    Identity `json:"identity"`
	Initialised bool     `json:"initialised"`       // it has, or had, part of the system group's log
	Removed     bool     `json:"removed,omitempty"` // the caller's incarnation was removed

	First   string          `json:"first,omitempty"`   // the first node in its file
	Format  int             `json:"format,omitempty"`  // the newest data format that it knows
	Cluster string          `json:"cluster,omitempty"` // the cluster's id
	Created int64           `json:"created,omitempty"`
	Leader  string          `json:"leader,omitempty"`  // of the system group
	Silence control.Silence `json:"silence,omitempty"` // as returned by control.Healer.Silence
	Counted bool            `json:"counted,omitempty"`
	Rack    string          `json:"rack,omitempty"`
}

// answerCall handles an RPC from another node. The log listens before all of this node's components
// exist, so a call waits for them.
func (n *Node) answerCall(ctx context.Context, from string, method uint8, body []byte) ([]byte, error) {
	if err := n.waitOpened(ctx); err != nil {
		return nil, err
	}
	return n.peerCalls.Answer(ctx, from, method, body)
}

// membershipCalls returns the handlers with which other nodes find and join the cluster.
func (n *Node) membershipCalls() []peer.Handler {
	return []peer.Handler{
		helloMethod.HandleFrom(func(_ context.Context, from string, incarnation []byte) (hello, error) {
			h := n.joiner.hello()
			h.Removed = n.Catalog.Snapshot().IsRemoved(catalog.Member{Node: from, Incarnation: string(incarnation)})
			h.Silence, h.Counted = n.Healer.Silence()
			return h, nil
		}),
		registerMethod.Handle(func(ctx context.Context, command catalog.RegisterNode) (peer.None, error) {
			return peer.None{}, n.joiner.admit(ctx, command)
		}),
		dialBackMethod.HandleFrom(n.admission.answerDialBack),
		rosterMethod.Handle(func(context.Context, peer.None) (directory.Roster, error) {
			return *directory.RosterOf(n.Catalog.Snapshot()), nil
		}),
	}
}

// waitOpened waits until open has created all components, or until ctx is done.
func (n *Node) waitOpened(ctx context.Context) error {
	select {
	case <-n.opened:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("connector: node %s is starting: %w", n.Self.ID, context.Cause(ctx))
	}
}

// openFile is raftlog.Options.Files.
func (n *Node) openFile(group raftlog.GroupID, name string, off int64) (io.ReadCloser, error) {
	if err := n.waitOpened(n.Context); err != nil {
		return nil, err
	}
	return n.Replicas.OpenFile(group, name, off)
}

// awaitMemory is raftlog.Options.AwaitMemory. Only running groups call it, so the store is open.
func (n *Node) awaitMemory(ctx context.Context) error { return n.Tablets.Budget().Await(ctx) }

// formatMin is raftlog.Options.FormatMin. An older node would skip the entries that it cannot read.
func (n *Node) formatMin() int { return max(n.Catalog.Snapshot().Format, catalog.RollingFormat) }
