package connector

// What control asks of this node: the interface control.Node.

import (
	"context"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/offsets"
	"nyala/raftlog"
	"nyala/store"
)

// controlNode is the node as package control sees it.
type controlNode struct{ n *Node }

// Catalog implements control.Node.
func (c controlNode) Catalog() *catalog.Snapshot { return c.n.catalog.Snapshot() }

// Checkpoint implements control.Node.
func (c controlNode) Checkpoint(s offsets.Source) (int64, bool) { return c.n.catalog.Checkpoint(s) }

// Checkpoints implements control.Node.
func (c controlNode) Checkpoints() []catalog.Checkpoint { return c.n.catalog.Checkpoints() }

// Group implements control.Node.
func (c controlNode) Group(id catalog.TabletID) *raftlog.Group { return c.n.group(id) }

// Tablet implements control.Node.
func (c controlNode) Tablet(id catalog.TabletID) *store.Tablet {
	if r := c.n.replica(id); r != nil {
		return r.tablet
	}
	return nil
}

// Rested implements control.Node.
func (c controlNode) Rested(ctx context.Context, node string, ids []catalog.TabletID) ([]uint64, error) {
	return c.n.replicas.askRested(ctx, node, ids)
}

// Nodes implements control.Node.
func (c controlNode) Nodes(ctx context.Context) control.Nodes { return c.n.nodes(ctx) }

// LogTimeout implements control.Node.
func (c controlNode) LogTimeout() time.Duration { return c.n.system.Timeout() }

// ProposeCommand implements control.Node.
func (c controlNode) ProposeCommand(ctx context.Context, command catalog.Command) error {
	_, err := c.n.system.Propose(ctx, command)
	return err
}

// ProposeEntry implements control.Node.
func (c controlNode) ProposeEntry(ctx context.Context, id catalog.TabletID, entry []byte) (at int64, err error) {
	out, err := c.n.write(ctx, id, entry)
	if err != nil {
		return 0, err
	}
	r, err := store.ParseResult(out)
	if err == nil {
		err = r.Err()
	}
	return r.Timestamp, err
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
