package node

// Detects that this node is cut off from a cluster that continues without it.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"nyala/connector/control"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/system"
	"nyala/internal/wait"
	"nyala/raftlog"
)

const (
	contactInterval = 2 * time.Second
	// isolatedAfter exceeds both an election and the time for which Kafka keeps a dead node in a
	// consumer group.
	isolatedAfter = 15 * time.Second
)

// contact monitors whether this node can reach the leader of the system group.
//
// Kafka assigns partitions to any member that responds. A node that reaches Kafka but not its
// cluster would keep them forever without writing a row, so it leaves its consumer groups until it
// reconnects. It stays if the unreachable nodes have left the groups too: they are then dead, and
// only this node can report the lag. Exactly-once delivery depends on none of this.
type contact struct {
	system     *system.Group
	raft       *raftlog.Log
	admission  *admission
	joiner     *joiner
	connectors *connectors
	groups     *control.Groups
	healer     *control.Healer

	// removed is set when a peer reports this node's removal. A node that was down at the time
	// cannot learn of it from the log.
	removed atomic.Bool
}

// run polls until ctx is done.
func (c *contact) run(ctx context.Context) {
	last, dialled := time.Now(), time.Now()
	for led := false; ctx.Err() == nil; wait.Sleep(ctx, contactInterval) {
		if c.raft.Dialled() {
			dialled = time.Now()
		}
		if time.Since(dialled) >= isolatedAfter && c.leaveIfUnreachable(ctx) {
			continue
		}
		leader, known := c.system.Member().Leader()
		leads := leader == c.system.Self.Node
		if leads && !led {
			c.queryPeers(ctx) // inherit the silence that the previous leader counted
		}
		led = leads
		if leads || known && c.answers(ctx, leader) {
			last = time.Now()
			c.connectors.isolated.Store(nil)
		} else if time.Since(last) >= isolatedAfter {
			if why := c.whyIsolated(c.queryPeers(ctx)); why != nil {
				c.connectors.isolated.Store(&why)
			}
		}
	}
}

// leaveIfUnreachable gives up partitions and leaderships if no other node can connect to this one.
// Such a node can be a leader, since responses return over its own connections, but no peer can
// send it an entry.
func (c *contact) leaveIfUnreachable(ctx context.Context) bool {
	why := c.admission.unreachable(ctx, c.admission.nodes.Others())
	if why == nil || errors.Is(why, errNoAnswer) {
		return false
	}
	c.connectors.isolated.Store(&why)
	c.groups.HandOver(ctx)
	return true
}

// queryPeers queries all other nodes, and returns their responses.
func (c *contact) queryPeers(ctx context.Context) map[string]hello {
	answers := c.joiner.queryOthers(ctx, peer.CallLimit)
	for _, h := range answers {
		c.note(h)
	}
	return answers
}

// whyIsolated returns why a node without a leader must give up its partitions, or nil if it keeps
// them.
func (c *contact) whyIsolated(answers map[string]hello) error {
	for _, running := range c.connectors.All() {
		alive := slices.DeleteFunc(running.NodesInGroup(), func(node string) bool {
			_, answered := answers[node]
			return answered || !slices.Contains(c.admission.nodes.Others(), node)
		})
		if len(alive) > 0 {
			return fmt.Errorf(
				"this node is cut off from %s, and leaves its partitions to others: check the network between the `peer` addresses",
				strings.Join(alive, ", "))
		}
	}
	_, follows := c.system.Member().Leader()
	for _, node := range c.admission.nodes.Others() {
		if !follows && answers[node].Leader == node {
			return fmt.Errorf("this node reaches the catalog's leader %s, but the leader cannot reach it, so it leaves its partitions to "+
				"others: check this node's `peer` address in the configuration of %[1]s, and the firewall", node)
		}
		if r := c.admission.handshakes.Rejection(node); r != nil && r.Objection == raftlog.OtherCluster { // it waits for the consumer group
			return c.admission.handshakes.Explain(r)
		}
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
