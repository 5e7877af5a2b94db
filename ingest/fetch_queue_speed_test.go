package ingest

import (
	"testing"
	"testing/synctest"
	"time"
)

// TestBacklogBesideQuietPartitions reads one partition's backlog, alone and next to many idle
// partitions, some of them on its broker. If it were paused repeatedly, it would miss a fetch each
// time and wait for that to end.
func TestBacklogBesideQuietPartitions(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	const batches, records = 200, 50
	for _, wait := range []time.Duration{fetchWait, remoteWait} {
		read := func(partitions int32) (took time.Duration) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, map[string]int32{"app": partitions})
				n := w.connector(func(o *setup) { o.SessionBytes, o.ChunkRows = 256<<10, 20 })
				w.await("a session", func() bool { return n.partition(0) != nil })
				n.longFetchWait.Store(wait == remoteWait)
				n.endSession() // the next one has that wait
				time.Sleep(time.Minute)
				n.client().PauseFetchTopics("app")
				time.Sleep(time.Minute) // the last fetch ends
				for i := range batches {
					w.produce("app", 0, i*records, records)
				}
				n.client().ResumeFetchTopics("app")
				w.awaitRows(1)
				begin := time.Now()
				w.awaitRows(batches * records)
				took = time.Since(begin) // on the test's clock
				w.exactlyOnce(map[int32][]int{0: ids(batches * records)})
			})
			return took
		}
		if alone, beside := read(1), read(24); beside > alone+3*wait {
			t.Errorf("fetches wait %s: the backlog took %s, and %s alone", wait, beside, alone)
		}
	}
}

func TestQueueSpeed(t *testing.T) {
	const ms, round = time.Millisecond, 100
	var q queueSpeed
	now := time.Now()
	q.begin(now)
	for _, step := range []struct {
		what  string
		after time.Duration
		bytes int64
		want  bool
	}{
		{"no round is over", ms, round - 1, false},
		{"a quick round", ms, 1, true},
		{"the queue stands still", fetchWait, 0, false},
		{"that round is over", ms, round, false},
		{"a quick one again", ms, round, true},
	} {
		now = now.Add(step.after)
		q.decided(now, step.bytes, round)
		if q.within(now, fetchWait) != step.want {
			t.Errorf("%s: got %t, want %t", step.what, !step.want, step.want)
		}
	}
}
