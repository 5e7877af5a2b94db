package connector

// Records that wait at a table's floor: for their range to be dropped, or for a floor that a wrong
// clock has raised to be repaired.

import (
	"context"
	"fmt"
	"time"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// gated returns the layout of a table with the bounds below which records must ask EnsureRange.
func (r *router) gated(view *catalog.Snapshot, t *catalog.Table, l *ingest.Layout) *ingest.Layout {
	if t.Schema.Range == nil {
		return l
	}
	at, gated := r.clocks.Times(), *l
	switch {
	case t.FloorAhead(at):
		gated.Floor = t.FloorAt(t.RetentionTime(at))
	case r.closing(view, t, at):
		gated.Closing.Low, gated.Closing.High = t.Floor, t.Due(at)
	default:
		return l
	}
	return &gated
}

// closing reports whether records wait for the due ranges of a table to be dropped. They do not if that
// is hopeless: a tablet sleeps only when all of its replicas answer.
func (r *router) closing(view *catalog.Snapshot, t *catalog.Table, at catalog.Times) bool {
	if !t.Closing(at) {
		return false
	}
	for _, id := range t.Partitions[0].Tablets {
		tablet, ok := view.Tablet(id)
		if !ok || tablet.Asleep != nil {
			continue
		}
		for _, replica := range tablet.Replicas {
			if replica.Node != r.system.Self.Node && !r.raft.Connected(replica.Node) {
				return false
			}
		}
	}
	return true
}

// awaitGate waits while the range of a value is being closed, and returns the catalog after that. The
// error says that the record has to wait for an operator or for the catalog's leader.
func (r *router) awaitGate(ctx context.Context, table string, value int64) (*catalog.Snapshot, *catalog.Table, error) {
	for {
		view, at := r.catalog.Snapshot(), r.clocks.Times()
		t, ok := view.Table(table)
		switch {
		case !ok:
			return nil, nil, fmt.Errorf("connector: table %s is not in the catalog yet", table)
		case value < t.Floor && t.FloorAhead(at):
			return nil, nil, fmt.Errorf("its rows are kept from %s on, which is in the future: see nyala status", t.KeptFrom())
		case value < t.Floor || value >= t.Due(at) || !r.closing(view, t, at):
			return view, t, nil
		}
		select {
		case <-view.Superseded():
		case <-time.After(time.Second):
		case <-ctx.Done():
			return nil, nil, context.Cause(ctx)
		}
	}
}
