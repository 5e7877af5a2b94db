package ingest

// Detection of a partition queue that drains too fast to be worth pausing.

import "time"

// queueSpeed times the rounds in which half of PartitionBytes is decided.
//
// A paused partition is resumed with that half still queued, and joins only the next fetch. If the
// broker's other partitions are idle, that is a full fetch wait away, so a queue that drains sooner
// would stall most of the time. It does not need pausing either: it delays others by less than that
// wait, and awaitMemory bounds the memory.
type queueSpeed struct {
	since time.Time     // when the current round started
	bytes int64         // decided in the current round
	last  time.Duration // duration of the previous round
	known bool          // last is valid
}

// begin starts a round.
func (q *queueSpeed) begin(now time.Time) { q.since, q.bytes = now, 0 }

// decided counts bytes towards a round of that size.
func (q *queueSpeed) decided(now time.Time, bytes, round int64) {
	q.bytes += bytes
	if q.bytes >= round {
		q.last, q.known = now.Sub(q.since), true
		q.begin(now)
	}
}

// within reports whether both the previous round and the current one so far took less than wait.
func (q *queueSpeed) within(now time.Time, wait time.Duration) bool {
	return q.known && max(q.last, now.Sub(q.since)) < wait
}
