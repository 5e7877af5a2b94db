package store

// Budget: the memory that rows and ingest share.

import (
	"context"
	"sync"

	"nyala/offsets/assert"
)

// Budget is the memory that a node holds because of rows: MemRowSets, the keys, filters and deaths
// of DiskRowSets, and what ingest takes for rows on their way. Acquire waits when it is used up;
// that is the node's back-pressure.
//
// The engine never waits, or nothing would be flushed. It adds what Apply keeps, and takes away
// what a flush frees. So no holder waits for another one: acquired memory becomes rows and is
// released, rows become files, and writing files needs no budget.
//
// Reads in key order hold memory for as long as their clients take (Lend). The lender bounds it. It
// is counted here and leaves alone the quarter that is reserved for work.
//
// A flush cannot free the memory of DiskRowSets. Above a share of the limit they give up
// their keys (evict.go), which are most of it. If the rest grows beyond three quarters of the
// limit, the reserved quarter stays and the limit is exceeded, because a node that stops would help
// nobody. Usage.Crowded says so.
type Budget struct {
	limit    int64
	pressure chan struct{} // a token when rows should be flushed
	mu       struct {
		sync.Mutex
		rows     int64     // MemRowSets, also those on their way to disk
		resident int64     // of DiskRowSets
		acquired int64     // by Acquire
		lent     int64     // to reads, by Lend
		waiters  []*waiter // in order of arrival
	}
	released struct { // wakes those who wait in Await
		sync.Mutex
		changed chan struct{} // closed and replaced when memory was given back
	}
}

type waiter struct {
	n     int64
	ready chan struct{} // closed when granted
}

const (
	// The largest MemRowSets are flushed when rows take more than this share of what is not
	// resident: before anybody has to wait. Three quarters make larger files, but were no faster.
	pressureShare = 0.6
	// A request of more than limit/largeShare is large: it may have to be granted alone.
	largeShare = 4
	// Rows of less than limit/idleShare are not flushed for those who wait: the files would be
	// tiny.
	idleShare = 8
	// limit/workShare is reserved for work, however much DiskRowSets take.
	workShare = 4
)

func newBudget(limit int64) *Budget {
	b := &Budget{limit: limit, pressure: make(chan struct{}, 1)}
	b.released.changed = make(chan struct{})
	return b
}

// Limit is the number of bytes that Acquire grants at most.
func (b *Budget) Limit() int64 { return b.limit }

// Used is the number of bytes held now. The engine's part or one large request may bring it over
// the limit.
func (b *Budget) Used() int64 {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.usedLocked()
}

// Usage is what the bytes in use are held for.
type Usage struct {
	Rows     int64 // in MemRowSets
	Resident int64 // keys, filters and deaths of DiskRowSets
	Acquired int64 // on their way to be rows
	Lent     int64 // held by reads
	Waiting  int   // requests that wait for memory
	Crowded  bool  // DiskRowSets leave less than a quarter of the limit
}

// Usage tells how the memory is used.
func (b *Budget) Usage() Usage {
	b.mu.Lock()
	defer b.mu.Unlock()
	return Usage{b.mu.rows, b.mu.resident, b.mu.acquired, b.mu.lent, len(b.mu.waiters), b.mu.resident+b.limit/workShare > b.limit}
}

func (b *Budget) usedLocked() int64 { return b.mu.rows + b.mu.resident + b.mu.acquired + b.mu.lent }

// fixedLocked is the memory that no flush can free.
func (b *Budget) fixedLocked() int64 { return b.mu.resident + b.mu.lent }

// limitLocked is the limit, or more where DiskRowSets and reads would leave too little for work.
func (b *Budget) limitLocked() int64 { return max(b.limit, b.fixedLocked()+b.limit/workShare) }

