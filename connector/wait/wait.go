// Package wait provides retries and sleeps that end when their context is done.
package wait

// Unbounded retries, and sleeps.

import (
	"context"
	"time"

	"github.com/cenkalti/backoff/v4"
)

// Retry calls try until it returns nil or a permanent error, or ctx is done. It backs off
// exponentially with jitter, from about first up to about limit.
func Retry(ctx context.Context, first, limit time.Duration, try func() error) error {
	b := backoff.NewExponentialBackOff(
		backoff.WithInitialInterval(first), backoff.WithMaxInterval(limit), backoff.WithMaxElapsedTime(0))
	return backoff.Retry(try, backoff.WithContext(b, ctx))
}

// Sleep returns after d, or when ctx is done.
func Sleep(ctx context.Context, d time.Duration) {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
	case <-ctx.Done():
	}
}
