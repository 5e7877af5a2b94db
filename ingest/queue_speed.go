package ingest

// Whether a partition's queue moves too fast to pause the partition.

import "time"

// queueSpeed times the rounds in which half of PartitionBytes is decided.
//
// A paused partition is resumed with that half still queued, and joins only the next fetch. If the
// broker's other partitions are quiet, that is a whole fetch wait away. So a queue that is empty
// sooner would stand still for most of the time. It need not be paused either: it holds up others
// for less than that wait, and awaitRoom bounds the memory.
type queueSpeed struct {
	since time.Time     // the round began
	bytes int64         // decided in it
	last  time.Duration // of the round before
	known bool          // there was one
}

// begin begins a round.
func (q *queueSpeed) begin(now time.Time) { q.since, q.bytes = now, 0 }

// decided counts bytes towards a round of that size.
func (q *queueSpeed) decided(now time.Time, bytes, round int64) {
	if q.bytes += bytes; q.bytes >= round {
		q.last, q.known = now.Sub(q.since), true
		q.begin(now)
	}
}

// within tells whether the last round took less than wait, and this one has so far.
func (q *queueSpeed) within(now time.Time, wait time.Duration) bool {
	return q.known && max(q.last, now.Sub(q.since)) < wait
}
