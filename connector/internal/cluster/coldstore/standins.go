package coldstore

// Finds out whether only this node has lost its access to a destination, and which nodes can serve in its stead.

import (
	"context"
	"net/http"
	"slices"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
)

const (
	// trialLimit bounds one read of a comparison. A read that has failed in an outage waits that much longer.
	trialLimit   = 2 * time.Second
	compareEvery = 5 * time.Second
	comparedFor  = time.Minute // after the last call of Of
)

// readMethod reads a byte of an object.
var readMethod = peer.Method[string, peer.None]{Number: 23, Name: "read cold"}

// Standins compares this node's access with that of the others while its reads fail. A stand-in is a node that
// has just read an object, which this node has failed to read afterwards.
//
// Comparing the nodes' last outcomes would need no requests. But each node notices the start and the end of an
// outage at another time, so they would pass reads and leaderships around. In an outage, no node has a stand-in.
//
// It is safe for concurrent use.
type Standins struct {
	client *Client
	raft   *raftlog.Log
	mu     struct {
		sync.Mutex
		comparisons map[string]*comparison // by destination; each has a goroutine, which removes it
	}
}

// comparison is the state of one destination. Standins.mu guards the fields after the blank line.
type comparison struct {
	decided chan struct{} // closed after the first round

	location string    // the object to read, from the last call of Of
	wanted   time.Time // the time of that call
	readers  []string  // the stand-ins, as of the last round
	isLacked bool      // set with the first stand-in, and reset only when this node reads again
}

// NewStandins returns the Standins of a node. They send no request while its reads succeed.
func NewStandins(client *Client, raft *raftlog.Log) *Standins {
	s := &Standins{client: client, raft: raft}
	s.mu.comparisons = map[string]*comparison{}
	return s
}

// Handler answers the comparisons of other nodes.
func (s *Standins) Handler() peer.Handler {
	return readMethod.Handle(func(ctx context.Context, location string) (peer.None, error) {
		return peer.None{}, s.tryRead(ctx, location)
	})
}

// Of returns the stand-ins that have a replica of a tablet. It waits only for the first round after a failure.
func (s *Standins) Of(ctx context.Context, tablet *store.Tablet) (nodes []string) {
	c := s.comparisonFor(tablet.ColdLocation())
	if c == nil {
		return nil
	}
	select {
	case <-c.decided:
	case <-time.After(3 * trialLimit): // a hung mount ignores its deadline
	case <-ctx.Done():
	}
	t, ok := s.client.options.Catalog().Tablet(catalog.TabletID(tablet.Spec().ID))
	if !ok {
		return nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for _, r := range t.Replicas {
		if r.Voter && !t.IsBehind(r.Member) && slices.Contains(c.readers, r.Node) {
			nodes = append(nodes, r.Node)
		}
	}
	return nodes
}

// Decline returns an error if a tablet has stand-ins. Its code makes the requester try the next replica, which
// cold_unavailable would not.
func (s *Standins) Decline(ctx context.Context, tablet *store.Tablet) error {
	if len(s.Of(ctx, tablet)) == 0 {
		return nil
	}
	return web.Errorf(http.StatusServiceUnavailable, "tablet_unavailable",
		"node %s cannot read cold storage, and leaves tablet %d to the other replicas", s.client.options.Node, tablet.Spec().ID)
}

// Lacked lists the destinations for which this node has needed stand-ins, and that it still cannot read.
func (s *Standins) Lacked() (destinations []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for to, c := range s.mu.comparisons {
		if c.isLacked {
			destinations = append(destinations, to)
		}
	}
	slices.Sort(destinations)
	return destinations
}

// comparisonFor returns the comparison of an object's destination, and starts it if the last read there has
// failed. It returns nil if there is nothing to compare.
func (s *Standins) comparisonFor(location string) *comparison {
	if location == "" {
		return nil
	}
	to, _ := Split(location)
	isFailing := s.isFailing(to)

	s.mu.Lock()
	defer s.mu.Unlock()
	c := s.mu.comparisons[to]
	if c == nil && !isFailing {
		return nil
	}
	if c == nil {
		c = &comparison{decided: make(chan struct{})}
		s.mu.comparisons[to] = c
		s.client.options.Go(func(ctx context.Context) { s.keepComparing(ctx, to, c) })
	}
	c.location, c.wanted = location, time.Now()
	return c
}

// keepComparing runs rounds until this node reads the destination again, or no longer needs it.
func (s *Standins) keepComparing(ctx context.Context, to string, c *comparison) {
	s.compare(ctx, c)
	close(c.decided)
	for s.isNeeded(to, c) && wait.Sleep(ctx, compareEvery) {
		s.compare(ctx, c)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.comparisons, to)
}

func (s *Standins) isNeeded(to string, c *comparison) bool {
	isFailing := s.isFailing(to)
	s.mu.Lock()
	defer s.mu.Unlock()
	return (isFailing || c.isLacked) && time.Since(c.wanted) < comparedFor
}

// compare runs one round.
func (s *Standins) compare(ctx context.Context, c *comparison) {
	s.mu.Lock()
	location, isLacked := c.location, c.isLacked
	s.mu.Unlock()

	// The others read first, so that the end of an outage does not look like a fault of this node.
	readers := s.readersOf(ctx, location)
	if len(readers) > 0 || isLacked {
		isLacked = s.tryRead(ctx, location) != nil
	}
	if !isLacked {
		readers = nil
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	c.readers, c.isLacked = readers, isLacked
}

// readersOf returns the other nodes that can read an object now.
func (s *Standins) readersOf(ctx context.Context, location string) (readers []string) {
	var others []string
	for _, n := range s.client.options.Catalog().Nodes {
		if n.Name != s.client.options.Node {
			others = append(others, n.Name)
		}
	}
	answers, _ := peer.QueryEach(ctx, others, trialLimit, func(ctx context.Context, node string) (peer.None, error) {
		return readMethod.Call(ctx, s.raft, node, location)
	})
	for node := range answers {
		readers = append(readers, node)
	}
	return readers
}

// tryRead reads a byte of an object. Its limit is too short for the status to go by its outcome.
func (s *Standins) tryRead(ctx context.Context, location string) error {
	to, name := Split(location)
	return s.client.request(ctx, to, "read", trialLimit, func(ctx context.Context, p place.Place) error {
		return place.ReadRange(ctx, p, name, 0, make([]byte, 1))
	})
}

// isFailing reports whether this node's last read of a destination has failed.
func (s *Standins) isFailing(to string) bool {
	d, err := s.client.open(to)
	if err != nil {
		return true
	}
	s.client.mu.Lock()
	defer s.client.mu.Unlock()
	return d.failure != nil
}
