package raftlog

import (
	"context"
	"errors"
	"testing"
)

// A node that stops cancels both its proposals and their reads of cold storage. So the caller and the proposer
// withdraw the proposal at the same time, and neither may wait for the other.
func TestProposalIsCancelledWhileItsPrefetchFails(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1")
		leader := w.stableLeader()

		for range 20 {
			ctx, cancel := context.WithCancel(t.Context())
			leader.machine.prefetch.Store(new(func() error {
				cancel()
				return ctx.Err()
			}))
			if _, err := leader.group().Propose(ctx, command("row")); !errors.Is(err, ErrUnavailable) {
				t.Fatalf("got %v, want %v", err, ErrUnavailable)
			}
		}

		leader.machine.prefetch.Store(nil)
		w.finish()
	})
}
