package rig

// Waiting for a condition in real time.

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"testing"
	"time"

	"nyala/internal/launch"
)

// Wait describes how long to wait for a condition, and how often to check it.
type Wait struct {
	Timeout time.Duration // 0 means until the context is done
	Every   time.Duration // the shortest pause between two checks; 0 means 200 ms
	Abort   func() error  // if not nil, it follows each check, and its error ends the wait
}

// Until repeats check until it returns nil. The context that check receives ends with the timeout.
// After a timeout, the result wraps the error of the last check that was not interrupted.
func (w Wait) Until(ctx context.Context, check func(context.Context) error) error {
	if w.Timeout != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, w.Timeout)
		defer cancel()
	}
	began := time.Now()
	var last, aborted error
	ended := launch.Poll(ctx, cmp.Or(w.Every, 200*time.Millisecond), func() bool {
		err := check(ctx)
		if last == nil || ctx.Err() == nil {
			last = err
		}
		if w.Abort != nil {
			aborted = w.Abort()
		}
		return err == nil || aborted != nil
	})
	if ended != nil {
		return fmt.Errorf("after %s (%w): %w", time.Since(began).Round(time.Second), ended, last)
	}
	return aborted
}

// Await is Until for a condition without which the test cannot continue. what completes the words
// "waiting for".
func (w Wait) Await(t testing.TB, what string, check func() error) {
	t.Helper()
	if err := w.Until(t.Context(), func(context.Context) error { return check() }); err != nil {
		t.Fatalf("waiting for %s: %v", what, err)
	}
}

// Expect returns nil if ok is true, and otherwise an error that describes the present state.
func Expect(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}

// Listening returns nil if an address accepts a TCP connection.
func Listening(address string) error {
	conn, err := net.Dial("tcp", address)
	if err != nil {
		return err
	}
	return conn.Close()
}
