package ingest

// Quotas: a broker that throttles a client responds to its fetches without records, and names a
// time to wait. If one batch is larger than the quota allows at once, that repeats forever.

import (
	"context"
	"fmt"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/internal/codes"
	"nyala/internal/wait"
)

const (
	// throttleGap is how long after the end of a wait the throttling counts as over. A broker averages
	// over 11 s by default, so a client at its quota is not throttled in every response.
	throttleGap = 15 * time.Second
	// throttleNotedAfter is how long throttling must last to be reported. A burst is throttled briefly.
	throttleNotedAfter = 10 * time.Second
	// starvedAfter is how long one partition may get nothing while others get records. Throttled
	// partitions take turns.
	starvedAfter = 5 * time.Minute
)

const quotaRemedy = "raise consumer_byte_rate or request_percentage in the quota of this client id or of its Kafka user"

// throttles is a hook of a client that records the current period of throttling, by any broker.
type throttles struct {
	mu struct {
		sync.Mutex
		since, until time.Time // from the first throttled response to the end of the last wait
	}
}

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (t *throttles) OnBrokerThrottle(_ kgo.BrokerMetadata, interval time.Duration, _ bool) {
	now := time.Now()
	t.mu.Lock()
	defer t.mu.Unlock()
	if now.Sub(t.mu.until) >= throttleGap {
		t.mu.since = now
	}
	t.mu.until = latest(t.mu.until, now.Add(interval))
}

// lasting reports whether the client is throttled, and not just briefly.
func (t *throttles) lasting(now time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return now.Sub(t.mu.until) < throttleGap && t.mu.until.Sub(t.mu.since) >= throttleNotedAfter
}

// throttleWait is a hook that holds a throttled response back until the broker's wait is over.
//
// The client would otherwise wait before it writes the next fetch, in the queue of all requests to
// that broker. Surveys, commits and heartbeats would time out behind it, so a quota would look like
// an outage, and cost the node its partitions. A hook delays only its own connection, and fetches
// have their own. Kafka puts no records into a throttled response.
type throttleWait struct{ session context.Context }

// OnBrokerThrottle implements kgo.HookBrokerThrottle.
func (w throttleWait) OnBrokerThrottle(_ kgo.BrokerMetadata, interval time.Duration, clientWaits bool) {
	if clientWaits {
		wait.Sleep(w.session, interval)
	}
}

// quotaStall returns the stall of a throttled session whose records wait, or the zero value.
func (s *session) quotaStall(owners []*owner, now time.Time) Stall {
	if !s.throttles.lasting(now) {
		return Stall{}
	}
	var withheld []string
	moving, starved := false, false
	for _, o := range owners {
		switch w, unfetched := o.waiting(); {
		case !unfetched:
			continue
		case !w.withheldSince.IsZero():
			withheld = append(withheld, fmt.Sprintf("%s/%d", o.topic, o.source.Partition))
			starved = starved || now.Sub(w.withheldSince) >= starvedAfter
		case w.transaction == nil:
			moving = true
		}
	}
	text := "a quota in Kafka throttles the client id " + s.options.Kafka.ClientID
	switch {
	case starved || (len(withheld) > 0 && !moving):
		return Stall{Code: codes.Quota, Blocks: true,
			Text:   fmt.Sprintf("%s, and no records of %s get through", text, abridged(withheld, ", ")),
			Remedy: quotaRemedy + ", because a broker never sends a batch that exceeds about 10 s of the quota"}
	case moving:
		return Stall{Code: codes.Quota, Text: text + ", so records wait", Remedy: quotaRemedy}
	}
	return Stall{}
}
