package connector

// The node's part in the cluster's time: it compares clocks with its peers and watches stored
// timestamps. Package clustertime has the rules.

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/clustertime"
	"nyala/connector/internal/peer"
	"nyala/connector/wait"
	"nyala/raftlog"
)

const (
	clocksEvery = 5 * time.Second
	clocksRetry = 100 * time.Millisecond // instead, until a quorum has answered
)

// clockReading is a node's answer to peer.MethodClock, in microseconds since 1970.
type clockReading struct {
	Clock     int64 `json:"clock"`     // the machine's
	Timestamp int64 `json:"timestamp"` // the cluster's, as the node knows it
}

// clocks keeps a node's Clock up to date.
type clocks struct {
	*clustertime.Clock
	n      *Node
	agreed chan struct{} // closed when the clocks of a quorum were first compared
	mu     struct {      // order: mu, then the Clock's
		sync.Mutex
		asked     map[string]bool                // peers that were asked since the start, with or without an answer
		retention catalog.Micros                 // the stored retention clock
		seen      time.Time                      // when this node first saw that value
		overdue   map[catalog.TabletID]time.Time // since when each table's oldest range is due, by its first tablet
	}
}

func newClocks(n *Node, own func() time.Time) *clocks {
	c := &clocks{Clock: clustertime.New(own), n: n, agreed: make(chan struct{})}
	c.mu.asked = map[string]bool{}
	return c
}

// start begins to compare clocks. It is called before the node joins its cluster.
func (c *clocks) start() {
	used := c.n.raft.HasEntries(raftlog.GroupID(catalog.SystemTablet))
	c.Resume(int64(c.n.catalog.Clock()))
	c.n.background(func(ctx context.Context) {
		// A catalog that was never saved gets its time from the log.
		for end := time.Now().Add(peer.CallLimit); used && c.n.catalog.Clock() == 0 && ctx.Err() == nil && time.Now().Before(end); {
			wait.Sleep(ctx, clocksRetry)
			c.Resume(int64(c.n.catalog.Clock()))
		}
		c.run(ctx)
	})
}

// run works until ctx is done.
func (c *clocks) run(ctx context.Context) {
	var peers sync.WaitGroup
	defer peers.Wait()
	for _, node := range c.n.options.Config.Cluster.Nodes {
		if node.ID != c.n.options.Node {
			peers.Go(func() { c.compareWith(ctx, node) })
		}
	}
	// A timestamp that is ahead counts one round later: the clocks may pass it meanwhile. Each round also
	// reads the retention clock, which runs from when this node first sees its stored value.
	for stored := int64(0); ctx.Err() == nil; wait.Sleep(ctx, clocksEvery) {
		c.count(c.n.options.Node)
		c.Observe(stored)
		at := c.times()
		c.noteOverdue(at)
		if stored = c.latestStored(); stored <= int64(at.Timestamp) {
			stored = 0
		}
	}
}

// compareWith asks a peer for its clock until ctx is done.
func (c *clocks) compareWith(ctx context.Context, node configs.ClusterNode) {
	for ctx.Err() == nil {
		began := time.Now()
		r, err := c.ask(ctx, node)
		if err == nil {
			c.Vote(node.ID, r.Clock, time.Since(began))
		}
		c.count(node.ID)
		c.Observe(r.Timestamp)
		if c.Agreed() {
			wait.Sleep(ctx, clocksEvery)
		} else {
			wait.Sleep(ctx, clocksRetry)
		}
	}
}

func (c *clocks) ask(ctx context.Context, node configs.ClusterNode) (r clockReading, err error) {
	ctx, cancel := context.WithTimeout(ctx, peer.CallLimit)
	defer cancel()
	text, err := c.n.raft.Call(ctx, node.ID, peer.MethodClock, nil)
	if err == nil {
		err = json.Unmarshal(text, &r)
		return r, err
	}
	if c.n.catalog.Snapshot().Format >= catalog.FormatGuards || !c.n.raft.Connected(node.ID) {
		return r, err
	}
	var older api.Local // an older release has its clock in its status
	err = c.n.peers.get(ctx, node.ID, node.HTTP, "/internal/v1/local", &older)
	return clockReading{Clock: older.Clock}, err
}

// answer answers peer.MethodClock.
func (c *clocks) answer() ([]byte, error) {
	return json.Marshal(clockReading{Clock: c.Own().UnixMicro(), Timestamp: c.Timestamp().UnixMicro()})
}

// count notes that a node was asked, and decides whether the clocks that are known are a quorum: most
// of all nodes, or, when all were asked, most of those that vote on the catalog.
func (c *clocks) count(asked string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.asked[asked] = true
	view, all := c.n.catalog.Snapshot(), c.n.options.Config.Cluster.Nodes
	known := append(c.Voters(), c.n.options.Node)
	voters, knownVoters := 0, 0
	if system, ok := view.Tablet(catalog.SystemTablet); ok {
		for _, r := range system.Replicas {
			if r.Voter && slices.Contains(known, r.Node) {
				knownVoters++
			}
			if r.Voter {
				voters++
			}
		}
	}
	before := c.Agreed()
	c.SetQuorum(len(known) > len(all)/2 || len(c.mu.asked) == len(all) && knownVoters > voters/2)
	if !before && c.Agreed() {
		close(c.agreed)
	}
}

// latestStored is the latest timestamp in the catalog and in the replicas that run here.
func (c *clocks) latestStored() int64 {
	latest := int64(c.n.catalog.Clock())
	for _, r := range c.n.replicas.All() {
		latest = max(latest, r.Tablet.LastTimestamp())
	}
	return latest
}

// noteOverdue remembers since when ranges have waited for their drop.
func (c *clocks) noteOverdue(at catalog.Times) {
	c.mu.Lock()
	defer c.mu.Unlock()
	overdue := map[catalog.TabletID]time.Time{}
	for _, t := range c.n.catalog.Snapshot().Tables {
		if t.Retain > 0 && len(t.Partitions) > 0 && t.Partitions[0].High <= t.Due(at) {
			id := t.Partitions[0].Tablets[0]
			overdue[id] = cmp.Or(c.mu.overdue[id], time.Now())
		}
	}
	c.mu.overdue = overdue
}

// overdueFor is how long the oldest range of a table has been due.
func (c *clocks) overdueFor(t *catalog.Table) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(t.Partitions) > 0 {
		if since, ok := c.mu.overdue[t.Partitions[0].Tablets[0]]; ok {
			return time.Since(since)
		}
	}
	return 0
}

// awaitAgreed waits until the clocks of a quorum were compared, or ctx is done.
func (c *clocks) awaitAgreed(ctx context.Context) {
	select {
	case <-c.agreed:
	case <-ctx.Done():
	}
}

// awaitAgreedBriefly gives up soon: a node that reaches only some of the others must still start. Its
// timestamps follow theirs meanwhile.
func (c *clocks) awaitAgreedBriefly(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, peer.CallLimit)
	defer cancel()
	c.awaitAgreed(ctx)
}

// times reads all clocks.
func (c *clocks) times() catalog.Times {
	c.mu.Lock()
	defer c.mu.Unlock()
	view := c.n.catalog.Snapshot()
	if c.mu.retention != view.RetentionClock {
		c.mu.retention, c.mu.seen = view.RetentionClock, time.Now()
	}
	now, timestamp := c.Read()
	at := catalog.Times{Now: catalog.Micros(now), Timestamp: catalog.Micros(timestamp)}
	at.Retention = view.RetentionClockAfter(time.Since(c.mu.seen), at.Now, at.Timestamp)
	return at
}
