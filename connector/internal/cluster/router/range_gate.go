package router

// Holds back records at a table's floor until their range is dropped, or until a floor raised by a
// wrong clock is repaired.

import (
	"context"
	"fmt"
	"time"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// gated returns a table's layout with the bounds below which records must go through EnsureRange.
func (r *Router) gated(view *catalog.Snapshot, t *catalog.Table, l *ingest.Layout) *ingest.Layout {
	if t.Schema.Range == nil {
		return l
	}
	at, gated := r.Clocks.Times(), *l
	switch {
	case t.FloorAhead(at):
		gated.Floor = t.FloorAt(t.RetentionTime(at))
	case r.closing(view, t, at):
		gated.Closing.Low, gated.Closing.High = t.Floor, view.Due(t, at)
	default:
		return l
	}
	return &gated
}

// closing reports whether records wait for a table's due ranges to be dropped. They do not wait if
// too few replicas are reachable for a tablet to sleep.
func (r *Router) closing(view *catalog.Snapshot, t *catalog.Table, at catalog.Times) bool {
	if !t.Closing(at) || t.Partitions[0].High > view.Due(t, at) || view.Rebuilding(t.Name) {
		return false
	}
	reachable := func(m catalog.Member) bool { return m.Node == r.System.Self.Node || r.Raft.Connected(m.Node) }
	for _, id := range t.Partitions[0].Tablets {
		tablet, ok := view.Tablet(id)
		if !ok || tablet.Asleep != nil {
			continue
		}
		if !tablet.HasQuorum(reachable) {
			return false
		}
	}
	return true
}

// awaitGate waits while a value's range is being closed, and returns the catalog afterwards. An
// error means that the record must wait for an operator or for the catalog's leader.
func (r *Router) awaitGate(ctx context.Context, table string, value int64) (*catalog.Snapshot, *catalog.Table, error) {
	for {
		view, at := r.Catalog.Snapshot(), r.Clocks.Times()
		t, ok := view.Table(table)
		switch {
		case !ok:
			return nil, nil, fmt.Errorf("connector: table %s is not in the catalog yet", table)
		case value < t.Floor && t.FloorAhead(at):
			return nil, nil, fmt.Errorf("its rows are kept from %s on, which is in the future: see nyala status", t.KeptFrom())
		case value < t.Floor || value >= view.Due(t, at) || !r.closing(view, t, at):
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
