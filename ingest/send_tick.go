package ingest

// The common tick, on which the small entries of a trickle are sent together.

import (
	"time"

	"nyala/internal/wait"
)

const (
	tickEvery = 50 * time.Millisecond
	// loneSpan is how long the pieces of a lone write take to reach their queues.
	loneSpan = 2 * time.Millisecond
	// A node that queues this much in one period has no trickle. The bytes are those of the records,
	// so waiting for the tick never causes backpressure.
	trickleRows, trickleBytes = 256, 1 << 20
)

// tick delays the pieces of a trickle until the next multiple of tickEvery.
//
// An entry that is sent alone pays for its own frames, syncs and wake-ups on every replica. Entries
// that are sent together share them. The multiples are those of the wall clock, so that the nodes
// send together too. A wrong clock only loses that: no delay exceeds tickEvery.
//
// A write after an empty period is not delayed, and neither is a load that amortizes those costs.
type tick struct {
	period          time.Time // start of the current period
	first           time.Time // when its first piece was queued
	current, before load      // queued in this period, and in the one before
	waiting         []*tabletQueue
}

// delay counts a piece, and returns how long it should wait for the tick, or 0.
func (t *tick) delay(p *piece) time.Duration {
	now := time.Now()
	if period := now.Truncate(tickEvery); !period.Equal(t.period) {
		if period.Sub(t.period) != tickEvery {
			t.current = load{}
		}
		t.period = period
		t.first = now
		t.before = t.current
		t.current = load{}
	}
	t.current.rows += max(p.rows, 1)
	t.current.bytes += int(p.chunk.bytes) * p.rows / max(p.chunk.count, 1)
	heavy := max(t.current.rows, t.before.rows) >= trickleRows || max(t.current.bytes, t.before.bytes) >= trickleBytes
	if lone := t.before.rows == 0 && now.Sub(t.first) < loneSpan; lone || heavy || p.lingers {
		return 0
	}
	return untilMultiple(tickEvery)
}

// awaitsTickLocked reports whether p is part of a trickle. If so, the next tick starts its queue.
func (s *Sender) awaitsTickLocked(q *tabletQueue, p *piece) bool {
	t := &s.mu.tick
	delay := t.delay(p)
	if delay == 0 {
		return false
	}
	if len(t.waiting) == 0 {
		time.AfterFunc(delay, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			s.tickLocked()
		})
	}
	t.waiting = append(t.waiting, q)
	return true
}

// tickLocked sends the pieces that are waiting for the tick.
func (s *Sender) tickLocked() {
	for _, q := range s.mu.tick.waiting {
		q.mu.Lock()
		if len(q.mu.pieces) > 0 {
			wait.Signal(q.due)
			q.startLocked()
		}
		q.mu.Unlock()
	}
	s.mu.tick.waiting = s.mu.tick.waiting[:0]
}
