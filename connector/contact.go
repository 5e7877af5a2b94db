package connector

// Whom this node reaches, and whether the cluster goes on without it.

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"nyala/connector/control"
	"nyala/connector/internal/peer"
	"nyala/connector/internal/system"
	"nyala/internal/wait"
	"nyala/raftlog"
)

const (
	contactLook = 2 * time.Second
	// cutOffAfter is longer than Kafka keeps a dead node in a consumer group, and than an election.
	cutOffAfter = 15 * time.Second
)

// contact watches whether this node reaches the leader of the system group.
//
// Kafka gives partitions to whoever answers it. A node that reaches Kafka and not its cluster would keep
// them for ever, and write no row. So it leaves its consumer groups until it is back. It stays if the
// nodes that it misses are in no group either: they are dead then, and it alone can tell the lag.
// Exactly once depends on none of this.
type contact struct {
	system     *system.Group
	raft       *raftlog.Log
	admission  *admission
	joiner     *joiner
	connectors *connectors
	groups     *control.Groups
	healer     *control.Healer

	// removed is set when another node says so. No log tells a node that was away at its removal.
	removed atomic.Bool
}

// run looks until ctx is done.
func (c *contact) run(ctx context.Context) {
	last, dialled := time.Now(), time.Now()
	for led := false; ctx.Err() == nil; wait.Sleep(ctx, contactLook) {
		if c.raft.Dialled() {
			dialled = time.Now()
		}
		if time.Since(dialled) >= cutOffAfter && c.leaveIfUnreachable(ctx) {
			continue
		}
		leader, known := c.system.Member().Leader()
		leads := leader == c.system.Self.Node
		if leads && !led {
			c.lookAround(ctx) // for the silence that the last leader counted
		}
		if led = leads; leads || known && c.answers(ctx, leader) {
			last = time.Now()
			c.connectors.cutOff.Store(nil)
		} else if time.Since(last) >= cutOffAfter {
			if why := c.whyCutOff(c.lookAround(ctx)); why != nil {
				c.connectors.cutOff.Store(&why)
			}
		}
	}
}

// leaveIfUnreachable gives up partitions and leaderships if no other node can connect to this one. It
// may well lead, since answers come back over its own connections, but nobody can send it an entry.
func (c *contact) leaveIfUnreachable(ctx context.Context) bool {
	why := c.admission.unreachable(ctx, c.admission.others)
	if why == nil || errors.Is(why, errNoAnswer) {
		return false
	}
	c.connectors.cutOff.Store(&why)
	c.groups.HandOver(ctx)
	return true
}

// lookAround asks all other nodes, and returns the answers.
func (c *contact) lookAround(ctx context.Context) map[string]hello {
	answers := c.joiner.askOthers(ctx, peer.CallLimit)
	for _, h := range answers {
		c.note(h)
	}
	return answers
}

// whyCutOff returns why a node without a leader must leave its partitions, nil if it keeps them.
func (c *contact) whyCutOff(answers map[string]hello) error {
	for _, running := range c.connectors.all() {
		alive := slices.DeleteFunc(running.NodesInGroup(), func(node string) bool {
			_, answered := answers[node]
			return answered || !slices.Contains(c.admission.others, node)
		})
		if len(alive) > 0 {
			return fmt.Errorf("this node is cut off from %s, and leaves its partitions to others: check the network between the `peer` addresses", strings.Join(alive, ", "))
		}
	}
	_, follows := c.system.Member().Leader()
	for _, node := range c.admission.others {
		if !follows && answers[node].Leader == node {
			return fmt.Errorf("this node reaches the catalog's leader %s, but is not reached by it, and leaves its partitions to others: "+
				"check this node's `peer` address in the configuration of %[1]s, and the firewall", node)
		}
		if r := c.admission.handshakes.Rejection(node); r != nil && r.Objection == raftlog.OtherCluster { // that cluster waits for the consumer group
			return c.admission.handshakes.Explain(r)
		}
	}
	return nil
}

// answers tells whether a node answers, and notes what it says.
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
