package replay

// After a recovery, replayed dead letters that a tablet lost are written again.

import (
	"context"
	"fmt"
	"time"

	"nyala/internal/wait"
)

const (
	restoreEvery = 5 * time.Second // between two looks at the connectors
	restoreLimit = time.Hour       // of one attempt
	restoreFault = "replayed dead letters of connector "
)

// Restore runs on each node until it stops. A recovery gives a connector a new life, and the
// leader of the system group then applies its claims once more. Kafka's records are read again from
// the checkpoints, but nothing else would bring these rows back.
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
				err = fmt.Errorf("rows that a recovery lost may be missing; this is retried: %w", err)
			}
			s.Faults.Set(restoreFault+k.Name, err)
		}
	}
}

// restore applies the claims of a connector, and claims nothing new.
func (s *Replayer) restore(ctx context.Context, connector string) error {
	ctx, cancel := context.WithTimeout(ctx, restoreLimit)
	defer cancel()
	r := s.newReplay(Request{})
	err := r.carryOut(ctx, textIs("connector", connector))
	if r.progress.Finished > 0 {
		s.Logger.Info("replayed dead letters restored", "connector", connector, "rows", r.progress.Finished)
	}
	return err
}
