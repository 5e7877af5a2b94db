package ingest

// Limits of entries a second, for all tablets and for each, so that entries are not tiny.

import (
	"context"
	"sync"
	"time"

	"nyala/internal/wait"
)

// entryLimiter bounds how many entries a Sender makes a second. An entry costs about a hundred
// microseconds besides its rows. With hundreds of tablets and no limit, entries are so small that
// this is most of what a row costs; a queue that waits for its turn makes fewer and larger ones.
// Turns are given in the order in which they are asked for.
type entryLimiter struct {
	interval time.Duration
	mu       sync.Mutex
	next     time.Time // time of the next turn; the past while turns are saved up
}

const (
	entriesPerProcessor = 500
	// turns that an idle Sender saves up, so that nobody waits while there are few entries
	turnsSaved = 64
)

func newEntryLimiter(rate int) entryLimiter {
	return entryLimiter{interval: time.Second / time.Duration(rate)}
}

// wait returns when it is the caller's turn, or ctx is done.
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

// A queue that sends as soon as the last entry is applied keeps processors and disks busy at any
// steady rate, with a few rows an entry. Reads wait behind those entries. So after a small entry a
// queue rests for restTrips times its round trip: hardly at all where commits are quick, and longer
// as they become slow. The round trip and the rest together take at most restMax.
const (
	restTrips = 7
	restMax   = 20 * time.Millisecond

	smallRows, smallBytes = 256, 64 << 10 // from here on rows cost more than their entry does
)

// load is the size of some pieces.
type load struct{ rows, bytes int }

func (l *load) add(p piece) { l.rows, l.bytes = l.rows+p.rows, l.bytes+p.bytes }

func (l load) small() bool { return l.rows < smallRows && l.bytes < smallBytes }

func loadOf(pieces []piece) (l load) {
	for _, p := range pieces {
		l.add(p)
	}
	return l
}

// rest lets rows gather after a small entry. It ends early when there are enough of them.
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
