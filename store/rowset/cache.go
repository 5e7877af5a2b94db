package rowset

// The cache of decoded pages and dictionaries.

import (
	"container/list"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"unsafe"

	"nyala/store/batch"
)

// ErrNotCached is returned by TryNext if the next rows must be read from the file.
var ErrNotCached = errors.New("rowset: the rows are not in the cache")

// Cache keeps decoded pages and dictionaries of many RowSets, for scans that set
// ScanOptions.Cached. Entries are immutable, and scans copy their rows out of them, so an eviction
// affects no reader. A hit takes no lock. Eviction follows the CLOCK algorithm. The zero Cache has
// no capacity until SetLimit.
type Cache struct {
	limit, bytes atomic.Int64 // bytes is written under mu
	hits, misses atomic.Int64
	mu           struct {
		sync.Mutex
		clock list.List // of *cacheEntry; the front is examined next
	}
}

// admitEvery is the number of misses per admitted page once the cache is full. Keeping a page costs
// a copy and an eviction, which are wasted if reads are spread over far more pages than fit. A page
// that is read often is still admitted soon. It is prime, so that no column is always left out.
const admitEvery = 17

// entryShare limits an entry to a part of the cache, so that one large value does not empty it.
const entryShare = 8

// cacheEntry is a page, or a dictionary in page.col.
type cacheEntry struct {
	page
	bytes   int64
	used    atomic.Bool // it had a hit since the clock last passed it
	slot    *atomic.Pointer[cacheEntry]
	element *list.Element
}

// cachedPages are the entries of one file.
type cachedPages struct {
	*Cache
	slots  []atomic.Pointer[cacheEntry] // indexed like parquetFile.sums; written under Cache.mu
	closed bool                         // guarded by Cache.mu
}

// CacheStats describes a Cache. Hits and Misses count pages and dictionaries.
type CacheStats struct{ Hits, Misses, Bytes int64 }

// Stats returns the current counts.
func (c *Cache) Stats() CacheStats { return CacheStats{c.hits.Load(), c.misses.Load(), c.bytes.Load()} }

// SetLimit sets the capacity in bytes, and evicts what exceeds it.
func (c *Cache) SetLimit(limit int64) {
	c.limit.Store(max(limit, 0))
	if c.bytes.Load() > max(limit, 0) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.evictLocked()
	}
}

func (c *Cache) evictLocked() {
	for spared := c.mu.clock.Len(); c.bytes.Load() > c.limit.Load(); spared-- {
		if e := c.mu.clock.Front().Value.(*cacheEntry); e.used.Swap(false) && spared > 0 {
			c.mu.clock.MoveToBack(e.element)
		} else {
			c.removeLocked(e)
		}
	}
}

func (c *Cache) removeLocked(e *cacheEntry) {
	e.slot.Store(nil)
	c.mu.clock.Remove(e.element)
	c.bytes.Add(-e.bytes)
}

// UseCache makes r keep pages in c until it is closed. Call it before the first scan.
func (r *RowSet) UseCache(c *Cache) {
	r.parquet.cache = &cachedPages{Cache: c, slots: make([]atomic.Pointer[cacheEntry], len(r.parquet.sums))}
}

// get returns the page in slot i, or nil. f may be nil.
func (f *cachedPages) get(i int) *page {
	if f == nil {
		return nil
	}
	e := f.slots[i].Load()
	if e == nil {
		return nil
	}
	f.hits.Add(1)
	e.used.Store(true)
	return &e.page
}

// offer counts a miss, and may keep a copy of p in slot i. f may be nil.
func (f *cachedPages) offer(i int, p *page) {
	if f == nil {
		return
	}
	c := &p.col
	size := len(c.Values) + len(c.Valid) + 4*len(c.Offsets) + 4*len(p.ids) + len(p.rep) + len(p.def)
	misses, limit := f.misses.Add(1), f.limit.Load()
	if int64(size) > limit/entryShare || f.bytes.Load()+int64(size) > limit && misses%admitEvery != 0 {
		return
	}
	e := &cacheEntry{page: *p, slot: &f.slots[i], bytes: int64(unsafe.Sizeof(cacheEntry{}) + unsafe.Sizeof(list.Element{}))}
	c = &e.col
	c.Values, c.Valid, c.Offsets = own(e, c.Values), own(e, c.Valid), own(e, c.Offsets)
	e.ids, e.rep, e.def = own(e, e.ids), own(e, e.rep), own(e, e.def)
	f.mu.Lock()
	defer f.mu.Unlock()
	if !f.closed && e.slot.Load() == nil {
		e.element = f.mu.clock.PushBack(e)
		e.slot.Store(e)
		f.bytes.Add(e.bytes)
		f.evictLocked()
	}
}

// own returns a copy of s, and charges it to e.
func own[T byte | int32](e *cacheEntry, s []T) []T {
	s = slices.Clone(s)
	e.bytes += int64(len(batch.BytesOf(s[:cap(s)])))
	return s
}

// drop removes the file's entries, so that no value outlives its file. f may be nil.
func (f *cachedPages) drop(closed bool) {
	if f == nil {
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.closed = f.closed || closed
	for i := range f.slots {
		if e := f.slots[i].Load(); e != nil {
			f.removeLocked(e)
		}
	}
}
