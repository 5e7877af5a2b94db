package store

// How a merge leaves processor and disk to fresh rows.

import (
	"context"
	"io"
	"time"

	"nyala/internal/wait"
)

const (
	// A merge works for mergeSlice at a time: a commit may have to wait for as long.
	mergeSlice = 2 * time.Millisecond
	// Then it rests for mergeRest times as long, and for busyRest times while a flush is encoded or
	// rows queue.
	mergeRest, busyRest = 3, 30
	// No rest is longer than restLimit. A slice may have waited for a disk or for another merge.
	restLimit = 250 * time.Millisecond
	// An entry has the rows that came while the one before was on its way. From queuedBytes on they
	// came faster than the cluster takes them. Every replica sees that, on any machine, and a connector
	// that stands still with a lag does not count. Such entries come in bursts, so each holds for
	// queuedFor.
	queuedBytes, queuedFor = 128 << 10, 250 * time.Millisecond
)

// mergePace paces one merge of a tablet.
type mergePace struct {
	tablet *Tablet
	since  time.Time // the last rest
	large  int64     // Manager.largeEntries then
	queued time.Time // when that was last seen to rise
}

func newMergePace(t *Tablet) mergePace {
	return mergePace{tablet: t, since: time.Now(), large: t.manager.largeEntries.Load()}
}

// busy tells whether fresh rows need the node's processors.
func (p *mergePace) busy() bool {
	m := p.tablet.manager
	if n := m.largeEntries.Load(); n != p.large {
		p.large, p.queued = n, time.Now()
	}
	return len(m.workers) < cap(m.workers) || time.Since(p.queued) < queuedFor
}

// step rests if a slice is over.
func (p *mergePace) step(ctx context.Context) {
	worked := time.Since(p.since)
	if worked < mergeSlice {
		return
	}
	wait.Sleep(ctx, restAfter(worked, p.tablet.smallFiles(), p.busy()))
	p.since = time.Now()
}

// followPace returns the step for a replica that copies the files of a Compact, or makes them to
// compare. The tablet's flushes queue behind that. So it rests only while none waits, and only in
// the first half of copyLimit.
func (t *Tablet) followPace(ctx context.Context) func() {
	p := newMergePace(t)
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

// pacedReader takes a step before each read.
type pacedReader struct {
	io.ReadCloser
	step func()
}

func (r pacedReader) Read(b []byte) (int, error) {
	r.step()
	return r.ReadCloser.Read(b)
}

// restAfter is how long a merge rests in a tablet with so many small DiskRowSets. From half of
// compactBehind on it rests less with each, so it takes the time that it needs to keep up.
func restAfter(worked time.Duration, small int, busy bool) time.Duration {
	full := mergeRest * worked
	if busy {
		full = busyRest * worked
	}
	const half = compactBehind / 2
	return min(full, restLimit) * time.Duration(min(max(compactBehind-small, 0), half)) / half
}
