package replicas

// Asks a tablet when keys were deleted.

import (
	"context"
	"errors"
	"fmt"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/store"
)

// DeletesRequest is the body of deletesMethod.
type DeletesRequest struct {
	Tablet catalog.TabletID `json:"tablet"`
	Keys   [][]byte         `json:"keys,omitempty"`
	// The replica must have all entries up to At, or the Close with the index Closed.
	At     int64  `json:"at"`
	Closed uint64 `json:"closed,omitempty"`
}

// ServeDeletes handles deletesMethod.
func (r *Set) ServeDeletes(ctx context.Context, q DeletesRequest) (store.Deletes, error) {
	tablet, err := r.OpenTablet(q.Tablet)
	if err != nil {
		return store.Deletes{}, err
	}
	if closed, _ := tablet.Closed(); q.Closed == 0 || closed != q.Closed {
		if err := tablet.AwaitTimestamp(ctx, q.At); err != nil {
			return store.Deletes{}, err
		}
	}
	return tablet.Deletes(q.Keys)
}

// Deletes asks one replica that has reached a settled time. It does not wake the tablet. The result is empty
// for a tablet that was dropped.
func (r *Set) Deletes(ctx context.Context, id catalog.TabletID, at int64, keys [][]byte) (store.Deletes, error) {
	view := r.catalog.Snapshot()
	t, exists := view.Tablet(id)
	if !exists {
		return store.Deletes{}, nil
	}
	q := DeletesRequest{Tablet: id, Keys: keys, At: at}
	if t.Asleep != nil {
		q.At, q.Closed = int64(t.Asleep.Last), t.Asleep.Closed
	}
	errs := []error{fmt.Errorf("no replica of tablet %d can report its deletes", id)}
	for _, replica := range t.ReplicasFrom(r.self.Node) {
		deletes, err := r.deletesOn(ctx, replica.Node, q)
		if err == nil {
			return deletes, nil
		}
		errs = append(errs, fmt.Errorf("node %s: %w", replica.Node, err))
	}
	return store.Deletes{}, errors.Join(errs...)
}

func (r *Set) deletesOn(ctx context.Context, node string, q DeletesRequest) (store.Deletes, error) {
	ctx, cancel := context.WithTimeout(ctx, peer.CallLimit)
	defer cancel()
	if node == r.self.Node {
		return r.ServeDeletes(ctx, q)
	}
	return deletesMethod.Call(ctx, r.Log, node, q)
}
