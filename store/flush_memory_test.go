package store

import (
	"math/rand/v2"
	"testing"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// The buffers that sort narrow rows are larger than the rows, and the Budget does not count them.
func TestWorkersKeepOnlySmallSortBuffers(t *testing.T) {
	const keptRows = 1000
	s := newSingle(t, vfs.NewMem())
	for range cap(s.manager.workers) {
		<-s.manager.workers
	}
	w := newWorker(&ManagerOptions{MemoryBytes: keptRows * sortRowBytes * sortShareKept, Workers: 1})
	s.manager.workers <- w
	for _, rows := range []int{keptRows / 2, 20 * keptRows} {
		s.apply(pairs(batch.Upsert, randomPairs(rand.New(rand.NewPCG(1, 1)), rows, 1<<40)...), s.mu.last+1)
		s.flush(0)
		if got := cap(w.sorting.order); got < keptRows/2 || got > keptRows {
			t.Errorf("after a flush of %d rows, it keeps buffers for %d, want about %d", rows, got, keptRows/2)
		}
	}
}
