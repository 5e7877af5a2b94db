package budget

// The memory budget that stored rows and ingestion share.

import (
	"context"
	"slices"
	"sync"

	"nyala/internal/wait"
	"nyala/offsets/assert"
	"nyala/store/rowset"
)

// Budget accounts for the memory that a node uses for rows: MemRowSets and unflushed deletions, the
// cache, compactions, and rows in flight in package ingest. Acquire blocks when the budget is
// exhausted, which provides the node's backpressure.
//
// The engine never blocks on the budget, or nothing could be flushed. It adds what Apply retains,
// and subtracts what a flush frees. No holder therefore waits for another: acquired memory turns
// into rows and is released, rows turn into files, and writing files needs no budget.
//
// Ordered reads hold memory for as long as their clients take (Lend). The caller bounds that
// memory. It is counted here, and stays out of the quarter that is reserved for work.
//
// Two shares are set aside: one for compactions, so that they never wait for memory, and one for the
// cache, as far as it is filled. The cache also borrows what nothing else uses, and returns that as
// soon as other use grows. Used excludes it. What is left after that holds the groups of aggregations
// (OfferSpare), which are the first to give way.
//
// An open DiskRowSet takes about a kilobyte that nothing can free, and before data format 8 also its
// deletions. If that exceeds three quarters of the limit, the reserved quarter stays available and
// the limit is exceeded, which is better than stalling the node. Usage.Crowded reports this.
type Budget struct {
	limit              int64
	cache              rowset.Cache
	cacheMin, cacheMax int64
	compactionMin      int64
	pressure           chan struct{} // signalled when rows should be flushed
	mu                 struct {
		sync.Mutex
		rows       int64     // MemRowSets, including frozen ones
		resident   int64     // held by DiskRowSets, and the tablets' past positions
		acquired   int64     // granted by Acquire
		lent       int64     // lent to reads
		compacting int64     // used by compactions
		waiters    []*waiter // in order of arrival

		limitSpare func(bytes int64) // from OfferSpare, or nil
	}
	released struct { // wakes the callers of Await
		sync.Mutex
		changed chan struct{} // closed and replaced when memory is released
	}
}

type waiter struct {
	n     int64
	ready chan struct{} // closed when granted
}

const (
	// The largest MemRowSets are flushed when rows exceed this share of the non-resident memory,
	// before any caller has to wait. Three quarters produced larger files, but was no faster.
	pressureShare = 0.6
	// Waiting requests do not trigger a flush while rows use less than limit/idleShare, because the
	// files would be tiny.
	idleShare = 8
	// limit/workShare is reserved for work, regardless of how much DiskRowSets use.
	workShare = 4
	// OfferSpare offers at most limit/spareShare.
	spareShare = 4
)

// New returns a Budget of limit bytes, of which nothing is set aside.
func New(limit int64) *Budget {
	b := &Budget{limit: limit, pressure: make(chan struct{}, 1)}
	b.released.changed = make(chan struct{})
	return b
}

// Cache returns the statistics of the cache.
func (b *Budget) Cache() rowset.CacheStats { return b.cache.Stats() }

// Limit returns the maximum number of bytes that Acquire grants.
func (b *Budget) Limit() int64 { return b.limit }

// Used returns the number of bytes in use. The engine or a single large request may push it over
// the limit.
func (b *Budget) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.usedLocked()
}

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

// Usage returns the current memory usage.
func (b *Budget) Usage() Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	crowded := b.mu.resident+b.limit/workShare > b.limit
	return Usage{b.mu.rows, b.mu.resident, b.mu.acquired, b.mu.lent, len(b.mu.waiters), crowded, b.mu.compacting}
}

