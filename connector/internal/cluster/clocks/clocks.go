package clocks

// The node's role in cluster time: it compares clocks with its peers and watches stored timestamps.
// Package clustertime defines the rules.

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"sync"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/clustertime"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/cluster/system"
	"nyala/internal/wait"
	"nyala/raftlog"
)

const (
	Interval    = 5 * time.Second
	clocksRetry = 100 * time.Millisecond // used instead until a quorum has responded
)

// clockReading is a node's response to clockMethod, in microseconds since 1970.
type clockReading struct {
	Clock     int64 `json:"clock"`     // the machine's clock
	Timestamp int64 `json:"timestamp"` // the cluster's timestamp, as the node knows it
}

// Options are the dependencies of a Keeper.
type Options struct {
	Nodes    *directory.Directory
	System   *system.Group
	Log      *raftlog.Log
	Replicas *replicas.Set
	Logger   *slog.Logger
}

// Keeper keeps a node's Clock up to date.
type Keeper struct {
	Options
	*clustertime.Clock
	self    string
	catalog *catalog.Catalog
	used    bool          // the system group had a log at startup
	agreed  chan struct{} // closed when the clocks of a quorum were first compared
	mu      struct {      // order: mu, then the Clock's
		sync.Mutex
		queried   map[string]bool                // peers queried since startup, whether or not they responded
		retention catalog.Micros                 // the stored retention clock
		seen      time.Time                      // when this node first saw that value
		overdue   map[catalog.TabletID]time.Time // when each table's oldest range expired, keyed by its first tablet
	}
}

// New returns a Keeper, and resumes the clock at the catalog's time. Call it before the node joins.
func New(clock *clustertime.Clock, o Options) *Keeper {
	c := &Keeper{Options: o, Clock: clock, self: o.System.Self.Node, catalog: o.System.Catalog, agreed: make(chan struct{})}
	c.used = o.Log.HasEntries(system.ID)
	c.Resume(int64(c.catalog.Clock()))
	c.mu.queried = map[string]bool{}
	return c
}

// Run loops until ctx is done.
func (c *Keeper) Run(ctx context.Context) {
	c.resume(ctx)
	var peers sync.WaitGroup
	defer peers.Wait()
	var polled sync.Map // the ids of the peers that have a goroutine
	// A timestamp that is ahead counts one round later, since the clocks may pass it meanwhile.
	// Each round also reads the retention clock, which runs from when this node first sees its
	// stored value.
	for stored := int64(0); ctx.Err() == nil; wait.Sleep(ctx, Interval) {
		for _, node := range c.Nodes.Others() {
			if _, running := polled.LoadOrStore(node, true); !running {
				peers.Go(func() {
					defer polled.Delete(node)
					c.compareWith(ctx, node)
				})
			}
		}
		c.count(c.self)
		c.Observe(stored)
		at := c.Times()
		c.noteOverdue(at)
		stored = c.LatestStored()
		if stored <= int64(at.Timestamp) {
			stored = 0
		}
	}
}

// resume makes timestamps continue from the catalog's. A catalog that was never saved has its time only
// in the log, and without it timestamps would follow any clock.
func (c *Keeper) resume(ctx context.Context) {
	for c.used && c.catalog.Clock() == 0 && ctx.Err() == nil {
		if g := c.System.Member(); g != nil && !g.Replaying() {
			break
		}
		wait.Sleep(ctx, clocksRetry)
	}
	c.Resume(int64(c.catalog.Clock()))
}

// compareWith polls a peer's clock until ctx is done, or the peer has left the cluster.
func (c *Keeper) compareWith(ctx context.Context, node string) {
	for retry := wait.Doubling(clocksRetry, Interval); ctx.Err() == nil && slices.Contains(c.Nodes.IDs(), node); {
		began := time.Now()
		r, err := clockMethod.Call(ctx, c.Log, node, peer.None{})
		if err == nil {
			c.Vote(node, r.Clock, time.Since(began))
		}
		c.count(node)
		c.Observe(r.Timestamp)
		switch {
		case !c.Agreed():
			wait.Sleep(ctx, clocksRetry)
		case err != nil: // its clock may be needed to decide between two that differ
			wait.Sleep(ctx, retry.NextBackOff())
		default:
			wait.Sleep(ctx, Interval)
		}
	}
}

