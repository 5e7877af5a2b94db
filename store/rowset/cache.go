package rowset

// The cache, and the decoded pages and dictionaries in it.

import (
	"encoding/binary"
	"errors"
	"slices"
	"sync/atomic"
	"unsafe"

	"nyala/store/batch"
	"nyala/store/internal/cache"
)

// ErrNotCached is returned by TryNext and TryLocate if they would have to wait for the disk.
var ErrNotCached = errors.New("rowset: the rows are not in the cache")

// Cache keeps the footers, indexes, filters, key blocks and insert times of many Handles, and the
// decoded pages of scans that set ScanOptions.Cached. An eviction affects no reader, and a hit takes
// no lock. The zero Cache has no capacity until SetLimit.
type Cache struct {
	shared       cache.Cache
	hits, misses atomic.Int64
	probes       atomic.Int64 // keys looked up, summed over all files
}

// CacheStats describes a Cache. Hits and Misses count pages and dictionaries. Bytes covers all
// entries, and PageBytes those that short scans have added.
type CacheStats struct{ Hits, Misses, Bytes, PageBytes int64 }

// Stats returns the current counts.
func (c *Cache) Stats() CacheStats {
	return CacheStats{c.hits.Load(), c.misses.Load(), c.shared.Bytes(), c.shared.PageBytes()}
}

// SetLimit sets the capacity in bytes, and evicts what exceeds it.
func (c *Cache) SetLimit(limit int64) { c.shared.SetLimit(limit) }

// Shared returns the underlying cache, for the store's own entries. It returns nil if c is nil.
func (c *Cache) Shared() *cache.Cache {
	if c == nil {
		return nil
	}
	return &c.shared
}

// slotBytes is the size of a cache.Slot.
const slotBytes = 8

// keep caches v, a footer or an index of f, and returns it. If a concurrent reader was faster, it
// returns that one's value, which may already have entries under it.
func keep[T any](c *Cache, f *sharedFile, slot *cache.Slot[T], v *T, bytes int64) *T {
	if first := slot.Get(); first != nil {
		return first
	}
	slot.Put(c.Shared(), v, bytes, cache.Index)
	if f.closed.Load() { // Close may have missed it
		slot.Drop()
	}
	return v
}

// bytesSlot caches bytes, preceded by their length. A slice header would cost each hit another miss of
// the CPU cache.
type bytesSlot struct{ cache.Slot[uint32] }

// get returns the bytes that were offered, with packedSlack spare capacity, or nil.
func (s *bytesSlot) get() []byte {
	if n := s.Get(); n != nil {
		return unsafe.Slice((*byte)(unsafe.Add(unsafe.Pointer(n), 4)), *n+packedSlack)[:*n]
	}
	return nil
}

// offer may keep a copy of b.
func (s *bytesSlot) offer(p cache.Parent, b []byte, class cache.Class) {
	if n := 4 + len(b) + packedSlack; p.Admits(int64(n+n/4), class) { // the allocator rounds up
		b = append(binary.NativeEndian.AppendUint32(slices.Grow([]byte(nil), n), uint32(len(b))), b...)
		s.PutUnder(p, (*uint32)(unsafe.Pointer(unsafe.SliceData(b))), int64(cap(b)), class)
	}
}

// access defines how a reader uses the cache.
type access uint8

const (
	forWrite   access = iota // it caches what it reads as cache.Block
	forRead                  // as cache.Page
	streaming                // it caches no data, and reads ahead
	cachedOnly               // like forRead, but it fails with ErrNotCached instead of waiting for the disk
)

func (a access) class() cache.Class {
	if a == forWrite {
		return cache.Block
	}
	return cache.Page
}

// cachedPages are the pages of one file. A dictionary is in page.col.
type cachedPages struct {
	*Cache
	slots cache.Slot[[]cache.Slot[page]] // indexed like parquetFile.sums
}

// get returns the page in slot i, or nil. f may be nil.
func (f *cachedPages) get(i int) *page {
	p := f.peek(i)
	if p != nil {
		f.hits.Add(1)
	}
	return p
}

// peek is get, but counts no hit.
func (f *cachedPages) peek(i int) *page {
	if f == nil {
		return nil
	}
	if slots := f.slots.Get(); slots != nil {
		return (*slots)[i].Get()
	}
	return nil
}

// offer counts a miss, and may keep a copy of p in slot i. A dictionary serves many pages, so it
// displaces others at once. f may be nil.
func (f *cachedPages) offer(file *parquetFile, i int, p *page) {
	if f == nil || f.Cache == nil {
		return
	}
	f.misses.Add(1)
	c := &p.col
	size := int64(unsafe.Sizeof(*p))
	values := len(c.Values) + len(c.Valid) + 4*len(c.Offsets) + 4*len(p.ids) + len(p.rep) + len(p.def) + len(p.present)
	if isDictionary := p.rows == 0; !isDictionary && !f.shared.Admits(size+int64(values), cache.Page) {
		return
	}
	slots := f.slots.Get()
	if slots == nil {
		n := len(file.sums)
		slots = keep(f.Cache, file.sharedFile, &f.slots, new(make([]cache.Slot[page], n)), int64(n)*slotBytes)
	}
	p = new(*p)
	c = &p.col
	c.Values = own(&size, c.Values)
	c.Valid = own(&size, c.Valid)
	c.Offsets = own(&size, c.Offsets)
	p.ids = own(&size, p.ids)
	p.rep = own(&size, p.rep)
	p.def = own(&size, p.def)
	p.present = own(&size, p.present)
	(*slots)[i].PutUnder(f.slots.Parent(slots), p, size, cache.Page)
}

// own returns a copy of s, and adds its memory to size.
func own[T byte | int32](size *int64, s []T) []T {
	s = slices.Clone(s)
	*size += int64(len(batch.BytesOf(s[:cap(s)])))
	return s
}
