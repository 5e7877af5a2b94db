package ingest

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// TestFetchSize checks that fetches start small, grow while they stay within the memory target, and
// shrink immediately when they exceed it.
func TestFetchSize(t *testing.T) {
	f := newFetchSize(8 << 20)
	read := func(broker int32, wire, memory, records int) {
		f.OnFetchBatchRead(kgo.BrokerMetadata{NodeID: broker}, "t", 0,
			kgo.FetchBatchMetrics{CompressedBytes: wire, UncompressedBytes: memory, NumRecords: records})
	}
	bytes, partition, changed := f.adjust(4)
	if bytes != 1<<20 || partition != 128<<10 || !changed {
		t.Fatal(bytes, partition, changed)
	}
	for range 5 {
		read(1, 1<<20, 1<<20, 0)
		bytes, partition, _ = f.adjust(4)
	}
	if bytes != 8<<20 || partition != 512<<10 {
		t.Fatalf("%d bytes, %d of a partition, for records that stay as they are", bytes, partition)
	}
	_, _, changed = f.adjust(4)
	if changed {
		t.Fatal("nothing has changed")
	}
	_, partition, _ = f.adjust(1000)
	if partition != 8<<20/32 {
		t.Fatalf("%d bytes of each of 1000 partitions", partition)
	}
	read(1, 1<<20, 16<<20, 0)
	bytes, _, _ = f.adjust(1000)
	if bytes != 512<<10 {
		t.Fatalf("%d bytes when they become 16 times as many", bytes)
	}
	read(1, 1<<20, 16<<20, 0)
	read(2, 1<<20, 16<<20, 0)
	bytes, _, _ = f.adjust(1000)
	if bytes != 256<<10 {
		t.Fatalf("%d bytes from each of two brokers", bytes)
	}
	read(1, 1<<20, 1<<30, 1<<20)
	bytes, _, _ = f.adjust(1000)
	if bytes != fetchBytesMin {
		t.Fatalf("%d bytes after a bomb", bytes)
	}
	if tiny := newFetchSize(1); tiny.mu.bytes != fetchBytesMin {
		t.Fatalf("%d bytes with next to no memory", tiny.mu.bytes)
	}
}

// TestBacklogBesideQuietPartitions reads one partition's backlog, alone and next to many idle
// partitions, some of them on its broker. If it were paused repeatedly, it would miss a fetch each
// time and wait for that to end.
//
//nyala:slow
func TestBacklogBesideQuietPartitions(t *testing.T) {
	const batches, records = 200, 50
	for _, wait := range []time.Duration{fetchWait, remoteWait} {
		read := func(partitions int32) (took time.Duration) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, map[string]int32{"app": partitions})
				n := w.connector(func(o *Options) { o.SessionBytes, o.ChunkRows = 256<<10, 20 })
				w.await("a session", func() bool { return n.partition(0) != nil })
				n.Pause()
				n.longFetchWait.Store(wait == remoteWait)
				n.endSession() // the next one has that wait
				time.Sleep(time.Minute)
				for i := range batches {
					w.produce("app", 0, i*records, records)
				}
				n.Resume()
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
