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
// Decided offsets above the watermark are stored as sorted, disjoint, non-adjacent ranges. The rows
// of a batch interleave with those of other tablets' batches, so the list grows with the data in
// flight. DoneAll merges a batch into it in one pass, while Done needs a search and a move. A
// bitmap would be simpler, but a compacted topic may skip billions of offsets. A heap would not
// coalesce adjacent ranges.
//
// Not safe for concurrent use.
type Tracker struct {
	low   int64
	above []Range // ascending; above[0].First > low; above[i].Next < above[i+1].First
	other []Range // the previous backing array of above, which DoneAll reuses
}

// NewTracker returns a Tracker for which all offsets below start are already decided.
func NewTracker(start int64) *Tracker {
	assert.That(start >= 0, "offsets: tracker starts at %d", start)
	return &Tracker{low: start}
}

// Low returns the watermark, which never decreases.
func (t *Tracker) Low() int64 { return t.low }

// Pending returns the number of separate decided ranges above the watermark.
func (t *Tracker) Pending() int { return len(t.above) }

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

// DoneAll is equivalent to calling Done for each range, but takes one pass. The ranges must be
// sorted by First, and may adjoin or overlap. The slice is not retained.
func (t *Tracker) DoneAll(ranges []Range) {
	merged := t.other[:0]
	old := t.above
	for len(old) > 0 || len(ranges) > 0 {
		var r Range
		if len(ranges) == 0 || len(old) > 0 && old[0].First <= ranges[0].First {
			r, old = old[0], old[1:]
		} else {
			r, ranges = ranges[0], ranges[1:]
			if len(ranges) > 0 && ranges[0].First < r.First {
				assert.That(false, "offsets: ranges out of order: %s after %s", ranges[0], r)
			}
		}
		switch last := len(merged) - 1; {
		case r.Empty() || r.Next <= t.low:
		case r.First <= t.low:
			t.low = r.Next
		case last >= 0 && r.First <= merged[last].Next:
			merged[last].Next = max(merged[last].Next, r.Next)
		default:
			merged = append(merged, r)
		}
	}
	t.above, t.other = merged, t.above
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
