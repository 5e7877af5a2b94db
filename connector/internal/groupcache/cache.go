package groupcache

// The cache, its entries, and one read's access to it.

import (
	"container/list"
	"sync"
	"sync/atomic"

	"nyala/store"
	"nyala/store/batch"
)

// Digest stands for a text that may be long, and may have users' values.
type Digest [16]byte

// Key names the place of an entry: which groups are computed, and where their rows start.
type Key struct {
	Question Digest
	Tablet   uint64
	Source   store.PieceSource // zero for all rows of a sleeping tablet, and for a merge
	First    int               // the first row in Source
	Cuts     Digest            // the bounds that cut the rows, without the values of those that may slide; zero if none does
	Tablets  int               // for a merge of other entries: the number of tablets that its read had, from Tablet on
}

// Version completes a Key to identify the rows. A Key has one Version at a time, so rows that keep
// changing do not fill the cache.
type Version struct {
	Next, Dead int    // of consecutive pieces
	Closed     uint64 // of a sleeping tablet, as are Wakes and Last
	Wakes      uint32
	Last       int64
	Bounds     Digest // those of Key.Cuts, with all values
}

// Entry is immutable once it is in the cache.
type Entry struct {
	Version Version
	// IsChanging means that it has no groups, because its rows differed between the last two reads.
	IsChanging bool
	Batches    []*batch.Batch // for aggregate.Groups.Merge
	Groups     int
	Members    []uint64 // for a merge: the ascending Serials of the entries that it replaces
	Serial     uint64   // unique; set by Put
}

// entryBytes is the memory of an entry with its key, without its batches and members.
const entryBytes = 512

func (e *Entry) bytes() int64 {
	n := int64(entryBytes + 8*len(e.Members))
	for _, b := range e.Batches {
		n += b.MemoryBytes()
	}
	return n
}

// Cache evicts the least recently used entries. The zero Cache has no capacity until SetLimit. It is
// safe for concurrent use.
type Cache struct {
	limit, bytes atomic.Int64 // bytes is written under mu
	serials      atomic.Uint64
	hits, misses atomic.Int64
	mu           struct {
		sync.Mutex
		clears int // calls of Clear
		byKey  map[Key]*list.Element
		byUse  list.List // of *item, the most recent first
	}
}

type item struct {
	key   Key
	entry *Entry
	bytes int64
}

// Stats describes a Cache. Hits and Misses count pieces and sleeping tablets.
type Stats struct{ Hits, Misses, Bytes int64 }

// Stats returns the current counts.
func (c *Cache) Stats() Stats {
	return Stats{Hits: c.hits.Load(), Misses: c.misses.Load(), Bytes: c.bytes.Load()}
}

// SetLimit sets the capacity in bytes, and evicts what exceeds it.
func (c *Cache) SetLimit(limit int64) {
	c.limit.Store(limit)
	if c.bytes.Load() > limit {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.evictLocked()
	}
}

// Clear removes all entries. The reads that have begun can no longer add any.
func (c *Cache) Clear() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.clears++
	c.mu.byKey = nil
	c.mu.byUse.Init()
	c.bytes.Store(0)
	return nil
}

func (c *Cache) evictLocked() {
	for c.bytes.Load() > c.limit.Load() && c.mu.byUse.Len() > 0 {
		c.removeLocked(c.mu.byUse.Back())
	}
}

func (c *Cache) removeLocked(e *list.Element) {
	removed := c.mu.byUse.Remove(e).(*item)
	delete(c.mu.byKey, removed.key)
	c.bytes.Add(-removed.bytes)
}

// Access is one read's use of a Cache. It is safe for concurrent use.
type Access struct {
	cache  *Cache
	clears int          // of the cache, when the read began
	bytes  atomic.Int64 // of the entries that the read has found or offered
}

// Begin must be called before a read opens any tablet.
func (c *Cache) Begin() *Access {
	c.mu.Lock()
	defer c.mu.Unlock()
	return &Access{cache: c, clears: c.mu.clears}
}

// Get returns the entry of a key, or nil.
func (a *Access) Get(key Key) *Entry {
	c := a.cache
	c.mu.Lock()
	defer c.mu.Unlock()
	e := c.mu.byKey[key]
	if e == nil {
		return nil
	}
	c.mu.byUse.MoveToFront(e)
	found := e.Value.(*item)
	a.bytes.Add(found.bytes)
	return found.entry
}

// HasSpace reports whether the read uses less than half of the cache. One that needs more keeps its
// first entries. Otherwise it would evict each before its next run, and those of all other reads too.
func (a *Access) HasSpace() bool { return a.bytes.Load() < a.cache.limit.Load()/2 }

// Put replaces the entry of a key, unless the new one is too large, or the cache was cleared since Begin.
func (a *Access) Put(key Key, entry *Entry) {
	c := a.cache
	entry.Serial = c.serials.Add(1)
	added := &item{key: key, entry: entry, bytes: entry.bytes()}
	a.bytes.Add(added.bytes)

	c.mu.Lock()
	defer c.mu.Unlock()
	if a.clears != c.mu.clears || added.bytes > c.limit.Load()/2 {
		return
	}
	if old := c.mu.byKey[key]; old != nil {
		c.removeLocked(old)
	}
	if c.mu.byKey == nil {
		c.mu.byKey = map[Key]*list.Element{}
	}
	c.mu.byKey[key] = c.mu.byUse.PushFront(added)
	c.bytes.Add(added.bytes)
	c.evictLocked()
}

// Count adds to the statistics.
func (a *Access) Count(hits, misses int) {
	a.cache.hits.Add(int64(hits))
	a.cache.misses.Add(int64(misses))
}
