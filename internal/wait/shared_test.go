package wait

import (
	"context"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestSharedResultIsNeverOlderThanItsCall(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Shared[time.Time]
		var all sync.WaitGroup
		runs := 0
		compute := func(ctx context.Context) time.Time {
			runs++
			began := time.Now()
			if !Sleep(ctx, time.Second) {
				return time.Time{}
			}
			return began
		}
		all.Go(func() { s.Do(t.Context(), compute) })
		synctest.Wait()
		leaves, cancel := context.WithTimeout(t.Context(), 1500*time.Millisecond) // during its own computation
		defer cancel()
		all.Go(func() { s.Do(leaves, compute) })
		for range 100 {
			time.Sleep(20 * time.Millisecond)
			all.Go(func() {
				called := time.Now()
				if got := s.Do(t.Context(), compute); got.Before(called) {
					t.Errorf("a call at %v got the result of %v", called, got)
				}
			})
		}
		all.Wait()
		if runs != 4 {
			t.Errorf("got %d computations, want 4", runs)
		}
	})
}
