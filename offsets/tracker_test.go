package offsets

import (
	"math"
	"testing"

	"pgregory.net/rapid"
)

// decided is a naive tracker: a set of offsets.
type decided struct {
	low int64
	set map[int64]bool
}

func (d *decided) done(r Range) {
	for o := r.First; o < r.Next; o++ {
		d.set[o] = true
	}
	for d.set[d.low] {
		d.low++
	}
}

// pending counts the runs of decided offsets above the watermark.
func (d *decided) pending() (n int) {
	for o := range d.set {
		if o >= d.low && !d.set[o-1] {
			n++
		}
	}
	return n
}

func TestTrackerAgainstASet(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		start := rapid.Int64Range(0, 20).Draw(t, "start")
		tracker, model := NewTracker(start), &decided{start, map[int64]bool{}}
		ranges := rapid.Custom(func(t *rapid.T) Range {
			first := rapid.Int64Range(0, 80).Draw(t, "first")
			return Range{first, first + rapid.Int64Range(-1, 8).Draw(t, "length")}
		})
		for range rapid.IntRange(0, 40).Draw(t, "steps") {
			before := tracker.Low()
			r := ranges.Draw(t, "range")
			tracker.Done(r)
			model.done(r)
			if tracker.Low() < before {
				t.Fatalf("the watermark went back from %d to %d", before, tracker.Low())
			}
			if tracker.Low() != model.low || len(tracker.above) != model.pending() {
				t.Fatalf("low %d pending %d, want %d and %d; above %v", tracker.Low(), len(tracker.above), model.low, model.pending(),
					tracker.above)
			}
		}
	})
}

func TestTrackerAcceptsHugeRanges(t *testing.T) {
	tracker := NewTracker(5)
	tracker.Done(Range{10, math.MaxInt64})
	if tracker.Low() != 5 || len(tracker.above) != 1 {
		t.Fatalf("low %d pending %d, want 5 and 1", tracker.Low(), len(tracker.above))
	}
	tracker.Done(Range{math.MinInt64, 10})
	if tracker.Low() != math.MaxInt64 || len(tracker.above) != 0 {
		t.Fatalf("low %d pending %d, want the largest and 0", tracker.Low(), len(tracker.above))
	}
}