// Acquire takes n bytes as soon as they fit, in order of arrival. A large request that may never
// fit is granted alone: when nothing else is acquired and most rows are flushed.
func (b *Budget) Acquire(ctx context.Context, n int64) error {
	b.mu.Lock()
	if len(b.mu.waiters) == 0 && b.fitsLocked(n) {
		b.mu.acquired += n
		b.mu.Unlock()
		return nil
	}
	w := &waiter{n, make(chan struct{})}
	b.mu.waiters = append(b.mu.waiters, w)
	b.mu.Unlock()
	b.press()
	select {
	case <-w.ready:
		return nil
	case <-ctx.Done():
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for i, o := range b.mu.waiters {
		if o == w {
			b.mu.waiters = append(b.mu.waiters[:i:i], b.mu.waiters[i+1:]...)
			b.grantLocked()
			return ctx.Err()
		}
	}
	b.mu.acquired -= n // granted while ctx ended
	b.grantLocked()
	return ctx.Err()
}

// Release gives back what Acquire took.
func (b *Budget) Release(n int64) {
	b.mu.Lock()
	b.mu.acquired -= n
	assert.That(b.mu.acquired >= 0, "store: budget: %d bytes acquired", b.mu.acquired)
	b.grantLocked()
	b.mu.Unlock()
	b.gaveBack()
}

// Lend counts n bytes that a read holds from now on, or gives back if n is negative. It never
// waits.
func (b *Budget) Lend(n int64) {
	b.mu.Lock()
	b.mu.lent += n
	assert.That(b.mu.lent >= 0, "store: budget: %d bytes lent", b.mu.lent)
	b.grantLocked()
	pressed := b.pressedLocked()
	b.mu.Unlock()
	if pressed {
		b.press()
	}
	if n < 0 {
		b.gaveBack()
	}
}

// hasRoom tells whether n bytes more would leave alone what is reserved for work.
func (b *Budget) hasRoom(n int64) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.usedLocked()+n <= b.limit-b.limit/workShare
}

// usage is what a tablet holds of the budget.
type usage struct{ rows, resident int64 }

func (u usage) minus(o usage) usage { return usage{u.rows - o.rows, u.resident - o.resident} }

// add takes or gives bytes without waiting.
func (b *Budget) add(u usage) {
	b.mu.Lock()
	b.mu.rows += u.rows
	b.mu.resident += u.resident
	assert.That(b.mu.rows >= 0 && b.mu.resident >= 0, "store: budget: %d bytes of rows, %d resident", b.mu.rows, b.mu.resident)
	b.grantLocked()
	pressed := b.pressedLocked()
	b.mu.Unlock()
	if pressed {
		b.press()
	}
	if u.rows+u.resident < 0 {
		b.gaveBack()
	}
}

func (b *Budget) fitsLocked(n int64) bool {
	if b.usedLocked()+n <= b.limitLocked() {
		return true
	}
	return n > b.limit/largeShare && b.mu.acquired == 0 && b.mu.rows <= b.limit/idleShare
}

func (b *Budget) grantLocked() {
	for len(b.mu.waiters) > 0 && b.fitsLocked(b.mu.waiters[0].n) {
		w := b.mu.waiters[0]
		b.mu.waiters = b.mu.waiters[1:]
		b.mu.acquired += w.n
		close(w.ready)
	}
}

// Await waits until less than the limit is in use, or ctx is done. It is for entries that a leader
// sends: they can be slowed down, but must not be refused.
func (b *Budget) Await(ctx context.Context) error {
	for {
		b.released.Lock()
		changed := b.released.changed
		b.released.Unlock()
		b.mu.Lock()
		over := b.usedLocked() > b.limitLocked()
		b.mu.Unlock()
		if !over {
			return nil
		}
		b.press()
		select {
		case <-changed:
		case <-ctx.Done():
			return ctx.Err()
		}
	}
}

// gaveBack wakes those in Await.
func (b *Budget) gaveBack() {
	b.released.Lock()
	defer b.released.Unlock()
	close(b.released.changed)
	b.released.changed = make(chan struct{})
}

func (b *Budget) press() {
	select {
	case b.pressure <- struct{}{}:
	default:
	}
}

// pressed tells whether rows should be flushed now.
func (b *Budget) pressed() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.pressedLocked()
}

func (b *Budget) pressedLocked() bool {
	if len(b.mu.waiters) > 0 && b.mu.rows > b.limit/idleShare {
		return true
	}
	return float64(b.mu.rows) > pressureShare*float64(b.limitLocked()-b.fixedLocked())
}
