package store

// Tracks the past positions of a tablet's sources.

import (
	"math"
	"slices"
	"time"
	"unsafe"

	"nyala/offsets"
	"nyala/store/batch"
)

// progress records the ledger's history: per second for a minute, per minute for an hour, and per
// hour after that. It is kept only in memory, and does not affect Apply. Tablet.mu guards it.
type progress struct {
	since Timestamp // timestamp of the replica's initial manifest; nothing earlier is known
	steps map[offsets.Source][]progressStep
	bytes int64 // memory of steps, which the budget counts as resident
}

// progressStep summarizes a source's Writes in a span of time.
type progressStep struct {
	first, last Timestamp
	ledger      int64 // ledger position before these Writes
	least       int64 // lower bound of the offsets in these and all later Writes
}

const (
	// Limits of the steps per source. The upper one covers about three days.
	progressStepsMin, progressStepsMax = 4, 192
	// The sources of a tablet share this many steps, a mebibyte.
	progressStepsShared = 32 << 10

	progressStepBytes   = int64(unsafe.Sizeof(progressStep{}))
	progressSourceBytes = 128 // an entry of the map, which is at least half full
)

// Position describes which records of a source a tablet had at some time.
type Position struct {
	Source      offsets.Source
	NothingFrom int64 // it had no records from this offset on
	LaterFrom   int64 // no record below this offset was applied later; math.MaxInt64 if none was at all
}

// Grain returns the spacing of the times of this age for which Positions is exact.
func Grain(age time.Duration) time.Duration {
	switch {
	case age <= time.Minute:
		return time.Second
	case age <= time.Hour:
		return time.Minute
	}
	return time.Hour
}

// sameGrain reports whether no multiple of grain lies in [a, b).
func sameGrain(a, b Timestamp, grain time.Duration) bool {
	return (a-1)/grain.Microseconds() == (b-1)/grain.Microseconds()
}

// note records a Write. It must be called before the ledger advances.
func (p *progress) note(w *batch.Parsed, ledger *offsets.Ledger, at Timestamp) {
	var least []int64
	for i, g := range w.Segments {
		steps := p.steps[g.Source]
		before := ledger.Next(g.Source)
		if g.Next <= before {
			continue
		}
		if n := len(steps); n > 0 && sameGrain(steps[n-1].first, at, time.Second) {
			steps[n-1].last = at
			continue
		}
		if least == nil {
			least = leastOffsets(w)
		}
		if p.steps == nil {
			p.steps = map[offsets.Source][]progressStep{}
		}
		if steps == nil {
			p.bytes += progressSourceBytes
		}
		limit := min(max(progressStepsShared/max(len(p.steps), 1), progressStepsMin), progressStepsMax)
		joined := append(joinOldSteps(steps, at, limit), progressStep{first: at, last: at, ledger: before, least: max(before, least[i])})
		p.steps[g.Source] = joined
		p.bytes += int64(cap(joined)-cap(steps)) * progressStepBytes
	}
}

// leastOffsets returns, for each segment, a lower bound of the offsets of its records in this
// tablet. If the tablet receives few rows, the bound is far above the segment's start.
func leastOffsets(w *batch.Parsed) []int64 {
	least := make([]int64, len(w.Segments))
	for i, g := range w.Segments {
		least[i] = g.Next
		if w.Segment == nil || w.Truncates() {
			least[i] = g.First
		}
	}
	for row, i := range w.Segment {
		least[i] = min(least[i], w.Offset(row))
	}
	return least
}

// joinOldSteps coalesces neighbouring steps that now fall into the same grain, and the oldest
// two if another step would exceed limit.
func joinOldSteps(steps []progressStep, now Timestamp, limit int) []progressStep {
	out := steps[:0]
	for i, s := range steps {
		grain := Grain(time.Duration(now-s.last) * time.Microsecond)
		if (i == 1 && len(steps) >= limit) || (i > 0 && sameGrain(out[len(out)-1].first, s.last, grain)) {
			out[len(out)-1].last = s.last
			continue
		}
		out = append(out, s)
	}
	return out
}

// Positions returns each source's position as of at. The bounds are always valid, and are exact at
// multiples of Grain since the replica was opened, as far back as the source's steps reach.
func (t *Tablet) Positions(at Timestamp) (out []Position) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for source, next := range t.mu.ledger.All() {
		p := Position{Source: source, NothingFrom: next, LaterFrom: math.MaxInt64}
		steps := t.mu.progress.steps[source]
		if i := slices.IndexFunc(steps, func(s progressStep) bool { return s.first > at }); i >= 0 {
			p.NothingFrom = steps[i].ledger
		}
		if i := slices.IndexFunc(steps, func(s progressStep) bool { return s.last > at }); i >= 0 {
			p.LaterFrom = steps[i].least
		}
		if at < t.mu.progress.since {
			p.LaterFrom = 0
		}
		out = append(out, p)
	}
	return out
}
