// Package wait forwards the names of release 0.2.0 to an internal package.
//
// Deprecated: use a backoff library, such as github.com/cenkalti/backoff.
package wait

import (
	"context"
	"time"

	"nyala/internal/wait"
)

// Retry calls try with backoff until it returns nil or a permanent error, or ctx is done.
func Retry(ctx context.Context, first, limit time.Duration, try func() error) error {
	return wait.Retry(ctx, first, limit, try)
}

// Sleep returns after d, or when ctx is done.
func Sleep(ctx context.Context, d time.Duration) { wait.Sleep(ctx, d) }
