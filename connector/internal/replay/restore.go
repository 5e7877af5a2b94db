package replay

// Rewrites the replayed dead letters that a tablet lost in a recovery.

import (
	"context"
	"fmt"
	"time"

	"nyala/internal/wait"
)

const (
	restoreEvery = 5 * time.Second // between checks of the connectors
	restoreLimit = time.Hour       // timeout of one attempt
	restoreFault = "replayed dead letters of connector "
)

// Restore runs on each node until it stops. A recovery starts a new life of a connector, and the
// system group's leader then reapplies its claims. Kafka's records are re-read from the
// checkpoints, but nothing else would restore these rows.
func (s *Replayer) Restore(ctx context.Context) {
	restored := map[string]uint32{} // connector -> life
	for ; ctx.Err() == nil; wait.Sleep(ctx, restoreEvery) {
		if !s.System.Leads() {
			s.Faults.Clear(restoreFault)
			continue
		}
		for _, k := range s.System.Catalog.Snapshot().Connectors {
			if restored[k.Name] == k.Life {
				continue
			}
			err := s.restore(ctx, k.Name)
			if err == nil {
				restored[k.Name] = k.Life
			} else if ctx.Err() == nil {
				err = fmt.Errorf("rows lost in a recovery may be missing; retrying: %w", err)
			}
			s.Faults.Set(restoreFault+k.Name, err)
		}
	}
}

// restore applies a connector's existing claims, and creates no new ones.
func (s *Replayer) restore(ctx context.Context, connector string) error {
	ctx, cancel := context.WithTimeout(ctx, restoreLimit)
	defer cancel()
	r := s.newReplay(Request{})
	err := r.apply(ctx, textIs("connector", connector))
	if r.progress.Finished > 0 {
		s.Logger.Info("replayed dead letters restored", "connector", connector, "rows", r.progress.Finished)
	}
	return err
}
