package live

// A size-bounded cache that computes each value once, even for concurrent requests.

import (
	"container/list"
	"context"
	"sync"

	"nyala/store"
)

// cache is an LRU cache. The newest value is kept even if it exceeds the limit, because it would
// otherwise be regenerated for each piece that is read.
type cache struct {
	limit  int64
	budget *store.Budget
	mu     struct {
		sync.Mutex
		bytes  int64
		byKey  map[any]*list.Element
		byUse  list.List             // of *cached, most recently used first
		making map[any]chan struct{} // closed when the call that creates the value returns
	}
}

type cached struct {
	key, value any
	bytes      int64
}

// cachedOverhead is the approximate size of a key and its bookkeeping.
const cachedOverhead = 320

func newCache(limit int64, budget *store.Budget) *cache {
	c := &cache{limit: limit, budget: budget}
	c.mu.byKey, c.mu.making = map[any]*list.Element{}, map[any]chan struct{}{}
	return c
}

// get returns the value of a key, or nil.
func (c *cache) get(key any) any {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.getLocked(key)
}

func (c *cache) getLocked(key any) any {
	e := c.mu.byKey[key]
	if e == nil {
		return nil
	}
	c.mu.byUse.MoveToFront(e)
	return e.Value.(*cached).value
}

// put adds a value, unless the key already has one.
func (c *cache) put(key, value any, bytes int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.getLocked(key) != nil {
		return
	}
	before, fresh := c.mu.bytes, &cached{key, value, int64(bytes) + cachedOverhead}
	c.mu.byKey[key] = c.mu.byUse.PushFront(fresh)
	for c.mu.bytes += fresh.bytes; c.mu.bytes > c.limit && c.mu.byUse.Len() > 1; {
		old := c.mu.byUse.Remove(c.mu.byUse.Back()).(*cached)
		delete(c.mu.byKey, old.key)
		c.mu.bytes -= old.bytes
	}
	c.budget.Lend(c.mu.bytes - before)
}

func (c *cache) clear() {
	c.mu.Lock()
	defer c.mu.Unlock()
	clear(c.mu.byKey)
	c.mu.byUse.Init()
	c.budget.Lend(-c.mu.bytes)
	c.mu.bytes = 0
}

// Forget empties the caches, whose files and manifests may have purged rows.
func (s *Server) Forget() {
	s.forgotten.Add(1)
	s.clearCaches()
}

func (s *Server) clearCaches() {
	s.files.clear()
	s.metadata.clear()
	s.facts.clear()
}

// filling begins work that fills the caches. If Forget was called before done, the work may have put
// back what it had read earlier, so done clears them again.
func (s *Server) filling() (done func()) {
	before := s.forgotten.Load()
	return func() {
		if s.forgotten.Load() != before {
			s.clearCaches()
		}
	}
}

// obtain returns the value of a key, and creates it if it is missing. Concurrent callers wait. If
// creation fails, the next caller tries, because the first caller's client may simply have
// disconnected.
func obtain[V any](ctx context.Context, c *cache, key any, create func() (value V, bytes int, err error)) (value V, err error) {
	for {
		c.mu.Lock()
		known, done := c.getLocked(key), c.mu.making[key]
		if known == nil && done == nil {
			c.mu.making[key] = make(chan struct{})
		}
		c.mu.Unlock()
		if known != nil {
			return known.(V), nil
		}
		if done == nil {
			break
		}
		select {
		case <-done:
		case <-ctx.Done():
			return value, context.Cause(ctx)
		}
	}
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		close(c.mu.making[key])
		delete(c.mu.making, key)
	}()
	value, bytes, err := create()
	if err == nil {
		c.put(key, value, bytes)
	}
	return value, err
}