var clockMethod = peer.Method[peer.None, clockReading]{Number: 7, Name: "clock"}

// PeerCalls returns the handler with which other nodes read this node's clock.
func (c *Keeper) PeerCalls() []peer.Handler {
	return []peer.Handler{clockMethod.Handle(func(context.Context, peer.None) (clockReading, error) {
		return clockReading{Clock: c.Own().UnixMicro(), Timestamp: c.Timestamp().UnixMicro()}, nil
	})}
}

// count records that a node was queried, and decides whether the known clocks form a quorum: more
// than half of all nodes or, once all were queried, of the catalog's voters.
func (c *Keeper) count(queried string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.mu.queried[queried] = true
	view, all := c.catalog.Snapshot(), c.Nodes.IDs()
	allQueried := !slices.ContainsFunc(all, func(node string) bool { return !c.mu.queried[node] })
	known := append(c.Voters(), c.self)
	system, ok := view.Tablet(catalog.SystemTablet)
	votersKnown := ok && system.HasQuorum(func(m catalog.Member) bool { return slices.Contains(known, m.Node) })
	before := c.Agreed()
	c.SetQuorum(len(known) > len(all)/2 || allQueried && votersKnown)
	if !before && c.Agreed() {
		close(c.agreed)
	}
}

// LatestStored returns the latest timestamp in the catalog and in this node's running replicas.
func (c *Keeper) LatestStored() int64 {
	latest := int64(c.catalog.Clock())
	for _, r := range c.Replicas.All() {
		latest = max(latest, r.Tablet.LastTimestamp())
	}
	return latest
}

// noteOverdue records since when ranges have been waiting to be dropped.
func (c *Keeper) noteOverdue(at catalog.Times) {
	c.mu.Lock()
	defer c.mu.Unlock()
	view, overdue := c.catalog.Snapshot(), map[catalog.TabletID]time.Time{}
	for _, t := range view.Tables {
		if t.Retain > 0 && len(t.Partitions) > 0 && t.Partitions[0].High <= t.Retained(at.Now) {
			id := t.Partitions[0].Tablets[0]
			overdue[id] = cmp.Or(c.mu.overdue[id], time.Now())
		}
	}
	c.mu.overdue = overdue
}

// OverdueFor returns how long the oldest range of a table has been expired by the time of day.
func (c *Keeper) OverdueFor(t *catalog.Table) time.Duration {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(t.Partitions) > 0 {
		if since, ok := c.mu.overdue[t.Partitions[0].Tablets[0]]; ok {
			return time.Since(since)
		}
	}
	return 0
}

// AwaitAgreed waits until the clocks of a quorum were compared, or ctx is done.
func (c *Keeper) AwaitAgreed(ctx context.Context) {
	select {
	case <-c.agreed:
	case <-ctx.Done():
	}
}

// AwaitAgreedBriefly times out quickly, because a node that reaches only some of its peers must
// still start. Its timestamps follow theirs meanwhile.
func (c *Keeper) AwaitAgreedBriefly(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, peer.CallLimit)
	defer cancel()
	c.AwaitAgreed(ctx)
}

// Times reads all clocks.
func (c *Keeper) Times() catalog.Times {
	c.mu.Lock()
	defer c.mu.Unlock()
	view := c.catalog.Snapshot()
	if c.mu.retention != view.RetentionClock {
		c.mu.retention, c.mu.seen = view.RetentionClock, time.Now()
	}
	now, timestamp := c.Read()
	at := catalog.Times{Now: catalog.Micros(now), Timestamp: catalog.Micros(timestamp)}
	at.Retention = view.RetentionClockAfter(time.Since(c.mu.seen), at.Now, at.Timestamp)
	return at
}
