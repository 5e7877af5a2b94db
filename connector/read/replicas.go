package read

// The replicas of a tablet, for readers that want its files and not its rows.

import (
	"context"
	"time"

	"nyala/connector/catalog"
	"nyala/store"
)

// LocalTablet returns this node's replica of a tablet if it has all rows up to at, or gets them in a
// moment. closed is the index of the Close of a tablet that sleeps, else 0.
func (r *Reader) LocalTablet(ctx context.Context, id catalog.TabletID, at int64, closed uint64) (*store.Tablet, bool) {
	local, ok := r.replicaAt(ctx, id, at, closed, time.Now().Add(localPatience))
	return local.Tablet, ok
}
