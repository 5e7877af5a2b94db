package router

// Tells the writers of a table which of its rows have expired.

import (
	"context"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// withExpiry returns a table's layout with its current ingest.Expiry.
func (r *Router) withExpiry(c *layouts, t *catalog.Table, l *ingest.Layout) *ingest.Layout {
	if !t.Expire.IsSet() {
		return l
	}
	known, ok := c.expiries.Load(t.ID)
	if !ok {
		known, _ = c.expiries.LoadOrStore(t.ID, r.expiryOf(c.view, t))
	}
	expiry, layout := known.(ingest.Expiry), *l
	if expiry.Column == 0 {
		return l
	}
	expiry.Now = int64(t.Expire.Time(r.Clocks.Times()))
	layout.Expiry = &expiry
	return &layout
}

// expiryOf returns all of a table's Expiry that follows from a view. It is zero if the definition has another
// rule, or none.
func (r *Router) expiryOf(view *catalog.Snapshot, t *catalog.Table) ingest.Expiry {
	running := r.Definition.At(view)
	if !running.Wanted.Expires(t) {
		return ingest.Expiry{}
	}
	e := ingest.Expiry{Column: t.Expire.Column, After: t.Expire.After, HeldSince: int64(t.ExpiryHold.Since)}
	for _, k := range running.Config.Refreshing(t.Name) {
		w := ingest.Watermark{Connector: k.Name}
		if known, ok := view.Connector(k.Name); ok {
			at, currentUntil := t.WatermarkOf(known)
			w.Time, w.CurrentUntil, w.Partitions = int64(at), int64(currentUntil), known.Consumed.Partitions
		}
		e.Watermarks = append(e.Watermarks, w)
	}
	return e
}

// HoldExpiry implements ingest.Host.HoldExpiry.
func (b *Bound) HoldExpiry(ctx context.Context, since int64) error {
	t, ok := b.Catalog.Snapshot().TableByID(b.id)
	if !ok {
		return nil
	}
	hold := catalog.HoldExpiry{Table: t.ID, Since: catalog.Micros(since), Now: t.Expire.Time(b.Clocks.Times())}
	if t.ExpiryHold.Covers(hold.Since, hold.Now) {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, b.System.Timeout())
	defer cancel()
	_, err := b.System.Commit(ctx, hold)
	return err
}
