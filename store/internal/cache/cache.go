package cache

// Admission, eviction and aging.

import (
	"math"
	"sync"
	"sync/atomic"
)

// Class ranks entries by the work that a byte of them saves. Lower classes are evicted first.
type Class uint8

// The classes. Those of Filter lie between Block and Index.
const (
	Page  Class = 0  // what point reads use: decoded pages, and their key blocks
	Block Class = 1  // what writes use: key blocks and insert times
	Chunk Class = 39 // the metadata of a wide file's column chunks
	Index Class = 40 // footers, indexes and deletion bitmaps

	filterLowest = Block + filterMargin
)

const (
	// filterMargin is the number of classes by which a filter must exceed one that it displaces.
	// Otherwise, equal filters at the boundary between two classes would displace each other.
	filterMargin = 2
	// filterDiscount divides the size of a declined filter for aging: its user reads only pieces.
	filterDiscount = 16
	// pageShare is the part of the cache that pages may always use, and the most for one page.
	pageShare = 8
	// admitEvery is the number of misses per admitted page once the cache is full. Keeping a page
	// costs a copy and an eviction, which are wasted if reads are spread over far more pages than
	// fit. It is prime, so that no column is always left out.
	admitEvery = 17
	// sweepAfter is the demand between two sweeps, as a multiple of the limit.
	sweepAfter = 8
)

// Filter returns the class of a Bloom filter that receives this share of all probes.
func Filter(share float64, bytes int64) Class {
	return Class(min(max(int(Index)+math.Ilogb(share/float64(bytes)), int(filterLowest)), int(Index-1)))
}

// Cache limits the memory of the values in Slots. The zero Cache has no capacity until SetLimit.
//
// Random keys probe all filters evenly. If those do not fit, LRU would replace one at each miss,
// and gain no hit. A full Cache therefore keeps what it has, unless a higher class needs the space.
// Within a class, eviction follows the CLOCK algorithm. So that no class holds on to unused
// entries, a sweep removes all that had no hit since the previous one. Sweeps are paced by misses,
// which bounds the garbage that they cause.
type Cache struct {
	limit, bytes atomic.Int64            // bytes is written under mu
	classBytes   [Index + 1]atomic.Int64 // written under mu
	demand       atomic.Int64            // bytes that found no free space since the last sweep
	pageMisses   atomic.Int64            // pages that found no free space
	mu           struct {
		sync.Mutex
		clocks [Index + 1]ring
	}
}

// Bytes returns the memory of all entries.
func (c *Cache) Bytes() int64 { return c.bytes.Load() }

// PageBytes returns the memory of the entries of class Page.
func (c *Cache) PageBytes() int64 { return c.classBytes[Page].Load() }

// SetLimit sets the capacity in bytes, and evicts what exceeds it.
func (c *Cache) SetLimit(limit int64) {
	c.limit.Store(max(limit, 0))
	if c.bytes.Load() > max(limit, 0) {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.evictLocked()
	}
}

// Admits records a miss, and reports whether the value is worth a Put. Callers that can work from a
// reused buffer call it before they allocate. c may be nil.
func (c *Cache) Admits(bytes int64, class Class) bool {
	bytes += entryBytes
	if !c.canHold(bytes, class) {
		return false
	}

	limit := c.limit.Load()
	pages := c.classBytes[Page].Load()
	space := limit - c.bytes.Load()
	switch {
	case bytes <= space || class == Index:
		return true
	case class == Page:
		// Pages may always fill their share. Beyond it, only an occasional one displaces another.
		if pages+bytes <= limit/pageShare {
			return true
		}
		if misses := c.pageMisses.Add(1); misses%admitEvery == 0 {
			return true
		}
	default:
		// Any other value may displace the pages beyond their share, and the classes well below its
		// own.
		space += max(0, pages-limit/pageShare)
		for lower := Block; lower+filterMargin <= class; lower++ {
			space += c.classBytes[lower].Load()
		}
		if bytes <= space {
			return true
		}
		if class != Block && class != Chunk {
			bytes /= filterDiscount
		}
	}

	// A declined value counts as demand too. Otherwise a full cache would never sweep out its
	// unused entries.
	c.age(bytes)
	return false
}

func (c *Cache) canHold(bytes int64, class Class) bool {
	if c == nil {
		return false
	}
	limit := c.limit.Load()
	if class == Page {
		return bytes <= limit/pageShare
	}
	return bytes <= limit-min(limit/pageShare, c.classBytes[Page].Load())
}

// age adds to the demand, and sweeps if that is due.
func (c *Cache) age(bytes int64) {
	demand := c.demand.Add(bytes)
	if demand/sweepAfter < c.limit.Load() || !c.demand.CompareAndSwap(demand, 0) {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	for class := range c.mu.clocks {
		clock := &c.mu.clocks[class]
		for range clock.count { // children have lower classes, so each step removes at most one
			if e := clock.first; e.used.And(^usedSinceSweep)&usedSinceSweep != 0 {
				clock.first = e.links[inClock].next
			} else {
				c.removeLocked(e)
			}
		}
	}
}

func (c *Cache) evictLocked() {
	spared := 0
	for limit := c.limit.Load(); c.bytes.Load() > limit; {
		class := Page
		if c.classBytes[Page].Load() <= limit/pageShare {
			for class = Block; c.mu.clocks[class].count == 0; {
				class++
			}
		}
		clock := &c.mu.clocks[class]
		if e := clock.first; e.used.And(^usedSinceClock)&usedSinceClock != 0 && spared < clock.count {
			clock.first = e.links[inClock].next
			spared++
		} else {
			c.removeLocked(e)
		}
	}
}

// add inserts e, unless its parent has been removed.
func (c *Cache) add(e *entry) {
	if c.bytes.Load()+e.bytes > c.limit.Load() {
		c.age(e.bytes)
	}
	e.used.Store(usedRecently)
	c.mu.Lock()
	defer c.mu.Unlock()
	if old := e.slot.Load(); old != nil {
		c.removeLocked(old)
	}
	if p := e.parent; p != nil {
		if p.slot.Load() != p {
			return
		}
		p.children.push(e, inParent)
	}
	c.mu.clocks[e.class].push(e, inClock)
	c.classBytes[e.class].Add(e.bytes)
	c.bytes.Add(e.bytes)
	e.slot.Store(e)
	c.evictLocked()
}

func (c *Cache) removeLocked(e *entry) {
	e.slot.Store(nil)
	for e.children.count > 0 {
		c.removeLocked(e.children.first)
	}
	if e.parent != nil {
		e.parent.children.remove(e, inParent)
	}
	c.mu.clocks[e.class].remove(e, inClock)
	c.classBytes[e.class].Add(-e.bytes)
	c.bytes.Add(-e.bytes)
}
