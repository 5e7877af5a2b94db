package node

// Records this node's long reads in the catalog, so that the leaders of their tablets keep the history.

import (
	"context"
	"log/slog"
	"maps"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/conns"
	"nyala/connector/internal/readers"
	"nyala/internal/wait"
)

// holdLease is how long a hold lasts without a renewal. After a crash, a client can continue its read on
// another node for at least half of it.
const holdLease = catalog.Micros(readers.PauseMax / time.Microsecond)

// longReads proposes, renews and releases the holds of a node.
type longReads struct {
	readers.Registry
	system *system.Group
	log    *slog.Logger
	// proposed has the tables that this process may hold. The holds of an earlier process are left to
	// expire, because their clients may continue. It is owned by the run goroutine.
	proposed map[catalog.TableID]bool
}

// Parts implements feature.Feature.
func (l *longReads) Parts() feature.Parts {
	return feature.Parts{Loops: []feature.Loop{{From: feature.Joined, Run: l.run}}}
}

func (l *longReads) run(ctx context.Context) {
	l.proposed = map[catalog.TableID]bool{}
	for wait.Sleep(ctx, readers.LongAfter/3) {
		now, view := l.system.Now(), l.system.Catalog.Snapshot()
		wanted, until := l.Long(now, view.Rebuild, clientOf), catalog.Micros(now.UnixMicro())+holdLease
		if err := l.holdTables(ctx, view, wanted, until); err != nil {
			l.log.Warn("hold of a long read not recorded or released yet", "error", err)
		}
	}
}

func (l *longReads) holdTables(ctx context.Context, view *catalog.Snapshot, wanted []catalog.HoldTable, until catalog.Micros) error {
	node, ended := l.system.Self.Node, maps.Clone(l.proposed)
	for _, h := range wanted {
		delete(ended, h.Table)
		have := view.HoldOf(node, h.Table)
		h.Node, h.Until = node, have.Until
		inherited := !l.proposed[h.Table] && have.At < h.At
		if (h == have || inherited) && have.Until > until-holdLease/2 {
			continue
		}
		h.Until, l.proposed[h.Table] = until, true
		if _, err := l.system.Propose(ctx, h); err != nil {
			return err
		}
	}
	for _, table := range slices.Sorted(maps.Keys(ended)) {
		if _, err := l.system.Propose(ctx, catalog.HoldTable{Node: node, Table: table}); err != nil {
			return err
		}
		delete(l.proposed, table)
	}
	return nil
}

// clientOf describes who sent a request, or returns "" for the node's own work.
func clientOf(ctx context.Context) string {
	if name := access.Name(ctx); name != "" {
		return name + " at " + conns.RemoteAddress(ctx)
	}
	return conns.RemoteAddress(ctx)
}
