package node

// The router of one instance of a connector.

import (
	"context"
	"fmt"

	"nyala/connector/catalog"
	"nyala/ingest"
)

// boundRouter resolves a connector's table by its id. An instance can therefore drain after a
// rename, and its rows never reach another table that takes the name.
type boundRouter struct {
	*router
	name string // when the instance started
	id   catalog.TableID
}

func (r *router) bound(view *catalog.Snapshot, table string) *boundRouter {
	b := &boundRouter{router: r, name: table}
	if t, ok := view.Table(table); ok {
		b.id = t.ID
	}
	return b
}

// resolve returns the name that a table has in a view.
func (b *boundRouter) resolve(view *catalog.Snapshot, table string) (string, error) {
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
func (b *boundRouter) Layout(table string) (*ingest.Layout, error) {
	view := b.catalog.Snapshot()
	name, err := b.resolve(view, table)
	if err != nil {
		return nil, err
	}
	return b.layoutIn(view, name)
}

// EnsureRange implements ingest.Router.
func (b *boundRouter) EnsureRange(ctx context.Context, table string, value int64) error {
	name, err := b.resolve(b.catalog.Snapshot(), table)
	if err != nil {
		return err
	}
	return b.router.EnsureRange(ctx, name, value)
}

// EnsureRanges implements ingest.BulkRouter.
func (b *boundRouter) EnsureRanges(ctx context.Context, table string, values []int64) {
	if name, err := b.resolve(b.catalog.Snapshot(), table); err == nil {
		b.router.EnsureRanges(ctx, name, values)
	}
}
