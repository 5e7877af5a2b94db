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
const fetchLead = 10 * time.Millisecond

// fetchWindow keeps a poll loop from fetching records that would only wait for the tick (send_tick.go).
//
// A broker responds as soon as it has a record, so each node makes a fetch for each request of a
// producer, however few of the records are its own. The loop therefore rests while it has caught up,
// and the client makes no further fetch until it is polled again. The setting fetch.min.bytes would add
// its wait to that for the tick, and cannot follow the load.
type fetchWindow struct {
	caughtUp bool // the last poll has reached the end of each partition that it had records of

	// The first poll after a rest returns what the client fetched before it, and only the next response of
	// each broker has the records since. So the loop rests again when it has those, or at the time ends.
	hasRested bool // set by a rest, and reset by the next poll
	awaited   int  // responses
	ends      time.Time
}

// polled notes the result of a poll, which has one Fetch for each broker that has responded.
func (w *fetchWindow) polled(fetches kgo.Fetches) {
	if w.hasRested {
		w.awaited = len(fetches)
	} else {
		w.awaited -= len(fetches)
	}
	w.hasRested = false

	w.caughtUp = fetches.NumRecords() > 0
	fetches.EachPartition(func(p kgo.FetchTopicPartition) {
		if n := len(p.Records); n > 0 && p.Records[n-1].Offset+1 < p.LastStableOffset {
			w.caughtUp = false
		}
	})
}

// await rests until shortly before a tick, or until ctx is done.
func (w *fetchWindow) await(ctx context.Context, s *Sender) {
	isOpen := w.awaited > 0 && time.Now().Before(w.ends)
	if !w.caughtUp || isOpen {
		return
	}
	if rest := s.untilFetchWindow(); rest > 0 {
		wait.Sleep(ctx, rest)
		w.hasRested = true
		w.ends = time.Now().Add(fetchLead)
	}
}
