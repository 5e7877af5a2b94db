package control

// The interface between control and its node.

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"nyala/connector/catalog"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/raftlog"
	"nyala/store"
)

// Node is what control needs from the node that it runs on.
type Node interface {
	// Catalog returns this node's view of the catalog, which may be stale.
	Catalog() *catalog.Snapshot
	// Checkpoint returns where the next owner of a source starts.
	Checkpoint(s offsets.Source) (next int64, ok bool)
	// Checkpoints lists all checkpoints.
	Checkpoints() []catalog.Checkpoint
	// Group returns this node's member of a group, or nil if it is not running here.
	Group(id catalog.TabletID) *raftlog.Group
	// Tablet returns this node's replica of a tablet, or nil if it is not running here.
	Tablet(id catalog.TabletID) *store.Tablet
	// Rested queries which tablets are ready to sleep on a node. For each, it returns the index of
	// the Close up to which everything is in files, or 0 if the tablet is not ready.
	Rested(ctx context.Context, node string, ids []catalog.TabletID) ([]uint64, error)
	// Nodes queries the state of every node.
	Nodes(ctx context.Context) Nodes
	// ProposeCommand applies a command to the catalog. A rejection is a *catalog.RefusedError.
	ProposeCommand(ctx context.Context, c catalog.Command) error
	// ProposeEntry applies an entry to a tablet through its leader, and returns the entry's
	// timestamp.
	ProposeEntry(ctx context.Context, id catalog.TabletID, entry []byte) (at int64, err error)
	// Ledger returns, for each source, the offset after the last record that a tablet holds, as of
	// a timestamp or later.
	Ledger(ctx context.Context, id catalog.TabletID, at int64) (map[offsets.Source]int64, error)
	// LogTimeout is the timeout for a proposal. It adapts to the speed of the disks.
	LogTimeout() time.Duration
}

// interval is how often leaders check for work. A change of the catalog wakes them immediately.
const interval = time.Second

// every calls round now, after each change of the catalog, and after each interval, until ctx is
// done.
func every(ctx context.Context, n Node, round func(*catalog.Snapshot)) {
	for ctx.Err() == nil {
		view := n.Catalog()
		round(view)
		view.Pace(ctx)
		if view.Cluster.ID == "" { // no change of the catalog announces the first leader
			view.AwaitChange(ctx, interval/10)
		} else {
			view.AwaitChange(ctx, interval)
		}
	}
}

// each calls do for all items, concurrently, so that their proposals share syncs and catalog views.
func each[T any](items []T, do func(T)) { wait.Each(items, wait.AtOnce, do) }

// commandFault is the prefix of the fault names for failed commands.
const commandFault = "command "

// propose applies a command to the catalog. A failed command is planned again in the next round.
func propose(ctx context.Context, n Node, faults *Faults, logger *slog.Logger, c catalog.Command) {
	ctx, cancel := context.WithTimeout(ctx, n.LogTimeout())
	defer cancel()
	err := n.ProposeCommand(ctx, c)
	f, fenced := c.(catalog.Fenced)
	if fenced {
		c = f.Command
	}
	switch rejected, ok := errors.AsType[*catalog.RefusedError](err); {
	case ok && rejected.Code == catalog.TooFewNodes:
		logger.Debug("waiting for nodes", "command", c.Kind(), "reason", rejected.Reason)
	case ok && rejected.Code == catalog.Stale && fenced: // the next round plans from the new state
	case err != nil:
		faults.Set(commandFault+c.Kind().String(), err)
	}
}
