package wait

// Sleeps, backoffs and retries.

import (
	"context"
	"time"

	"github.com/cenkalti/backoff/v4"
)

// Sleep waits for d and returns true, or returns false as soon as ctx is done.
func Sleep(ctx context.Context, d time.Duration) bool { return SleepUnless(ctx.Done(), d) }

// SleepUnless waits for d and returns true, or returns false as soon as it can receive from stop.
func SleepUnless(stop <-chan struct{}, d time.Duration) bool {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-t.C:
		return true
	case <-stop:
		return false
	}
}

// Backoff yields growing pauses: NextBackOff returns the next one, and Reset starts over.
type Backoff = backoff.BackOff

// Doubling returns pauses that start at first and double up to limit, without jitter.
func Doubling(first, limit time.Duration) Backoff {
	return Jittered(min(first, limit), limit, backoff.WithMultiplier(2), backoff.WithRandomizationFactor(0))
}

// Jittered returns pauses that start at first and grow by half up to limit. Each varies by ±50 %.
func Jittered(first, limit time.Duration, options ...backoff.ExponentialBackOffOpts) Backoff {
	options = append(options, backoff.WithInitialInterval(first), backoff.WithMaxInterval(limit), backoff.WithMaxElapsedTime(0))
	return backoff.NewExponentialBackOff(options...)
}

// Retry calls try until it returns nil or a [backoff.Permanent] error, or until ctx is done. Its
// pauses are those of [Jittered].
func Retry(ctx context.Context, first, limit time.Duration, try func() error) error {
	return backoff.Retry(try, backoff.WithContext(Jittered(first, limit), ctx))
}

// Signal wakes the receiver of c, which has a buffer of one, unless a signal is already pending.
func Signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
