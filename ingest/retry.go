package ingest

// Unlimited retries with exponential backoff.

import (
	"context"
	"errors"
	"time"

	"github.com/cenkalti/backoff/v4"

	"nyala/internal/wait"
)

// retry calls f until it succeeds, returns one of the final errors, or ctx is done. Its pauses begin
// at 20 ms and double up to 2 s, with jitter.
func retry(ctx context.Context, f func() error, final ...error) error {
	pauses := wait.Jittered(20*time.Millisecond, 2*time.Second, backoff.WithMultiplier(2))
	return backoff.Retry(func() error {
		err := f()
		for _, e := range final {
			if errors.Is(err, e) {
				return backoff.Permanent(err)
			}
		}
		return err
	}, backoff.WithContext(pauses, ctx))
}
