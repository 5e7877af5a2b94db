package offsets

// The Tracker, which computes the watermark of a source whose records are decided out of order.

import (
	"slices"
	"sort"

	"nyala/offsets/assert"
)

// Tracker turns out-of-order decisions into a watermark: the offset below which every offset of one
// source is decided. A record is decided when a tablet has applied it, when it has become a dead
// letter, or when a configured policy drops it. An offset without a data record (a control record,
// or a gap left by log compaction) is decided as soon as it is seen.
//
// Decided offsets above the watermark are stored as sorted, disjoint, non-adjacent ranges. A
// bitmap would be simpler, but a compacted topic may skip billions of offsets. A heap would not
// coalesce adjacent ranges.
//
// Not safe for concurrent use.
type Tracker struct {
	low   int64
	above []Range // ascending; above[0].First > low; above[i].Next < above[i+1].First
}

// NewTracker returns a Tracker for which all offsets below start are already decided.
func NewTracker(start int64) *Tracker {
	assert.That(start >= 0, "offsets: tracker starts at %d", start)
	return &Tracker{low: start}
}

// Low returns the watermark, which never decreases.
func (t *Tracker) Low() int64 { return t.low }

// Done marks the offsets of r as decided. It is idempotent, and ignores an empty range.
func (t *Tracker) Done(r Range) {
	if r.Empty() || r.Next <= t.low {
		return
	}
	if r.First <= t.low {
		t.low = r.Next
		t.prune()
		return
	}
	// Coalesce r with the ranges [i, j), which overlap or adjoin it.
	i := sort.Search(len(t.above), func(i int) bool { return t.above[i].Next >= r.First })
	j := i
	for j < len(t.above) && t.above[j].First <= r.Next {
		r = Range{min(r.First, t.above[j].First), max(r.Next, t.above[j].Next)}
		j++
	}
	t.above = slices.Replace(t.above, i, j, r)
	t.check()
}

// prune removes the ranges that the watermark has reached.
func (t *Tracker) prune() {
	n := 0
	for n < len(t.above) && t.above[n].First <= t.low {
		t.low = max(t.low, t.above[n].Next)
		n++
	}
	t.above = slices.Delete(t.above, 0, n)
	t.check()
}

// check panics if the list violates its invariant.
func (t *Tracker) check() {
	if !assert.Invariants {
		return
	}
	below := t.low
	for _, r := range t.above {
		assert.That(r.First > below && !r.Empty(), "offsets: tracker at %d: %s after %d", t.low, r, below)
		below = r.Next
	}
}
