package connector

// Whom this node reaches, and whether the cluster goes on without it.

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/wait"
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
	n *Node
	// removed is set when another node says so. No log tells a node that was away at its removal.
	removed atomic.Bool
}

// run looks until ctx is done.
func (c *contact) run(ctx context.Context) {
	for last := time.Now(); ctx.Err() == nil; wait.Sleep(ctx, contactLook) {
		if leader, known := c.n.system.group().Leader(); known && c.answers(ctx, leader) {
			last = time.Now()
			c.n.connectors.cutOff.Store(nil)
		} else if time.Since(last) >= cutOffAfter {
			c.lookAround(ctx)
		}
	}
}

// lookAround asks all nodes, and Kafka about those that do not answer.
func (c *contact) lookAround(ctx context.Context) {
	nodes := c.n.options.Config.Cluster.Nodes
	silent := make([]string, len(nodes))
	var asked sync.WaitGroup
	for i, node := range nodes {
		asked.Go(func() {
			if !c.answers(ctx, node.ID) {
				silent[i] = node.ID
			}
		})
	}
	asked.Wait()
	for _, running := range c.n.connectors.all() {
		readers := running.NodesInGroup()
		if alive := slices.DeleteFunc(readers, func(node string) bool { return !slices.Contains(silent, node) }); len(alive) > 0 {
			why := fmt.Errorf("this node is cut off from %s, and leaves its partitions to others: check the network between the `peer` addresses", strings.Join(alive, ", "))
			c.n.connectors.cutOff.Store(&why)
			return
		}
	}
}

// answers tells whether a node answers, and notes what it says of this one.
func (c *contact) answers(ctx context.Context, node string) bool {
	if node == c.n.options.Node {
		return true
	}
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	var h hello
	text, err := c.n.raft.Call(ctx, node, methodHello, []byte(c.n.identity.Incarnation))
	if err == nil && json.Unmarshal(text, &h) == nil && h.Removed {
		c.removed.Store(true)
	}
	return err == nil
}

// connectedFirst puts replicas into the order in which to ask them, and keeps it otherwise.
func connectedFirst(log *raftlog.Log, replicas []catalog.Replica) []catalog.Replica {
	var first, last []catalog.Replica
	for _, r := range replicas {
		if log.Connected(r.Node) {
			first = append(first, r)
		} else {
			last = append(last, r)
		}
	}
	return append(first, last...)
}
