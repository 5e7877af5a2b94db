package stall

// Run, which watches the progress of some work.

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"
)

// firstSilence is how long a request may get no byte before it is sent again. The time doubles with
// each repetition, so that a server that is merely slow still gets to respond.
const firstSilence = 2 * time.Second

// watch is the state of one Run.
type watch struct {
	outer *watch // of the Run that this one is a part of, or nil
	limit time.Duration
	timer *time.Timer
	mu    struct {
		sync.Mutex
		silence time.Duration // see firstSilence
		failure string        // of the last request; progress resets it
	}
}

type contextKey struct{}

func watchOf(ctx context.Context) *watch {
	w, _ := ctx.Value(contextKey{}).(*watch)
	return w
}

// Error is the error of work that has made no progress.
type Error struct {
	limit   time.Duration
	failure string
}

func (e *Error) Error() string {
	if e.failure == "" {
		return fmt.Sprintf("has not responded for %s", e.limit)
	}
	return fmt.Sprintf("has been failing for %s with %s", e.limit, e.failure)
}

// Unwrap makes the error a timeout.
func (e *Error) Unwrap() error { return context.DeadlineExceeded }

// Run calls work, and cancels its context once it has made no progress for limit. The error then wraps
// an *Error, and starts with the subject, which names what the work has waited for.
func Run(ctx context.Context, subject string, limit time.Duration, work func(context.Context) error) error {
	w := &watch{outer: watchOf(ctx), limit: limit}
	w.mu.silence = firstSilence
	watched, cancel := context.WithCancelCause(context.WithValue(ctx, contextKey{}, w))
	defer cancel(nil)
	w.timer = time.AfterFunc(limit, func() { cancel(w.stalled()) })
	defer w.timer.Stop()

	err := work(watched)
	if stalled, ok := errors.AsType[*Error](context.Cause(watched)); ok && err != nil {
		return fmt.Errorf("%s %w", subject, stalled)
	}
	return err
}

// Progress postpones the limit of the Run that ctx belongs to, if there is one.
func Progress(ctx context.Context) { watchOf(ctx).progress() }

func (w *watch) progress() {
	for ; w != nil; w = w.outer {
		w.mu.Lock()
		w.mu.failure = ""
		w.timer.Reset(w.limit)
		w.mu.Unlock()
	}
}

func (w *watch) fail(failure string) {
	for ; w != nil; w = w.outer {
		w.mu.Lock()
		w.mu.failure = failure
		w.mu.Unlock()
	}
}

func (w *watch) stalled() *Error {
	w.mu.Lock()
	defer w.mu.Unlock()
	return &Error{w.limit, w.mu.failure}
}

// silence returns how long a request may now get no byte.
func (w *watch) silence() time.Duration {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.mu.silence
}

func (w *watch) doubleSilence() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.mu.silence = max(firstSilence, min(2*w.mu.silence, w.limit/2))
}
