package connector

// Small calls between nodes, over the connections of the log.

import (
	"context"
	"encoding/json"
	"fmt"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/raftlog"
	"nyala/store"
)

// The methods of small calls between nodes (raftlog.Log.Call).
const (
	methodHello    = 1 // asks who a node is and whether it knows a cluster
	methodRegister = 2 // asks a member of the system group to register the caller
	methodManifest = 3 // asks for the durable manifest of a group
	methodRested   = 4 // asks which tablets are ready to sleep
	methodRemains  = 5 // asks what a node has of groups that lost a majority
	methodGoOn     = 6 // has a node go on with its catalog alone
	methodClock    = 7 // asks for a node's clock
	methodDialBack = 8 // has a node connect to the caller
)

// hello is a node's answer to methodHello.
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
	system    *systemGroup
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
	case methodHello:
		h := c.joiner.hello()
		h.Removed = c.catalog.Snapshot().IsRemoved(catalog.Member{Node: from, Incarnation: string(body)})
		h.Silence, h.Counted = c.healer.Silence()
		return json.Marshal(h)
	case methodRegister:
		return nil, c.register(ctx, from, body)
	case methodDialBack:
		return c.admission.answerDialBack(ctx, from, body)
	case methodManifest:
		return c.giveManifest(ctx, body)
	case methodClock:
		return c.clocks.answer()
	case methodRested:
		return c.replicas.giveRested(body)
	case methodRemains:
		return c.recoverer.giveRemains(body)
	case methodGoOn:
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
	body, err := json.Marshal(manifestRequest{id, least})
	if err != nil {
		return a, err
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	text, err := raft.Call(ctx, node, methodManifest, body)
	if err != nil {
		return a, err
	}
	return a, json.Unmarshal(text, &a)
}

// giveManifest answers a manifestRequest of another node. It gives only what serves reads here.
func (c *peerCalls) giveManifest(ctx context.Context, body []byte) ([]byte, error) {
	var q manifestRequest
	if err := json.Unmarshal(body, &q); err != nil {
		return nil, fmt.Errorf("connector: request of a manifest: %w", err)
	}
	var a manifestAnswer
	var err error
	if q.Group == raftlog.GroupID(catalog.SystemTablet) {
		if c.system.group() == nil {
			return nil, fmt.Errorf("connector: the system group does not run on %s yet", c.node)
		}
		if c.catalog.Durable().Index < max(q.Least, 1) {
			err = c.catalog.Save(ctx)
		}
		if err == nil {
			a.Durable, a.Manifest, err = catalogMachine{c.catalog}.Manifest()
		}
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
	if err != nil {
		return nil, err
	}
	return json.Marshal(a)
}
