package wait

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestSemaphoresBoundEachKeyAndForgetIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var s Semaphores
		began := time.Now()
		Each([]string{"a", "a", "a", "b", "b"}, 5, func(key string) {
			defer s.Acquire(t.Context(), key, 2)()
			time.Sleep(time.Second)
		})
		if took := time.Since(began); took != 2*time.Second {
			t.Errorf("took %v, want two turns of a second", took)
		}
		release := s.Acquire(t.Context(), "a", 1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if s.Acquire(ctx, "a", 1) != nil {
			t.Error("a second holder was admitted")
		}
		release()
		if len(s.byKey) > 0 {
			t.Errorf("unused keys remain: %v", s.byKey)
		}
	})
}
