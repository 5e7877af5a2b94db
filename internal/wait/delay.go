package wait

// Requests that may wait for others.

import "context"

type delayKey struct{}

// WithDelay marks the requests of ctx as not urgent: they may wait a few milliseconds, to share their
// costs with others.
func WithDelay(ctx context.Context) context.Context { return context.WithValue(ctx, delayKey{}, true) }

// MayDelay reports whether ctx derives from WithDelay.
func MayDelay(ctx context.Context) bool { return ctx.Value(delayKey{}) != nil }
