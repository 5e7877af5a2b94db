package node

// The node's implementation of control.Node.

import (
	"context"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/status"
	"nyala/connector/read"
	"nyala/offsets"
)

// controlNode adapts the node for package control.
type controlNode struct {
	*replicas.Set
	cluster *status.Cluster
	reader  *read.Reader
}

// Catalog implements control.Node.
func (c controlNode) Catalog() *catalog.Snapshot { return c.System.Catalog.Snapshot() }

// Checkpoint implements control.Node.
func (c controlNode) Checkpoint(s offsets.Source) (int64, bool) {
	return c.System.Catalog.Checkpoint(s)
}

// Checkpoints implements control.Node.
func (c controlNode) Checkpoints() []catalog.Checkpoint { return c.System.Catalog.Checkpoints() }

// Nodes implements control.Node.
func (c controlNode) Nodes(ctx context.Context) control.Nodes { return c.cluster.Nodes(ctx) }

// LogTimeout implements control.Node.
func (c controlNode) LogTimeout() time.Duration { return c.System.Timeout() }

// ProposeCommand implements control.Node.
func (c controlNode) ProposeCommand(ctx context.Context, command catalog.Command) error {
	_, err := c.System.Propose(ctx, command)
	return err
}

// Ledger implements control.Node.
func (c controlNode) Ledger(ctx context.Context, id catalog.TabletID, at int64) (map[offsets.Source]int64, error) {
	entries, err := c.reader.Ledger(ctx, id, at)
	held := map[offsets.Source]int64{}
	for _, e := range entries {
		held[e.Source] = max(held[e.Source], e.Next)
	}
	return held, err
}
