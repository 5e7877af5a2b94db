package ingest

// Entry rate limits, per node and per tablet, which prevent tiny entries.

import (
	"context"
	"sync"
	"time"

	"nyala/internal/wait"
)

// entryLimiter limits the entries that a Sender builds per second. An entry has a fixed cost of
// about 100 microseconds. With hundreds of tablets and no limit, entries are so small that this
// dominates the cost per row; a queue that waits for its turn builds fewer, larger entries. Turns
// are granted in FIFO order.
type entryLimiter struct {
	interval time.Duration
	mu       sync.Mutex
	next     time.Time // time of the next turn; in the past while turns accumulate
}

const (
	entriesPerProcessor = 500
	// the burst: turns that an idle Sender accumulates, so that no queue waits at a low rate
	turnsSaved = 64
)

func newEntryLimiter(rate int) entryLimiter {
	return entryLimiter{interval: time.Second / time.Duration(rate)}
}

// wait blocks until it is the caller's turn or ctx is done.
func (p *entryLimiter) wait(ctx context.Context) {
	p.mu.Lock()
	now := time.Now()
	if saved := now.Add(-turnsSaved * p.interval); p.next.Before(saved) {
		p.next = saved
	}
	turn := p.next
	p.next = turn.Add(p.interval)
	p.mu.Unlock()
	if d := turn.Sub(now); d > 0 {
		wait.Sleep(ctx, d)
	}
}

// A queue that sends as soon as its previous entry is applied keeps CPUs and disks busy at any
// steady rate, with a few rows per entry, and reads queue up after those entries. So after a small
// entry, a queue rests for restTrips times its round trip: barely at all while commits are fast,
// and longer as they slow down. The round trip plus the rest is at most restMax.
const (
	restTrips = 7
	restMax   = 20 * time.Millisecond

	smallRows, smallBytes = 256, 64 << 10 // above these, the rows cost more than the entry's overhead
)

// load is the total size of some pieces.
type load struct{ rows, bytes int }

func (l *load) add(p piece) { l.rows, l.bytes = l.rows+p.rows, l.bytes+p.bytes }

func (l load) small() bool { return l.rows < smallRows && l.bytes < smallBytes }

func loadOf(pieces []piece) (l load) {
	for _, p := range pieces {
		l.add(p)
	}
	return l
}

// rest lets rows accumulate after a small entry. It returns early when there are enough.
func rest(ctx context.Context, trip time.Duration, enough <-chan struct{}) {
	pause := min(restTrips*trip, restMax-trip)
	if pause <= 0 {
		return
	}
	timer := time.NewTimer(pause)
	defer timer.Stop()
	select {
	case <-timer.C:
	case <-enough:
	case <-ctx.Done():
	}
}
