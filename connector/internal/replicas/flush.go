package replicas

// Turns all rows of this node into files at once.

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

// Checkpoint turns all rows that the replicas of this node have applied into files, and returns
// when that is durable here. It goes through the logs, so other replicas do the same.
func (r *Set) Checkpoint(ctx context.Context) error {
	g, ctx := errgroup.WithContext(ctx)
	for _, running := range r.All() {
		g.Go(func() error {
			err := wait.Retry(ctx, 50*time.Millisecond, time.Second, func() error {
				err := r.Tablets.Flush(ctx, store.ID(running.ID))
				if errors.Is(err, raftlog.ErrUnavailable) || errors.Is(err, raftlog.ErrUnknown) {
					return err // who leads is changing; a Freeze that was proposed twice freezes nothing the second time
				}
				if err != nil && r.Get(running.ID) == running {
					return backoff.Permanent(err)
				}
				return nil // a tablet that sleeps by now has everything in files
			})
			if err != nil {
				return fmt.Errorf("connector: checkpoint of tablet %d: %w", running.ID, err)
			}
			return nil
		})
	}
	return g.Wait()
}
