package store

// Paces compactions, so that ingestion has priority on CPU and disk.

import (
	"context"
	"io"
	"math"
	"time"

	"nyala/internal/wait"
)

const (
	// A compaction works for compactSlice at a time, which is how long it may delay a commit.
	compactSlice = 2 * time.Millisecond
	// It then pauses for normalPause times as long, or busyPause times as long while a flush is
	// being encoded or rows are queuing.
	normalPause, busyPause = 3, 30
	// pauseLimit caps a pause, because a slice may include time spent waiting for the disk or for
	// another compaction.
	pauseLimit = 250 * time.Millisecond
	// An entry holds the rows that arrived while the previous entry was in flight, so an entry of
	// queuedBytes or more means that rows are queuing. Every replica can observe this on any
	// machine, and a stalled connector with lag does not trigger it. Such entries come in bursts,
	// so each counts for queuedFor.
	queuedBytes, queuedFor = 128 << 10, 250 * time.Millisecond
)

// compactPacer paces one compaction of a tablet.
type compactPacer struct {
	tablet *Tablet
	since  time.Time // end of the last pause
	large  int64     // last observed value of Manager.largeEntries
	queued time.Time // when that value last increased
}

func newCompactPacer(t *Tablet) compactPacer {
	return compactPacer{tablet: t, since: time.Now(), large: t.manager.largeEntries.Load()}
}

// busy reports whether ingestion needs the node's CPUs.
func (p *compactPacer) busy() bool {
	m := p.tablet.manager
	if n := m.largeEntries.Load(); n != p.large {
		p.large = n
		p.queued = time.Now()
	}
	return len(m.workers) < cap(m.workers) || time.Since(p.queued) < queuedFor
}

// step pauses if the current slice is used up.
func (p *compactPacer) step(ctx context.Context) {
	worked := time.Since(p.since)
	if worked < compactSlice || p.tablet.closing.Err() != nil {
		return
	}
	wait.Sleep(ctx, pauseAfter(worked, math.Float64frombits(p.tablet.manager.debt.Load()), p.busy()))
	p.since = time.Now()
}

// followerPace returns the pacing step for a replica that copies the files of a Compact, or writes
// them for comparison. The tablet's flushes have to wait for that work, so it pauses only while
// none is waiting, and only during the first half of copyLimit.
func (t *Tablet) followerPace(ctx context.Context) func() {
	p := newCompactPacer(t)
	end := p.since.Add(copyLimit / 2)
	return func() {
		t.mu.RLock()
		waits := len(t.mu.waiting) > 1
		t.mu.RUnlock()
		if !waits && p.since.Before(end) {
			p.step(ctx)
		}
	}
}

// pacedReader calls step before each read.
type pacedReader struct {
	io.ReadCloser
	step func()
}

func (r pacedReader) Read(b []byte) (int, error) {
	r.step()
	return r.ReadCloser.Read(b)
}

// pauseAfter returns how long a compaction pauses. Its share of a core grows evenly with the node's
// debt, so that it gets the time that it needs to keep up.
func pauseAfter(worked time.Duration, debt float64, busy bool) time.Duration {
	share := 1.0 / (1 + normalPause)
	if busy {
		share = 1.0 / (1 + busyPause)
	}
	share += (1 - share) * min(max(debt, 0), 1)
	return min(time.Duration(math.Round(float64(worked)*(1/share-1))), pauseLimit)
}
