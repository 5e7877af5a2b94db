package wait

// Contexts that end when a condition fails.

import (
	"context"
	"time"
)

// Unless returns a context that ends with the first error of check, which is called once per interval.
// It needs no goroutine while it waits.
func Unless(ctx context.Context, interval time.Duration, check func() error) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancelCause(ctx)
	var poll func()
	poll = func() {
		if ctx.Err() != nil {
			return
		}
		if err := check(); err != nil {
			cancel(err)
			return
		}
		time.AfterFunc(interval, poll)
	}
	first := time.AfterFunc(interval, poll)
	return ctx, func() {
		first.Stop()
		cancel(nil)
	}
}
