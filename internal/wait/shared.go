package wait

// A computation that concurrent callers share.

import (
	"context"
	"sync"
	"sync/atomic"
)

// Shared runs one computation at a time. A caller only gets a result whose computation began after
// its call, which singleflight does not guarantee. The zero value is ready for use.
type Shared[T any] struct {
	once  sync.Once
	turn  chan struct{} // capacity 1: guards the fields below begun
	begun atomic.Uint64 // number of computations

	number uint64 // of the computation that returned value
	value  T
}

// Do returns a result of compute, which callers must not modify. A result is not shared if ctx is
// done, because it may be incomplete.
func (s *Shared[T]) Do(ctx context.Context, compute func(context.Context) T) T {
	s.once.Do(func() { s.turn = make(chan struct{}, 1) })
	before := s.begun.Load()
	select {
	case s.turn <- struct{}{}:
		defer func() { <-s.turn }()
	case <-ctx.Done():
		return compute(ctx)
	}
	if s.number > before {
		return s.value
	}
	number := s.begun.Add(1)
	value := compute(ctx)
	if ctx.Err() == nil {
		s.number, s.value = number, value
	}
	return value
}
