package store

// How a merge leaves processor and disk to fresh rows.

import (
	"context"
	"io"
	"time"
)

const (
	// A merge works for mergeSlice at a time: a commit may have to wait for as long.
	mergeSlice = 2 * time.Millisecond
	// Then it rests for mergeRest times as long, and for flushRest times while a flush is encoded.
	mergeRest, flushRest = 3, 30
	// No rest is longer than restLimit. A slice may have waited for a disk or for another merge.
	restLimit = 250 * time.Millisecond
)

// mergePace paces one merge of a tablet.
type mergePace struct {
	tablet *Tablet
	since  time.Time // the last rest
}

// step rests if a slice is over.
func (p *mergePace) step(ctx context.Context) {
	worked := time.Since(p.since)
	if worked < mergeSlice {
		return
	}
	small, workers := 0, p.tablet.manager.workers
	for _, d := range p.tablet.diskRowSets() {
		if d.fileBytes() < overlapBytes {
			small++
		}
	}
	rest(ctx, restAfter(worked, small, len(workers) < cap(workers)))
	p.since = time.Now()
}

// followPace returns the step for a replica that copies the files of a Compact, or makes them to
// compare. The tablet's flushes queue behind that. So it rests only while none waits, and only in
// the first half of copyLimit.
func (t *Tablet) followPace(ctx context.Context) func() {
	p := mergePace{t, time.Now()}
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
func restAfter(worked time.Duration, small int, flushing bool) time.Duration {
	full := mergeRest * worked
	if flushing {
		full = flushRest * worked
	}
	const half = compactBehind / 2
	return min(full, restLimit) * time.Duration(min(max(compactBehind-small, 0), half)) / half
}
