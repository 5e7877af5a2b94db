package rig

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestWaitEndsWithItsConditionItsTimeoutOrAnAbort(t *testing.T) {
	notYet, exited := errors.New("not yet"), errors.New("exited")
	abort := func() error { return exited }
	for name, c := range map[string]struct {
		wait     Wait
		failures int // the number of checks that fail
		want     error
		took     time.Duration
	}{
		"success":              {Wait{Every: time.Second}, 3, nil, 3 * time.Second},
		"timeout":              {Wait{Timeout: time.Minute}, 1000, notYet, time.Minute},
		"timeout in the past":  {Wait{Timeout: -1}, 1000, notYet, 0},
		"abort":                {Wait{Abort: abort}, 1000, exited, 0},
		"abort beside success": {Wait{Abort: abort}, 0, exited, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			began, checks := time.Now(), 0
			err := c.wait.Until(t.Context(), func(context.Context) error {
				checks++
				return Expect(checks > c.failures, "%w", notYet)
			})
			if !errors.Is(err, c.want) || time.Since(began) != c.took {
				t.Errorf("%s: got %v after %s, want %v after %s", name, err, time.Since(began), c.want, c.took)
			}
		})
	}
}

func TestClusterStopsWaitingWhenANodeExits(t *testing.T) {
	c := StartCluster(t, Options{Binary: "false"})
	err := c.Wait().Until(t.Context(), func(context.Context) error { return errors.New("never") })
	if cause, _ := c.Nodes[0].Died(); err == nil || errors.Is(err, context.DeadlineExceeded) || cause != "exit status 1" {
		t.Errorf("got %v and the cause %q, want the node's exit with status 1", err, cause)
	}
}
