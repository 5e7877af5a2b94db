package replay

// Rewrites the replayed dead letters that a tablet lost in a recovery.

import (
	"context"
	"fmt"
	"slices"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/job"
	"nyala/connector/internal/status"
)

const resendLimit = time.Hour // timeout of one attempt

// Jobs implements job.Source. A recovery starts a new incarnation of a connector, whose claims are
// then applied again. Kafka's records are re-read from the checkpoints, but nothing else would
// rewrite these rows. Each new leader repeats that, and the ledgers deduplicate it.
func (s *Replayer) Jobs(view *catalog.Snapshot) []job.Spec {
	done := func(k *catalog.Connector) bool {
		incarnation, _ := s.resent.Load(k.Name)
		return k.Life == 0 || incarnation == k.Life
	}
	return []job.Spec{{
		Kind: catalog.JobReplay, Key: "recovered", Subject: "recovered tables", Quiet: true, Work: status.WorkResend,
		Required: "rows that a recovery lost would stay missing",
		Due:      func() bool { return len(slices.DeleteFunc(slices.Clone(view.Connectors), done)) > 0 },
		Step: func(ctx context.Context, a *job.Attempt) (err error) {
			for _, k := range slices.DeleteFunc(slices.Clone(a.View.Connectors), done) {
				if failed := s.resend(ctx, k.Name); failed != nil {
					err = fmt.Errorf("connector %s: %w", k.Name, failed)
					continue
				}
				s.resent.Store(k.Name, k.Life)
			}
			return err
		},
	}}
}

// resend applies a connector's existing claims, and creates no new ones.
func (s *Replayer) resend(ctx context.Context, connector string) error {
	ctx, cancel := context.WithTimeout(ctx, resendLimit)
	defer cancel()
	r := s.newReplay(Request{})
	err := r.apply(ctx, textIs("connector", connector))
	if r.progress.Finished > 0 {
		s.Logger.Info("replayed dead letters restored", "connector", connector, "rows", r.progress.Finished)
	}
	return err
}
