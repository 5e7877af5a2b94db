package offsets

// The map from source to next offset that underlies ledgers and checkpoints.

import (
	"iter"
	"maps"
	"slices"
)

// positions maps each source to its next offset. It is a map rather than a sorted list because
// every applied entry looks up and raises a few sources, while iteration is rare. Iteration is
// sorted, so map order is never observable.
type positions map[Source]int64

// raise advances the position of s to at least next and returns it. p must not be nil.
func (p positions) raise(s Source, next int64) int64 {
	v, ok := p[s]
	if !ok || next > v {
		p[s] = next
		return next
	}
	return v
}

func (p positions) all() iter.Seq2[Source, int64] {
	return func(yield func(Source, int64) bool) {
		for _, s := range slices.SortedFunc(maps.Keys(p), Source.Compare) {
			if !yield(s, p[s]) {
				return
			}
		}
	}
}