// Acquire blocks until n bytes are available, and serves requests in FIFO order. A request that does
// not fit is granted on its own, once nothing else is acquired and most rows are flushed. So a caller
// must not wait for more while it holds some.
func (b *Budget) Acquire(ctx context.Context, n int64) error {
	b.mu.Lock()
	if len(b.mu.waiters) == 0 && b.fitsLocked(n) {
		b.mu.acquired += n
		b.fitCacheLocked()
		b.mu.Unlock()
		return nil
	}
	w := &waiter{n, make(chan struct{})}
	b.mu.waiters = append(b.mu.waiters, w)
	b.mu.Unlock()
	b.signalPressure()
	select {
	case <-w.ready:
		return nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.Index(b.mu.waiters, w); i >= 0 {
		b.mu.waiters = slices.Delete(b.mu.waiters, i, i+1)
	} else {
		b.mu.acquired -= n // granted just as ctx ended
	}
	b.grantLocked()
	return ctx.Err()
}

// Release returns bytes that Acquire granted.
func (b *Budget) Release(n int64) {
	b.mu.Lock()
	b.mu.acquired -= n
	assert.That(b.mu.acquired >= 0, "store: budget: %d bytes acquired", b.mu.acquired)
	b.grantLocked()
	b.mu.Unlock()
	b.notifyReleased()
}

// Await blocks until usage is within the limit or ctx is done. It throttles the entries that a
// leader sends, which may be delayed but must not be rejected.
func (b *Budget) Await(ctx context.Context) error {
	for {
		b.released.Lock()
		changed := b.released.changed
		b.released.Unlock()
		b.mu.Lock()
		over := b.mu.rows+b.mu.acquired > b.workLocked()
		b.mu.Unlock()
		if !over {
			return nil
		}
		b.signalPressure()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// Lend accounts for n bytes that a read now holds, or releases them if n is negative. It never
// blocks.
func (b *Budget) Lend(n int64) { b.adjust(Share{}, n) }

// AddResident accounts for n bytes that the caller keeps for open tablets, or releases them if n is negative.
func (b *Budget) AddResident(n int64) { b.adjust(Share{Resident: n}, 0) }

// SetLimit changes the limit. Only tests call it, while nothing else uses the Budget.
func (b *Budget) SetLimit(limit int64) { b.limit = limit }

// CacheOfFiles returns the cache through which all files are read.
func (b *Budget) CacheOfFiles() *rowset.Cache { return &b.cache }

// Pressure is signalled when rows should be flushed.
func (b *Budget) Pressure() <-chan struct{} { return b.pressure }

// SetAside sets the shares of the cache and of compactions. The cache may borrow another two thirds
// of its share.
func (b *Budget) SetAside(cache, compactions int64) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cacheMin = cache
	b.cacheMax = cache + cache/3*2
	b.compactionMin = compactions
	b.fitCacheLocked()
}

// OfferSpare lets one further cache use what nothing else does. setLimit is called with its capacity
// after each change of the usage. It must evict at once, and must not use the Budget.
func (b *Budget) OfferSpare(setLimit func(bytes int64)) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.mu.limitSpare = setLimit
	b.fitCacheLocked()
}

// AddCompaction accounts for n bytes of a compaction, or releases them if n is negative.
func (b *Budget) AddCompaction(n int64) {
	b.mu.Lock()
	b.mu.compacting += n
	b.grantLocked()
	b.mu.Unlock()
	b.notifyReleased()
}

// Share is a tablet's share of the budget. Its fields are those of Usage.
type Share struct{ Rows, Resident int64 }

// Minus returns the change from o to u.
func (u Share) Minus(o Share) Share { return Share{u.Rows - o.Rows, u.Resident - o.Resident} }

// Add adjusts the usage without blocking.
func (b *Budget) Add(u Share) { b.adjust(u, 0) }

// HasRoomFor reports whether rows may grow by n bytes.
func (b *Budget) HasRoomFor(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.rows+b.mu.acquired+n <= b.workLocked()
}

// IsOverdrawn reports whether rows alone take more than is available. Only flushes are needed to end that.
func (b *Budget) IsOverdrawn() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mu.rows > b.workLocked()
}

// UnderPressure reports whether rows should be flushed now.
func (b *Budget) UnderPressure() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.underPressureLocked()
}

func (b *Budget) underPressureLocked() bool {
	if len(b.mu.waiters) > 0 && b.mu.rows > b.limit/idleShare {
		return true
	}
	return float64(b.mu.rows) > pressureShare*float64(b.workLocked())
}

func (b *Budget) adjust(u Share, lent int64) {
	b.mu.Lock()
	b.mu.lent += lent
	assert.That(b.mu.lent >= 0, "store: budget: %d bytes lent", b.mu.lent)
	b.mu.rows += u.Rows
	b.mu.resident += u.Resident
	assert.That(b.mu.rows >= 0 && b.mu.resident >= 0, "store: budget: %d bytes of rows, %d resident", b.mu.rows, b.mu.resident)
	b.grantLocked()
	underPressure := b.underPressureLocked()
	b.mu.Unlock()
	if underPressure {
		b.signalPressure()
	}
	if u.Rows+u.Resident+lent < 0 {
		b.notifyReleased()
	}
}

func (b *Budget) usedLocked() int64 {
	return b.mu.rows + b.mu.resident + b.mu.acquired + b.mu.lent + b.mu.compacting
}

// workLocked returns the memory that is available to MemRowSets and rows in flight.
func (b *Budget) workLocked() int64 {
	cached := min(b.cache.Shared().Bytes(), b.cacheShareLocked())
	fixed := b.mu.resident + b.mu.lent + max(b.mu.compacting, b.compactionMin) + cached
	return max(b.limit-fixed, b.limit/workShare)
}

func (b *Budget) fitsLocked(n int64) bool {
	if b.mu.rows+b.mu.acquired+n <= b.workLocked() {
		return true
	}
	return b.mu.acquired == 0 && b.mu.rows <= b.limit/idleShare
}

func (b *Budget) grantLocked() {
	for len(b.mu.waiters) > 0 && b.fitsLocked(b.mu.waiters[0].n) {
		w := b.mu.waiters[0]
		b.mu.waiters = b.mu.waiters[1:]
		b.mu.acquired += w.n
		close(w.ready)
	}
	b.fitCacheLocked()
}

// fitCacheLocked must follow every change of the usage.
func (b *Budget) fitCacheLocked() {
	b.cache.SetLimit(max(b.cacheShareLocked(), min(b.cacheMax, b.limit-b.usedLocked())))
	if b.mu.limitSpare != nil {
		spare := b.limit - b.usedLocked() - b.cache.Shared().Bytes()
		b.mu.limitSpare(max(0, min(spare, b.limit/spareShare)))
	}
}

// cacheShareLocked returns the memory that the cache need not return to rows.
func (b *Budget) cacheShareLocked() int64 {
	left := b.limit - b.mu.resident - b.mu.lent - b.limit/workShare
	footers := min(b.cacheMin/4, left-b.compactionMin) // without them, each get during a large compaction reads a footer
	return max(0, footers, min(b.cacheMin, left-max(b.mu.compacting, b.compactionMin)))
}

// notifyReleased wakes the callers of Await.
func (b *Budget) notifyReleased() {
	b.released.Lock()
	defer b.released.Unlock()
	close(b.released.changed)
	b.released.changed = make(chan struct{})
}

func (b *Budget) signalPressure() {
	wait.Signal(b.pressure)
}
