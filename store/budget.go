package store

// The operations of the memory budget that the store offers to its callers.

import (
	"context"

	"nyala/store/internal/budget"
	"nyala/store/rowset"
)

// Budget accounts for the memory that a node uses for rows: MemRowSets and unflushed deletions, the
// cache, compactions, and rows in flight in package ingest. Acquire blocks when the budget is
// exhausted, which provides the node's backpressure. Package internal/budget has the rules.
//
// It is not an alias, because that would also promise the operations that only the engine may call.
type Budget budget.Budget

func (b *Budget) inner() *budget.Budget { return (*budget.Budget)(b) }

// Usage breaks down the bytes in use.
type Usage struct {
	Rows     int64 // in MemRowSets
	Resident int64 // open DiskRowSets; past positions of sources
	Acquired int64 // rows in flight
	Lent     int64 // held by reads
	Waiting  int   // number of blocked requests
	Crowded  bool  // DiskRowSets leave less than a quarter of the limit

	Compacting int64 // used by compactions
}

// Acquire blocks until n bytes are available, and serves requests in FIFO order. A request that does
// not fit is granted on its own, once nothing else is acquired and most rows are flushed. So a caller
// must not wait for more while it holds some.
func (b *Budget) Acquire(ctx context.Context, n int64) error { return b.inner().Acquire(ctx, n) }

// Release returns bytes that Acquire granted.
func (b *Budget) Release(n int64) { b.inner().Release(n) }

// Await blocks until usage is within the limit or ctx is done.
func (b *Budget) Await(ctx context.Context) error { return b.inner().Await(ctx) }

// Lend accounts for n bytes that a read now holds, or releases them if n is negative. It never blocks.
func (b *Budget) Lend(n int64) { b.inner().Lend(n) }

// AddResident accounts for n bytes that the caller keeps for open tablets, or releases them if n is negative.
func (b *Budget) AddResident(n int64) { b.inner().AddResident(n) }

// OfferSpare lets one cache use the memory that nothing else does, up to a quarter of the limit. setLimit is
// called with its capacity after each change of the usage. It must evict at once, and must not use the Budget.
func (b *Budget) OfferSpare(setLimit func(bytes int64)) { b.inner().OfferSpare(setLimit) }

// Limit returns the maximum number of bytes that Acquire grants.
func (b *Budget) Limit() int64 { return b.inner().Limit() }

// Used returns the number of bytes in use, which may exceed the limit.
func (b *Budget) Used() int64 { return b.inner().Used() }

// Usage returns the current memory usage.
func (b *Budget) Usage() Usage { return Usage(b.inner().Usage()) }

// Cache returns the statistics of the cache.
func (b *Budget) Cache() rowset.CacheStats { return b.inner().Cache() }
