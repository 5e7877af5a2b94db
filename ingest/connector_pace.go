package ingest

// The intervals of a connector's periodic requests, which grow with the number of connectors.
//
// Each connector has a client on each node. At the usual intervals, 200 idle connectors keep a core
// of the cluster and one of the broker busy.

import "time"

// unstretchedConnectorsMax is the number of connectors up to which the intervals are the usual
// ones.
const unstretchedConnectorsMax = 20

// stretched scales an interval, up to a bound, so that all connectors of the node together make
// no more requests than unstretchedConnectorsMax would.
func (o *Options) stretched(usual, most time.Duration) time.Duration {
	return max(usual, min(usual*time.Duration(o.Connectors)/unstretchedConnectorsMax, most))
}

// untilMultiple returns the time to the next multiple of an interval on the wall clock. Loops that
// wait for it share their wake-ups, and their writes share syncs.
func untilMultiple(every time.Duration) time.Duration {
	now := time.Now()
	return now.Truncate(every).Add(every).Sub(now)
}

// The bounds of the stretched intervals. That of heartbeats is a third of the session timeout.
const (
	fetchWaitMax       = 4 * time.Second
	checkpointEveryMax = 5 * time.Second
	surveyEveryMax     = 20 * time.Second // a third of SilentAfter
)

// sessionTimeouts are tried in turn while the brokers reject Options.SessionTimeout. Reading their
// group.min.session.timeout.ms would need a right on the Kafka cluster.
var sessionTimeouts = []time.Duration{30 * time.Second, 45 * time.Second, time.Minute, 2 * time.Minute, 5 * time.Minute}

// sessionTimeout returns the timeout of a new session.
func (c *Connector) sessionTimeout() time.Duration {
	if n := c.longerSessions.Load(); n > 0 {
		return sessionTimeouts[n-1]
	}
	return c.options.SessionTimeout
}

// fetchWait returns how long a broker may hold a fetch of a new session.
func (c *Connector) fetchWait() time.Duration {
	switch {
	case c.longFetchWait.Load():
		return remoteWait
	case c.shortFetchWait.Load():
		return fetchWait
	}
	// Empty fetches would be half of an idle node's requests, so their interval is stretched twice.
	return c.options.stretched(c.options.stretched(fetchWait, fetchWaitMax), fetchWaitMax)
}

// shortenFetchWait is called when backpressure has ended for a partition. If the session has others,
// they may be idle, and their fetch would hold this one up each time. The client cannot change its
// wait, so it is replaced, once.
func (s *session) shortenFetchWait() {
	c := s.connector
	if c.fetchWait() <= fetchWait || c.longFetchWait.Load() || s.assigned() <= 1 {
		return
	}
	if already := c.shortFetchWait.Swap(true); !already {
		c.Restart()
	}
}
