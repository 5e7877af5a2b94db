package connector

// Small calls between nodes, over the connections of the log.

import (
	"context"
	"encoding/json"
	"fmt"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/peer"
	"nyala/connector/internal/system"
	"nyala/raftlog"
	"nyala/store"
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

// peerCalls answers the calls of other nodes.
type peerCalls struct {
	node      string
	opened    <-chan struct{} // closed when the parts below are there
	joiner    *joiner
	system    *system.Group
	catalog   *catalog.Catalog
	replicas  *replicas
	admission *admission
	healer    *control.Healer
	clocks    *clocks
	// recoverer answers what a recovery asks
	recoverer *recoverer
}

// answer serves the small calls of other nodes. The log listens before this node has all its parts,
// so a call waits for them.
func (c *peerCalls) answer(ctx context.Context, from string, method uint8, body []byte) ([]byte, error) {
	if err := c.waitOpened(ctx); err != nil {
		return nil, err
	}
	switch method {
	case peer.MethodHello:
		h := c.joiner.hello()
		h.Removed = c.catalog.Snapshot().IsRemoved(catalog.Member{Node: from, Incarnation: string(body)})
		h.Silence, h.Counted = c.healer.Silence()
		return json.Marshal(h)
	case peer.MethodRegister:
		return nil, c.register(ctx, from, body)
	case peer.MethodDialBack:
		return c.admission.answerDialBack(ctx, from, body)
	case peer.MethodManifest:
		return peer.Serve(ctx, body, c.giveManifest)
	case peer.MethodClock:
		return c.clocks.answer()
	case peer.MethodRested:
		return peer.Serve(ctx, body, c.replicas.giveRested)
	case peer.MethodRemains:
		return peer.Serve(ctx, body, c.recoverer.giveRemains)
	case peer.MethodGoOn:
		return nil, c.recoverer.goOnHere(ctx, body)
	}
	return nil, fmt.Errorf("connector: call of %s: method %d is unknown, is it a newer nyala?", from, method)
}

// waitOpened waits until all parts that open makes are there, or until ctx is done.
func (c *peerCalls) waitOpened(ctx context.Context) error {
	select {
	case <-c.opened:
		return nil
	case <-ctx.Done():
		return fmt.Errorf("connector: node %s is starting: %w", c.node, context.Cause(ctx))
	}
}

// manifestRequest asks a node for the manifest of a group. It must be durable at least up to an
// index.
type manifestRequest struct {
	Group raftlog.GroupID `json:"group"`
	Least uint64          `json:"least"`
}

type manifestAnswer struct {
	Durable  raftlog.Durable `json:"durable"`
	Manifest []byte          `json:"manifest"`
}

func askManifest(ctx context.Context, raft *raftlog.Log, node string, id raftlog.GroupID, least uint64) (a manifestAnswer, err error) {
	return peer.Call[manifestAnswer](ctx, raft, node, peer.MethodManifest, manifestRequest{id, least})
}

// giveManifest answers a manifestRequest of another node. It gives only what serves reads here.
func (c *peerCalls) giveManifest(ctx context.Context, q manifestRequest) (a manifestAnswer, err error) {
	if q.Group == raftlog.GroupID(catalog.SystemTablet) {
		a.Durable, a.Manifest, err = c.system.Manifest(ctx, q.Least)
	} else {
		var tablet *store.Tablet
		if tablet, err = c.replicas.open(catalog.TabletID(q.Group)); err == nil {
			err = tablet.Err()
		}
		if err == nil {
			a.Durable, a.Manifest, err = tabletMachine{Tablet: tablet}.Manifest()
		}
	}
	if err == nil && a.Durable.Index < q.Least {
		err = fmt.Errorf("connector: group %d is durable to %d on %s, want at least %d", q.Group, a.Durable.Index, c.node, q.Least)
	}
	return a, err
}
