package node

// Small RPCs between nodes, over the log's connections.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/peer"
	"nyala/raftlog"
)

// hello is a node's response to peer.MethodHello.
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
	switch method {
	case peer.MethodHello:
		h := n.joiner.hello()
		h.Removed = n.Catalog.Snapshot().IsRemoved(catalog.Member{Node: from, Incarnation: string(body)})
		h.Silence, h.Counted = n.Healer.Silence()
		return json.Marshal(h)
	case peer.MethodRegister:
		return nil, n.joiner.admit(ctx, from, body)
	case peer.MethodRoster:
		return json.Marshal(directory.RosterOf(n.Catalog.Snapshot()))
	case peer.MethodDialBack:
		return n.admission.answerDialBack(ctx, from, body)
	case peer.MethodManifest:
		return peer.Serve(ctx, body, n.Replicas.ServeManifest)
	case peer.MethodClock:
		return n.Clocks.Answer()
	case peer.MethodGauges:
		return n.Cluster.AnswerGauges(ctx)
	case peer.MethodRelayStatus:
		return n.Cluster.AnswerRelay(ctx, body)
	case peer.MethodExempt:
		return peer.Serve(ctx, body, n.Replicas.ServeExempt)
	case peer.MethodDeletes:
		return peer.Serve(ctx, body, n.Replicas.ServeDeletes)
	case peer.MethodRemnants:
		return peer.Serve(ctx, body, n.Replicas.ServeRemnants)
	case peer.MethodRested:
		return peer.Serve(ctx, body, n.Replicas.ServeRested)
	case peer.MethodReplicaState:
		return peer.Serve(ctx, body, n.recoverer.ServeReplicaState)
	case peer.MethodForceLeader:
		return nil, n.recoverer.ForceCatalogLeader(ctx, body)
	}
	return nil, fmt.Errorf("connector: call from %s: unknown method %d: the caller may run a newer nyala", from, method)
}

// waitOpened waits until open has created all components, or until ctx is done.
func (n *Node) waitOpened(ctx context.Context) error {
	select {
	case <-n.opened:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("connector: node %s is starting: %w", n.self.ID, context.Cause(ctx))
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
