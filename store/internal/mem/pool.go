package mem

// Recycles the memory of flushed MemRowSets.

import (
	"math/bits"
	"sync"
	"unsafe"

	"nyala/offsets/assert"
)

// Pool recycles the key indexes and encoded keys of flushed MemRowSets, in pieces of 2^n
// words. Recycled memory costs a tenth as much as new memory, whose pages the kernel must fault in,
// and it does not trigger garbage collection.
//
// Only its owner may return a piece, and only when it is no longer in use. Only Apply and the flush
// use a MemRowSet's keys and index; scans read its batches and deletions. Under the invariants
// build tag, returned pieces are overwritten to expose any use after free.
//
// The Budget does not count this memory, but the pool's limit is a small fraction of it. The pool
// is kept under memory pressure, when it is needed most. A sync.Pool would drop the pieces after
// two collections, long before the next MemRowSet needs them.
type Pool struct {
	limit int64 // bytes
	mu    struct {
		sync.Mutex
		free  [64][][]uint64 // indexed by log2 of the size in words
		bytes int64
	}
}

const (
	// The pool keeps at most budget/poolShare, which suffices because flushes are staggered.
	poolShare = 8
	// Smaller pieces are not worth the lock, and are not pooled.
	poolWordsMin = 1 << 10
)

// NewPool returns an empty pool for a node whose Budget has this limit.
func NewPool(budgetBytes int64) *Pool { return &Pool{limit: budgetBytes / poolShare} }

// Bytes returns the size of the pieces in the pool.
func (p *Pool) Bytes() int64 {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.bytes
}

// take returns a piece of 2^n words that has at least the requested size. It is zeroed only if
// fresh is true. A nil pool always allocates.
func (p *Pool) take(words int) (piece []uint64, fresh bool) {
	n := bits.Len(uint(words - 1))
	if p == nil {
		return make([]uint64, 1<<n), true
	}
	p.mu.Lock()
	if free := p.mu.free[n]; len(free) > 0 {
		piece = free[len(free)-1]
		free[len(free)-1] = nil
		p.mu.free[n] = free[:len(free)-1]
		p.mu.bytes -= 8 << n
	}
	p.mu.Unlock()
	if piece != nil {
		return piece, false
	}
	return make([]uint64, 1<<n), true
}

// put returns a piece from take to the pool, unless the pool is full.
func (p *Pool) put(piece []uint64) {
	if p == nil || len(piece) < poolWordsMin {
		return
	}
	if assert.Invariants {
		for i := range piece {
			piece[i] = 0xdeadbeefdeadbeef
		}
	}
	n := bits.Len(uint(len(piece) - 1))
	assert.That(len(piece) == 1<<n, "store: memory pool: got a piece of %d words, want a power of two", len(piece))
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.bytes+8<<n <= p.limit {
		p.mu.free[n] = append(p.mu.free[n], piece)
		p.mu.bytes += 8 << n
	}
}

// writePages prefaults new memory that will be accessed randomly. A page that is read first is
// mapped to the zero page and copied on its first write, which interrupts every CPU that runs the
// process. That costs twice as much as writing to it first.
func writePages[word uint16 | uint64](fresh []word) {
	const pageBytes = 4096 // if pages are larger, some of the writes are redundant
	for i := 0; i < len(fresh); i += pageBytes / int(unsafe.Sizeof(fresh[0])) {
		fresh[i] = 0
	}
}
