package connector

// Small calls between nodes, over the connections of the log.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/peer"
	"nyala/raftlog"
)

// hello is a node's answer to peer.MethodHello.
type hello struct {
	Identity    Identity `json:"identity"`
	Initialised bool     `json:"initialised"`       // it has, or had, a part of the system group's log
	Removed     bool     `json:"removed,omitempty"` // the caller was, with the incarnation that it sent

	// Releases before catalog.FormatGuards neither send nor read the fields below.
	Format  int             `json:"format,omitempty"`  // the newest that the node knows
	Cluster string          `json:"cluster,omitempty"` // its id
	Created int64           `json:"created,omitempty"`
	Leader  string          `json:"leader,omitempty"`  // of the system group
	Silence control.Silence `json:"silence,omitempty"` // as control.Healer.Silence returns them
	Counted bool            `json:"counted,omitempty"`
}

// answerCall serves the small calls of other nodes. The log listens before this node has all its parts,
// so a call waits for them.
func (n *Node) answerCall(ctx context.Context, from string, method uint8, body []byte) ([]byte, error) {
	if err := n.waitOpened(ctx); err != nil {
		return nil, err
	}
	switch method {
	case peer.MethodHello:
		h := n.joiner.hello()
		h.Removed = n.catalog.Snapshot().IsRemoved(catalog.Member{Node: from, Incarnation: string(body)})
		h.Silence, h.Counted = n.healer.Silence()
		return json.Marshal(h)
	case peer.MethodRegister:
		return nil, n.joiner.admit(ctx, from, body)
	case peer.MethodDialBack:
		return n.admission.answerDialBack(ctx, from, body)
	case peer.MethodManifest:
		return peer.Serve(ctx, body, n.replicas.GiveManifest)
	case peer.MethodClock:
		return n.clocks.Answer()
	case peer.MethodRested:
		return peer.Serve(ctx, body, n.replicas.GiveRested)
	case peer.MethodRemains:
		return peer.Serve(ctx, body, n.recoverer.GiveRemains)
	case peer.MethodGoOn:
		return nil, n.recoverer.GoOnHere(ctx, body)
	}
	return nil, fmt.Errorf("connector: call of %s: method %d is unknown, is it a newer nyala?", from, method)
}

// waitOpened waits until all parts that open makes are there, or until ctx is done.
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
	if err := n.waitOpened(n.ctx); err != nil {
		return nil, err
	}
	return n.replicas.OpenFile(group, name, off)
}

// awaitMemory is raftlog.Options.AwaitMemory. Only running groups call it, so the store is open.
func (n *Node) awaitMemory(ctx context.Context) error { return n.tablets.Budget().Await(ctx) }
