package ingest

// In a large cluster, a trickle of records is fetched just before the tick that sends its rows.

import (
	"context"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/wait"
)

// fetchLead is how long before the tick a poll loop resumes. It covers a fetch, and the decoding of a
// period's records.
const fetchLead = 15 * time.Millisecond

// fetchWindow keeps a poll loop from fetching records that would only wait for the tick (send_tick.go).
//
// A broker responds as soon as it has a record, so each node makes a fetch for each request of a
// producer, however few of the records are its own. The loop therefore rests while it has caught up,
// and the client makes no further fetch until it is polled again. The setting fetch.min.bytes would add
// its wait to that for the tick, and cannot follow the load.
type fetchWindow struct {
	caughtUp bool      // the last poll has reached the end of each partition that it had records of
	ends     time.Time // the loop does not rest before this time
}

// polled notes the result of a poll.
func (w *fetchWindow) polled(fetches kgo.Fetches) {
	w.caughtUp = fetches.NumRecords() > 0
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if n := len(p.Records); n > 0 && p.Records[n-1].Offset+1 < p.LastStableOffset {
			w.caughtUp = false
		}
	})
}

// await rests until shortly before the next tick, or until ctx is done.
func (w *fetchWindow) await(ctx context.Context, s *Sender) {
	if !w.caughtUp || time.Now().Before(w.ends) {
		return
	}
	rest := s.untilFetchWindow()
	if rest == 0 {
		return
	}
	wait.Sleep(ctx, rest)

	// The first poll returns what the client fetched before the rest, and only the next one the records
	// since. So a loop that wakes late still gets an entire window.
	w.ends = time.Now().Add(fetchLead)
}
