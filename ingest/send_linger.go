package ingest

// Lingering: the rows of a backlog wait for each other, so that their entries are large.
//
// A backlog that is scattered over hundreds of tablets gives each only a few rows per chunk. Sent at
// once, those entries cost ten times as much as their rows. The rows are already late, so their
// queue waits until it has half an entry, the backlog has ended, or they hold too much memory.

import (
	"context"
	"time"

	"nyala/internal/wait"
)

const (
	// lingerMax bounds the wait, for a worker that blocks. It is below stallAfter.
	lingerMax = 750 * time.Millisecond
	// lingerShare divides SessionBytes. Lingering rows stay well below PartitionBytes, so they pause no partition.
	lingerShare = 3
)

// lingers reports whether the pieces of c may wait for later ones. If it also returns endLinger,
// the caller must call Sender.endLinger once they are queued.
func (w *worker) lingers(c *chunk) (lingers, endLinger bool) {
	w.mu.Lock()
	backlog := w.mu.high - c.span.Next
	w.mu.Unlock()
	s := w.session
	before := w.lingered
	w.lingered = backlog >= int64(s.options.ChunkRows) && c.released == nil
	if !w.lingered {
		return false, before
	}
	if total := s.lingering.Add(c.bytes); total >= s.options.SessionBytes/lingerShare {
		s.lingering.Store(0)
		return true, true
	}
	return true, false
}

// endLinger ends the lingering of all queues.
func (s *Sender) endLinger() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, q := range s.mu.queues {
		q.mu.Lock()
		if len(q.mu.pieces) > 0 {
			wait.Signal(q.due)
		}
		q.mu.Unlock()
	}
}

// linger waits until the queued pieces are due.
func (q *tabletQueue) linger(ctx context.Context) {
	if len(q.due) > 0 {
		return
	}
	timer := time.NewTimer(lingerMax)
	defer timer.Stop()
	select {
	case <-q.due:
	case <-timer.C:
	case <-ctx.Done():
	}
}
