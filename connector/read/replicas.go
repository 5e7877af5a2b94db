package read

// Access to a tablet's replicas, for readers that need its files rather than its rows.

import (
	"context"
	"time"

	"nyala/connector/catalog"
	"nyala/store"
)

// LocalTablet returns this node's replica of a tablet if it has all rows up to at, or catches up
// shortly. closed is the index of a sleeping tablet's Close entry, or 0.
func (r *Reader) LocalTablet(ctx context.Context, id catalog.TabletID, at int64, closed uint64) (*store.Tablet, bool) {
	local, ok := r.replicaAt(ctx, id, at, closed, time.Now().Add(localTimeout))
	return local.Tablet, ok
}
