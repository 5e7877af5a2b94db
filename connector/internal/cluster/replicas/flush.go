package replicas

// Flushes all rows on this node on request.

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cenkalti/backoff/v4"
	"golang.org/x/sync/errgroup"

	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
)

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
