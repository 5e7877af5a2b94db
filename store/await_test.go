package store

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// A waiting reader resumes as soon as its timestamp is applied.
func TestAwaitTimestamp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, began := newSingle(t, vfs.NewMem()), time.Now()
		go func() {
			for _, at := range []Timestamp{19, 20} {
				time.Sleep(time.Microsecond)
				s.apply(pairs(batch.Upsert, 1, 1), at)
			}
		}()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := s.AwaitTimestamp(ctx, 20); err != nil || time.Since(began) != 2*time.Microsecond {
			t.Errorf("got %v after %v", err, time.Since(began))
		}
		if err := s.AwaitTimestamp(ctx, 21); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("a time that does not come: %v", err)
		}
	})
}
