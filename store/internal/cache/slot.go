package cache

// Slots, and the entries that they point to.

import (
	"sync/atomic"
	"unsafe"

	"nyala/offsets/assert"
)

// Slot holds at most one cached value. The zero Slot is empty. It is safe for concurrent use with
// one Cache, and must not be copied.
type Slot[T any] struct{ entry atomic.Pointer[entry] }

// Get returns the value, or nil.
func (s *Slot[T]) Get() *T {
	e := s.entry.Load()
	if e == nil {
		return nil
	}
	if e.used.Load() != usedRecently {
		e.used.Store(usedRecently)
	}
	return (*T)(e.value)
}

// Put replaces the value with v, which holds this many bytes. If c is nil or declines v, the Slot
// becomes empty.
func (s *Slot[T]) Put(c *Cache, v *T, bytes int64, class Class) { s.put(c, nil, v, bytes, class) }

// PutUnder is Put for a Slot that is part of another cached value, whose class must be higher. v is
// removed together with that value, because nothing could find or drop it afterwards.
func (s *Slot[T]) PutUnder(p Parent, v *T, bytes int64, class Class) {
	if p.entry != nil {
		assert.That(class < p.entry.class, "cache: class %d under class %d", class, p.entry.class)
		s.put(p.entry.cache, p.entry, v, bytes, class)
	}
}

func (s *Slot[T]) put(c *Cache, parent *entry, v *T, bytes int64, class Class) {
	bytes += entryBytes
	if !c.canHold(bytes, class) {
		s.Drop()
		return
	}
	c.add(&entry{value: unsafe.Pointer(v), class: class, bytes: bytes, cache: c, slot: &s.entry, parent: parent})
}

// Drop empties the Slot.
func (s *Slot[T]) Drop() {
	e := s.entry.Load()
	if e == nil {
		return
	}
	e.cache.mu.Lock()
	defer e.cache.mu.Unlock()
	if current := s.entry.Load(); current != nil {
		e.cache.removeLocked(current)
	}
}

// Class returns the class of the value, and whether there is one. It does not count as a hit.
func (s *Slot[T]) Class() (Class, bool) {
	if e := s.entry.Load(); e != nil {
		return e.class, true
	}
	return 0, false
}

// Parent is a cached value that contains Slots. The zero Parent declines everything.
type Parent struct{ entry *entry }

// Parent returns v as a Parent, or the zero Parent if the Slot does not hold v.
func (s *Slot[T]) Parent(v *T) Parent {
	if e := s.entry.Load(); e != nil && e.value == unsafe.Pointer(v) {
		return Parent{e}
	}
	return Parent{}
}

// Admits is Cache.Admits for PutUnder.
func (p Parent) Admits(bytes int64, class Class) bool {
	return p.entry != nil && p.entry.cache.Admits(bytes, class)
}

// entry is a cached value. Cache.mu guards children and links.
type entry struct {
	value    unsafe.Pointer
	used     atomic.Uint32
	class    Class
	bytes    int64 // including the entry
	cache    *Cache
	slot     *atomic.Pointer[entry]
	parent   *entry
	children ring
	links    [2]struct{ previous, next *entry }
}

const entryBytes = int64(unsafe.Sizeof(entry{}))

// The bits of entry.used. A hit sets both.
const (
	usedSinceClock uint32 = 1
	usedSinceSweep uint32 = 2
	usedRecently          = usedSinceClock | usedSinceSweep
)

// The indexes of entry.links.
const (
	inClock = iota
	inParent
)

// ring is a circular list of entries. container/list would double their memory.
type ring struct {
	first *entry
	count int
}

// push adds e at the end.
func (r *ring) push(e *entry, in int) {
	if r.count == 0 {
		r.first, e.links[in].previous = e, e
	}
	last := r.first.links[in].previous
	e.links[in].previous, e.links[in].next = last, r.first
	last.links[in].next, r.first.links[in].previous = e, e
	r.count++
}

func (r *ring) remove(e *entry, in int) {
	l := e.links[in]
	l.previous.links[in].next, l.next.links[in].previous = l.next, l.previous
	e.links[in].previous, e.links[in].next = nil, nil
	r.count--
	if r.count == 0 {
		r.first = nil
	} else if r.first == e {
		r.first = l.next
	}
}
