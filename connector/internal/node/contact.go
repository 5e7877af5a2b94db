package node

// Detects that this node is cut off from a cluster that continues without it.

import (
	"context"
	"slices"
	"sync/atomic"
	"time"

	"nyala/connector/control"
	"nyala/connector/internal/cluster/links"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/connectors"
	"nyala/internal/wait"
	"nyala/raftlog"
)

const (
	contactInterval = 2 * time.Second
	// isolatedAfter exceeds both an election and the time for which Kafka keeps a dead node in a
	// consumer group.
	isolatedAfter    = 15 * time.Second
	isolationRecheck = 5 * time.Second
)

// contact monitors whether this node can reach the leader of the system group.
//
// Kafka assigns partitions to any member that responds. A node that reaches Kafka but not its
// cluster would keep them forever without writing a row, so it leaves its consumer groups until it
// reconnects. It stays if the unreachable nodes have left the groups too: they are then dead, and
// only this node can report the lag. Exactly-once delivery depends on none of this.
//
// Package links handles a node that still hears of the others. Here, only Kafka can tell.
type contact struct {
	system     *system.Group
	links      *links.Monitor
	admission  *admission
	joiner     *joiner
	connectors *connectors.Set
	healer     *control.Healer

	// removed is set when a peer reports this node's removal. A node that was down at the time
	// cannot learn of it from the log.
	removed atomic.Bool
	cutOff  atomic.Pointer[[]string] // the result of cutOffFrom; reset by contact with the leader
}

// run polls until ctx is done.
func (c *contact) run(ctx context.Context) {
	due := time.Now().Add(isolatedAfter)
	for led := false; ctx.Err() == nil; wait.Sleep(ctx, contactInterval) {
		leader, known := c.system.Member().Leader()
		leads := leader == c.system.Self.Node
		if leads && !led {
			c.queryPeers(ctx) // inherit the silence that the previous leader counted
		}
		led = leads
		inContact := leads
		if !leads && known {
			inContact = c.answers(ctx, leader)
		}
		if inContact {
			due = time.Now().Add(isolatedAfter)
			c.connectors.Isolate(nil)
			c.cutOff.Store(nil)
		} else if !time.Now().Before(due) {
			c.checkIsolation(ctx)
			due = time.Now().Add(isolationRecheck)
		}
	}
}

// queryPeers queries all other nodes, and returns their responses.
func (c *contact) queryPeers(ctx context.Context) map[string]hello {
	answers := c.joiner.queryOthers(ctx, peer.CallLimit)
	for _, h := range answers {
		c.note(h)
	}
	return answers
}

// checkIsolation decides whether a node without a leader gives up its partitions. If Kafka does not
// respond, the last decision stands.
func (c *contact) checkIsolation(ctx context.Context) {
	answers, others := c.queryPeers(ctx), c.admission.nodes.Others()
	for _, node := range others {
		if r := c.admission.handshakes.Rejection(node); r != nil && r.Objection == raftlog.OtherCluster { // it waits for the consumer group
			c.connectors.Isolate(c.admission.handshakes.Explain(r))
			break
		}
	}
	members, err := c.connectors.NodesInGroups(ctx)
	running := slices.DeleteFunc(members, func(node string) bool {
		_, answered := answers[node]
		return answered || c.links.View().Alive(node) || !slices.Contains(others, node)
	})
	if err == nil || len(running) > 0 {
		c.cutOff.Store(&running)
	}
}

// cutOffFrom lists the nodes that this one cannot reach although they read Kafka, while it has no
// leader.
func (c *contact) cutOffFrom() []string {
	if nodes := c.cutOff.Load(); nodes != nil {
		return *nodes
	}
	return nil
}

// answers reports whether a node responds, and records its response.
func (c *contact) answers(ctx context.Context, node string) bool {
	h, err := c.joiner.ask(ctx, node)
	if err == nil {
		c.note(h)
	}
	return err == nil
}

func (c *contact) note(h hello) {
	if h.Removed {
		c.removed.Store(true)
	}
	c.healer.Learn(h.Silence, h.Counted)
}
