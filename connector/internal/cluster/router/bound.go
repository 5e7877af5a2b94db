package router

// The router of one instance of a connector.

import (
	"context"
	"fmt"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// Bound resolves a connector's table by its id. An instance can therefore drain after a
// rename, and its rows never reach another table that takes the name.
type Bound struct {
	*Router
	name string // when the instance started
	id   catalog.TableID
}

// Bind returns a router for the table that has a name in a view.
func (r *Router) Bind(view *catalog.Snapshot, table string) *Bound {
	b := &Bound{Router: r, name: table}
	if t, ok := view.Table(table); ok {
		b.id = t.ID
	}
	return b
}

// resolve returns the name that a table has in a view.
func (b *Bound) resolve(view *catalog.Snapshot, table string) (string, error) {
	if table != b.name {
		return table, nil // a system table
	}
	t, ok := view.TableByID(b.id)
	if !ok {
		return "", fmt.Errorf("connector: table %s was dropped", table)
	}
	return t.Name, nil
}

// Layout implements ingest.Router.
func (b *Bound) Layout(table string) (*ingest.Layout, error) {
	view := b.Catalog.Snapshot()
	name, err := b.resolve(view, table)
	if err != nil {
		return nil, err
	}
	return b.layoutIn(view, name)
}

// EnsureRange implements ingest.Router.
func (b *Bound) EnsureRange(ctx context.Context, table string, value int64) error {
	name, err := b.resolve(b.Catalog.Snapshot(), table)
	if err != nil {
		return err
	}
	return b.Router.EnsureRange(ctx, name, value)
}

// EnsureRanges implements ingest.BulkRouter.
func (b *Bound) EnsureRanges(ctx context.Context, table string, values []int64) {
	if name, err := b.resolve(b.Catalog.Snapshot(), table); err == nil {
		b.Router.EnsureRanges(ctx, name, values)
	}
}
