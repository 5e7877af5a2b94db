package connector

// What control asks of this node: the interface control.Node.

import (
	"context"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/replicas"
	"nyala/offsets"
)

// controlNode is the node as package control sees it.
type controlNode struct {
	*replicas.Set
	n *Node
}

// Catalog implements control.Node.
func (c controlNode) Catalog() *catalog.Snapshot { return c.n.catalog.Snapshot() }

// Checkpoint implements control.Node.
func (c controlNode) Checkpoint(s offsets.Source) (int64, bool) { return c.n.catalog.Checkpoint(s) }

// Checkpoints implements control.Node.
func (c controlNode) Checkpoints() []catalog.Checkpoint { return c.n.catalog.Checkpoints() }

// Nodes implements control.Node.
func (c controlNode) Nodes(ctx context.Context) control.Nodes { return c.n.cluster.Nodes(ctx) }

// LogTimeout implements control.Node.
func (c controlNode) LogTimeout() time.Duration { return c.n.system.Timeout() }

// ProposeCommand implements control.Node.
func (c controlNode) ProposeCommand(ctx context.Context, command catalog.Command) error {
	_, err := c.n.system.Propose(ctx, command)
	return err
}

// Ledger implements control.Node.
func (c controlNode) Ledger(ctx context.Context, id catalog.TabletID, at int64) (map[offsets.Source]int64, error) {
	entries, err := c.n.reader.Ledger(ctx, id, at)
	held := map[offsets.Source]int64{}
	for _, e := range entries {
		held[e.Source] = max(held[e.Source], e.Next)
	}
	return held, err
}
