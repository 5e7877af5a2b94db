package replicas

// Access to a tablet by its id, proposals wherever its leader is, and flushes on request.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v4"
	"golang.org/x/sync/errgroup"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
)

// Group returns this node's member of a Raft group, or nil if it does not run here.
func (r *Set) Group(id catalog.TabletID) *raftlog.Group {
	if id == catalog.SystemTablet {
		return r.System.Member()
	}
	if running := r.Get(id); running != nil {
		return running.Group
	}
	return nil
}

// Tablet returns this node's replica of a tablet, or nil if it does not run here.
func (r *Set) Tablet(id catalog.TabletID) *store.Tablet {
	if running := r.Get(id); running != nil {
		return running.Tablet
	}
	return nil
}

// Propose proposes an entry to a tablet's group, wherever its leader is, and returns the result of
// applying it.
func (r *Set) Propose(ctx context.Context, id catalog.TabletID, entry []byte) ([]byte, error) {
	if running := r.Get(id); running != nil {
		return running.Group.Propose(ctx, entry)
	}
	t, ok := r.catalog.Snapshot().Tablet(id)
	if !ok {
		return nil, fmt.Errorf("connector: tablet %d is not in the catalog: %w", id, ingest.ErrTabletGone)
	}
	errs := []error{fmt.Errorf("connector: no replica of tablet %d accepted the entry: a quorum of its nodes must be running", id)}
	for _, other := range peer.ConnectedFirst(r.Log, t.ReplicasFrom(r.System.LikelyLeader(id))) {
		if other.Member == r.self {
			continue // it is being opened
		}
		out, err := r.Log.ProposeAt(ctx, other.Node, raftlog.GroupID(id), entry)
		if err == nil {
			return out, nil
		}
		errs = append(errs, err)
	}
	return nil, errors.Join(errs...)
}

// ProposeEntry is Propose for an entry that must succeed. It returns the timestamp of the entry.
func (r *Set) ProposeEntry(ctx context.Context, id catalog.TabletID, entry []byte) (at int64, err error) {
	out, err := r.Propose(ctx, id, entry)
	if err != nil {
		return 0, err
	}
	result, err := store.ParseResult(out)
	if err == nil {
		err = result.Err()
	}
	return result.Timestamp, err
}

// Checkpoint flushes all rows that this node's replicas have applied, and returns when they are
// durable locally. The flush is replicated through the logs, so the other replicas flush too.
func (r *Set) Checkpoint(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, running := range r.All() {
		g.Go(func() error {
			err := wait.Retry(ctx, 50*time.Millisecond, time.Second, func() error {
				err := r.Tablets.Flush(ctx, store.ID(running.ID))
				if errors.Is(err, raftlog.ErrUnavailable) || errors.Is(err, raftlog.ErrUnknown) {
					return err // leadership is changing; a repeated Freeze is a no-op
				}
				if err != nil && r.Get(running.ID) == running {
					return backoff.Permanent(err)
				}
				return nil // a tablet that has gone to sleep is fully flushed
			})
			if err != nil {
				return fmt.Errorf("connector: checkpoint of tablet %d: %w", running.ID, err)
			}
			return nil
		})
	}
	return g.Wait()
}
