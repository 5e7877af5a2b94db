package wait

// Bounded concurrency.

import (
	"context"
	"sync"
)

// AtOnce is how many proposals one caller may have in flight, well below a Raft group's queue.
const AtOnce = 32

// Each calls do for all items, up to most at a time, so that their proposals and syncs are shared.
func Each[T any](items []T, most int, do func(T)) {
	var all sync.WaitGroup
	running := make(chan struct{}, most)
	for _, item := range items {
		running <- struct{}{}
		all.Go(func() { defer func() { <-running }(); do(item) })
	}
	all.Wait()
}

// Semaphores is a semaphore for each key. One exists only while it is held or awaited. The zero
// value is ready for use.
type Semaphores struct {
	mu    sync.Mutex
	byKey map[string]*semaphore
}

type semaphore struct {
	held  chan struct{} // one element for each holder
	users int           // holders and waiters; guarded by Semaphores.mu
}

// Acquire waits until a key has fewer than most holders. It returns nil if ctx is done first. All
// callers must pass the same most for a key.
func (s *Semaphores) Acquire(ctx context.Context, key string, most int) (release func()) {
	one := s.use(key, most, 1)
	select {
	case one.held <- struct{}{}:
		return func() { <-one.held; s.use(key, most, -1) }
	case <-ctx.Done():
		s.use(key, most, -1)
		return nil
	}
}

// use changes the number of a key's users.
func (s *Semaphores) use(key string, most, users int) *semaphore {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byKey == nil {
		s.byKey = map[string]*semaphore{}
	}
	if s.byKey[key] == nil {
		s.byKey[key] = &semaphore{held: make(chan struct{}, most)}
	}
	one := s.byKey[key]
	one.users += users
	if one.users == 0 {
		delete(s.byKey, key)
	}
	return one
}
