package store

// Where the sources of a tablet stood at earlier times.

import (
	"math"
	"slices"
	"time"

	"nyala/offsets"
	"nyala/store/batch"
)

// progress remembers how the ledger rose: by the second for a minute, by the minute for an hour, then
// by the hour. It is in memory only and decides nothing in Apply. It is read and changed under
// Tablet.mu.
type progress struct {
	since Timestamp // of the manifest that the replica began with; what was before is not known
	steps map[offsets.Source][]progressStep
}

// progressStep is the Writes of a source in a span of time.
type progressStep struct {
	first, last Timestamp
	ledger      int64 // before them
	least       int64 // neither they nor later Writes have a record below it
}

// progressStepsMax bounds the steps of a source: about three days.
const progressStepsMax = 192

// Position says which records of a source a tablet had at a time.
type Position struct {
	Source      offsets.Source
	NothingFrom int64 // it had none from here on
	LaterFrom   int64 // none below was applied after that time; math.MaxInt64 if none at all was
}

// Grain is how far apart the times are of which Positions is exact, when they are of that age.
func Grain(age time.Duration) time.Duration {
	switch {
	case age <= time.Minute:
		return time.Second
	case age <= time.Hour:
		return time.Minute
	}
	return time.Hour
}

// sameGrain tells whether no multiple of the grain lies in [a, b).
func sameGrain(a, b Timestamp, grain time.Duration) bool {
	return (a-1)/grain.Microseconds() == (b-1)/grain.Microseconds()
}

// note is told of a Write before the ledger advances.
func (p *progress) note(w *batch.Parsed, ledger *offsets.Ledger, at Timestamp) {
	var least []int64
	for i, g := range w.Segments {
		steps, before := p.steps[g.Source], ledger.Next(g.Source)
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
		p.steps[g.Source] = append(joinOldSteps(steps, at), progressStep{at, at, before, max(before, least[i])})
	}
}

// leastOffsets returns for each segment an offset below which it has no record for this tablet. In a
// tablet that gets few rows that is far above the segment's beginning.
func leastOffsets(w *batch.Parsed) []int64 {
	least := make([]int64, len(w.Segments))
	for i, g := range w.Segments {
		if least[i] = g.Next; w.Segment == nil || w.Truncates() {
			least[i] = g.First
		}
	}
	for row, i := range w.Segment {
		least[i] = min(least[i], w.Offset(row))
	}
	return least
}

// joinOldSteps joins neighbours that have come to lie in one grain.
func joinOldSteps(steps []progressStep, now Timestamp) []progressStep {
	out := steps[:0]
	for i, s := range steps {
		grain := Grain(time.Duration(now-s.last) * time.Microsecond)
		if i == 1 && len(steps) >= progressStepsMax || i > 0 && sameGrain(out[len(out)-1].first, s.last, grain) {
			out[len(out)-1].last = s.last
			continue
		}
		out = append(out, s)
	}
	return out
}

// Positions says where each source stood at a time. The bounds always hold. They are exact at the
// multiples of Grain since the replica was opened.
func (t *Tablet) Positions(at Timestamp) (out []Position) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	for source, next := range t.mu.ledger.All() {
		p, steps := Position{source, next, math.MaxInt64}, t.mu.progress.steps[source]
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
