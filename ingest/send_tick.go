package ingest

// The common tick, on which the small entries of a trickle are sent together.

import (
	"time"

	"nyala/internal/wait"
)

const (
	// The tick of a large cluster is longer, because each one costs a message from every node to every
	// other one. tickMax keeps the mean time until a row is readable below 100 ms.
	tickEvery   = 50 * time.Millisecond
	tickPerNode = 10 * time.Millisecond
	tickMax     = 90 * time.Millisecond
	// smallNodesMax is the number of nodes up to which a cluster is small. It prefers a low latency to
	// fewer entries.
	smallNodesMax = int(tickEvery / tickPerNode)

	// loneSpan is how long the pieces of a lone write take to reach their queues.
	loneSpan = 2 * time.Millisecond
	// A node that queues this much in one period has no trickle. The bytes are those of the records,
	// so waiting for the tick never causes backpressure.
	trickleRows, trickleBytes = 256, 1 << 20
)

// cadence is how a node sends its rows, in a cluster of some size.
type cadence struct {
	isLarge bool
	period  time.Duration // between two ticks
	rowsMax int           // in a period of a trickle
}

func cadenceOf(nodes int) cadence {
	if nodes <= smallNodesMax {
		return cadence{period: tickEvery, rowsMax: trickleRows}
	}

	// A larger cluster has more buckets, so a node needs more rows until each of its entries is worth its
	// cost. trickleRows is meant for three.
	period := min(time.Duration(nodes)*tickPerNode, tickMax)
	return cadence{isLarge: true, period: period, rowsMax: trickleRows * nodes * int(period/tickPerNode) / (3 * smallNodesMax)}
}

func (s *Sender) cadence() cadence { return cadenceOf(s.options.Nodes()) }

// tick delays the pieces of a trickle until the next multiple of the cadence's period.
//
// An entry that is sent alone pays for its own frames, syncs and wake-ups on every replica. Entries
// that are sent together share them, and a tablet's leader joins those of all nodes into one
// (raftlog.Joiner). The multiples are those of the wall clock, so that the nodes send together. A wrong
// clock only loses that: no delay exceeds the period.
//
// A load that amortizes those costs is not delayed. Neither is a write after an empty period, unless
// the cluster is large: there, a burst of records would become an entry from each node for each tablet.
type tick struct {
	period          time.Time // start of the current period
	first           time.Time // when its first piece was queued
	current, before load      // queued in this period, and in the one before
	waiting         []*tabletQueue
}

// delay counts a piece, and returns how long it should wait for the tick, or 0.
func (t *tick) delay(p *piece, c cadence) time.Duration {
	now := time.Now()
	t.advance(now, c)
	t.current.rows += max(p.rows, 1)
	t.current.bytes += int(p.chunk.bytes) * p.rows / max(p.chunk.count, 1)

	lone := !c.isLarge && t.before.rows == 0 && now.Sub(t.first) < loneSpan
	if lone || t.isHeavy(c) || p.lingers {
		return 0
	}
	return untilMultiple(c.period)
}

// advance begins the period of a time, unless that is the current one.
func (t *tick) advance(now time.Time, c cadence) {
	period := now.Truncate(c.period)
	if period.Equal(t.period) {
		return
	}
	if period.Sub(t.period) != c.period {
		t.current = load{}
	}
	t.period = period
	t.first = now
	t.before = t.current
	t.current = load{}
}

func (t *tick) isHeavy(c cadence) bool {
	return max(t.current.rows, t.before.rows) >= c.rowsMax || max(t.current.bytes, t.before.bytes) >= trickleBytes
}

// untilFetchWindow returns how long a poll loop that has caught up should rest (fetch_window.go), or 0.
func (s *Sender) untilFetchWindow() time.Duration {
	c := s.cadence()
	if !c.isLarge {
		return 0
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	t := &s.mu.tick
	t.advance(time.Now(), c)
	if t.isHeavy(c) || t.current.rows+t.before.rows == 0 {
		return 0
	}
	rest := untilMultiple(c.period) - fetchLead
	if rest <= 0 { // the window before this tick has passed
		rest += c.period
	}
	return rest
}

// awaitsTickLocked reports whether p is part of a trickle. If so, the next tick starts its queue.
func (s *Sender) awaitsTickLocked(q *tabletQueue, p *piece) bool {
	t := &s.mu.tick
	delay := t.delay(p, s.cadence())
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
