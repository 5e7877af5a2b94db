package raftlog

// Log: the node's WAL, groups and connections.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nyala/internal/wait"
	"nyala/raftlog/wal"
)

// StateMachine is what a group replicates: a tablet replica, or the catalog. Stamp, Apply and
// Restore are each called from a single goroutine. Durable and Manifest may be called from any.
type StateMachine interface {
	// Stamp is called on the leader, in log order, just before an entry is proposed. It modifies
	// data in place. A stamped entry may still fail to commit.
	Stamp(data []byte)
	// Apply applies committed entries in log order, in memory only, and returns one small result
	// for each.
	Apply(entries []Entry) [][]byte
	// Durable returns the persisted position. It never decreases.
	Durable() Durable
	// Manifest returns the durable state as bytes: small and self-contained.
	Manifest() (Durable, []byte, error)
	// Prepare fetches the files that a manifest needs and that are missing locally. It has no
	// visible effect. It may run concurrently with Apply, and may be called again for a manifest
	// that was never installed.
	Prepare(ctx context.Context, manifest []byte, fetch Fetcher) error
	// Restore durably installs a prepared manifest as the state. It must be fast, because it blocks
	// the group.
	Restore(d Durable, manifest []byte) error
}

// Fetcher opens a file at an offset on the peer that sends a manifest.
type Fetcher func(ctx context.Context, name string, off int64) (io.ReadCloser, error)

// Log is a node's WAL and all the groups on it.
type Log struct {
	o      Options
	self   raft.ServerID
	logger *slog.Logger
	ending atomic.Bool // set by Hurry
	wal    *wal.WAL
	opened time.Time

	ctx            context.Context // done when Close has stopped the groups
	cancel         context.CancelFunc
	wg             sync.WaitGroup
	done           chan struct{} // closed when the node must stop
	truncateWanted chan struct{} // capacity 1: a group's log should be truncated
	inbounds       chan struct{} // semaphore for inbound connections that carry messages
	waiting        waitingConns
	calls          chan struct{} // semaphore for calls being served
	sending        chan struct{} // semaphore for files being sent
	replays        chan struct{} // semaphore for followers replaying a long log after the start
	diskHangs      chan struct{} // capacity 1: a disk write is hanging
	disk           diskSpeed
	detector       detector
	runQueue       runQueue
	warnings       repeatedWarnings // raft's warnings, shared by all groups
	leaders        sync.Map         // by GroupID: the node that last accepted a forwarded proposal
	idleFiles      filePool
	uncertain      uncertain
	gathering      gathering
	runs           runs
	counters       struct{ shifted, installed, sent, transfers, overMemory, elections atomic.Int64 }
	report         atomic.Pointer[[]byte] // set by SetReport
	mu             struct {
		sync.RWMutex // never held across I/O, a callback, or raft
		groups       map[GroupID]*Group
		starting     map[GroupID]bool
		stopped      map[GroupID]time.Time // when StopGroup stopped it, until it starts again
		sorted       []*Group              // the groups by id, or nil after a change; never modified
		peers        map[string]*peer
		connections  map[net.Conn]admitted     // message connections, inbound and outbound
		rejected     map[string]*RejectedError // by node, if its last handshake was rejected
		closed       bool
		err          error
	}
}

// Open opens the WAL and starts listening. Groups are started individually with StartGroup.
func Open(o Options) (*Log, error) {
	if err := o.validate(); err != nil {
		return nil, err
	}
	o.Timings = o.Timings.withDefaults()
	o.SlowWrite = cmp.Or(o.SlowWrite, time.Second)
	if o.Yield == nil {
		o.Yield = runtime.Gosched
	}

	l := &Log{
		o:              o,
		self:           serverID(o.Node, o.Incarnation),
		logger:         o.Logger,
		done:           make(chan struct{}),
		truncateWanted: make(chan struct{}, 1),
		diskHangs:      make(chan struct{}, 1),
		detector:       detector{wake: make(chan struct{}, 1)},
		inbounds:       make(chan struct{}, inboundMax),
		calls:          make(chan struct{}, callsMax),
		sending:        make(chan struct{}, filesMax),
		replays:        make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2)),
	}
	if l.logger == nil {
		l.logger = slog.New(slog.DiscardHandler)
	}
	l.mu.groups = map[GroupID]*Group{}
	l.mu.starting = map[GroupID]bool{}
	l.mu.peers = map[string]*peer{}
	l.mu.connections = map[net.Conn]admitted{}
	l.mu.rejected = map[string]*RejectedError{}
	l.mu.stopped = map[GroupID]time.Time{}

	// The WAL calls back into the log as soon as it writes, so the log is built first.
	w, err := wal.Open(o.FS, o.Dir, wal.Options{SegmentBytes: o.SegmentBytes, CacheBytes: o.CacheBytes, WriteTimeout: o.WriteTimeout,
		PageCache: o.PageCache, OnSync: l.noteWrite, SlowWrite: o.SlowWrite, OnSlow: l.noteHangingWrite, OnFailed: l.stopAll,
		Reached: o.walReached()})
	if err != nil {
		return nil, fmt.Errorf("raftlog: open %s: %w", o.Dir, err)
	}
	l.wal = w
	l.opened = time.Now()

	// Handshakes present this node's identity and runs, so those are read before any connection is
	// accepted.
	if err := errors.Join(l.checkIdentity(), l.openRuns()); err != nil {
		return nil, errors.Join(fmt.Errorf("raftlog: open %s: %w", o.Dir, err), w.Close())
	}

	l.logger.Info("log opened", "member", string(l.self), "cluster", o.Cluster, "dir", o.Dir, "listen", o.Listener.Addr(),
		"page_cache", o.PageCache,
		"segment_bytes", o.SegmentBytes, "cache_bytes", o.CacheBytes, "write_timeout", o.WriteTimeout, "timings", o.Timings)

	l.ctx, l.cancel = context.WithCancel(context.Background())
	l.wg.Go(l.accept)
	l.wg.Go(l.housekeep)
	l.wg.Go(l.detect)
	l.wg.Go(l.handOverWhileSlow)
	return l, nil
}

// Close stops the groups, the connections and the WAL, and waits for every goroutine.
func (l *Log) Close() error {
	l.mu.Lock()
	if l.mu.closed {
		l.mu.Unlock()
		return ErrStopped
	}
	l.mu.closed = true
	l.mu.Unlock()
	l.Hurry()
	l.stopGroups()
	l.cancel()
	err := l.o.Listener.Close()
	l.wg.Wait()
	if l.runs.recorded.Load() != 0 {
		_ = l.saveSeen() // wal.Close returns the same error
	}
	if werr := l.wal.Close(); werr != nil {
		err = werr
	}
	if err != nil {
		return fmt.Errorf("raftlog: close: %w", err)
	}
	return nil
}

// Hurry makes the WAL fail instead of waiting when its disk is full, now or later. It is called
// before shutdown, which cannot complete while groups wait for the WAL. Fetch also fails from now
// on: otherwise a state machine whose disk has failed would query other nodes for every key of the
// remaining entries.
func (l *Log) Hurry() {
	l.ending.Store(true)
	l.wal.Hurry()
}

// pause waits for d, and reports whether the log is still open.
func (l *Log) pause(d time.Duration) bool { return wait.Sleep(l.ctx, d) }

func (l *Log) stopGroups() {
	var wg sync.WaitGroup
	for _, g := range l.Groups() {
		wg.Go(g.stop)
	}
	wg.Wait()
}

// StartGroup starts this node's replica of a group. bootstrap lists the initial members, and must
// be the same on each of them. It is ignored if the replica has any state. A joining replica passes
// nil, and is added by the leader.
func (l *Log) StartGroup(id GroupID, sm StateMachine, bootstrap []Member) (*Group, error) {
	return l.startGroup(id, sm, bootstrap, nil)
}

func (l *Log) startGroup(id GroupID, sm StateMachine, bootstrap []Member, alone *Recovery) (*Group, error) {
	if err := l.reserveGroup(id); err != nil {
		return nil, err
	}
	g := newGroup(l, id, sm)
	err := g.start(bootstrap, alone)
	l.mu.Lock()
	g.election.stopped = l.mu.stopped[id]
	delete(l.mu.stopped, id)
	delete(l.mu.starting, id)
	closed := l.mu.closed || l.mu.err != nil
	if err == nil {
		l.mu.groups[id] = g
		l.mu.sorted = nil
	}
	l.mu.Unlock()
	if err != nil {
		return nil, err
	}
	if closed { // Close may have missed the group
		g.stop()
		return nil, fmt.Errorf("raftlog: start group %d: %w", id, ErrStopped)
	}
	l.detector.version.Add(1)
	g.election.startSearch()
	return g, nil
}

// reserveGroup marks the group as starting.
func (l *Log) reserveGroup(id GroupID) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case l.mu.closed:
		return fmt.Errorf("raftlog: start group %d: %w", id, ErrStopped)
	case l.mu.err != nil:
		return fmt.Errorf("raftlog: start group %d: %w", id, l.mu.err)
	case l.mu.groups[id] != nil || l.mu.starting[id]:
		return fmt.Errorf("raftlog: start group %d: already started", id)
	}
	l.mu.starting[id] = true
	return nil
}

// StopGroup stops this node's replica and waits for it. Its log is kept.
func (l *Log) StopGroup(id GroupID) error {
	g := l.group(id)
	if g == nil {
		return fmt.Errorf("raftlog: stop group %d: not started", id)
	}
	g.stop()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.groups[id] == g {
		delete(l.mu.groups, id)
		l.mu.sorted = nil
		l.mu.stopped[id] = time.Now()
	}
	return nil
}

// DropGroup stops this node's replica, if it is running, and permanently deletes its log.
func (l *Log) DropGroup(id GroupID) error {
	if l.group(id) != nil {
		if err := l.StopGroup(id); err != nil {
			return err
		}
	}
	if err := l.wal.Drop(uint64(id)); err != nil {
		return fmt.Errorf("raftlog: drop group %d: %w", id, err)
	}
	return nil
}

func (l *Log) group(id GroupID) *Group {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.groups[id]
}

// Group returns a started group, or nil.
func (l *Log) Group(id GroupID) *Group { return l.group(id) }

// Groups returns the started groups by id.
func (l *Log) Groups() []*Group { return slices.Clone(l.sortedGroups()) }

// sortedGroups is Groups for callers that do not modify the result.
func (l *Log) sortedGroups() []*Group {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.sorted == nil {
		l.mu.sorted = slices.SortedFunc(maps.Values(l.mu.groups), func(a, b *Group) int { return cmp.Compare(a.id, b.id) })
	}
	return l.mu.sorted
}

// peer returns the peer for a node. The first call creates it and starts its goroutine.
func (l *Log) peer(node string) (*peer, error) {
	if p := l.knownPeer(node); p != nil {
		return p, nil
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if p := l.mu.peers[node]; p != nil {
		return p, nil
	}
	if l.ctx.Err() != nil || l.mu.closed {
		return nil, fmt.Errorf("raftlog: node %s: %w", node, ErrStopped)
	}
	p := newPeer(l, node)
	l.mu.peers[node] = p
	l.wg.Go(p.run)
	return p, nil
}

// knownPeer returns the peer for a node, or nil if this node never sent it anything.
func (l *Log) knownPeer(node string) *peer {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.peers[node]
}

// stopAll stops all groups after the WAL has failed. Durability can no longer be guaranteed, so the
// node must exit. Done notifies it.
func (l *Log) stopAll(err error) {
	err = fmt.Errorf("raftlog: the WAL of node %s failed: %w", l.o.Node, err)
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.err != nil || l.mu.closed {
		return
	}
	l.mu.err = err
	close(l.done)
	l.wg.Go(func() {
		l.logger.Error("node failed", "err", err)
		l.stopGroups()
	})
}

// stopFailed stops one group because its log cannot be read.
func (l *Log) stopFailed(g *Group, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mu.err != nil || l.mu.closed {
		return // all groups are being stopped, or StartGroup stops this one
	}
	l.wg.Go(func() {
		l.logger.Error("group failed", "group", g.id, "err", err)
		g.stop()
	})
}

// Done is closed when the node must stop: its WAL failed. Err says why.
func (l *Log) Done() <-chan struct{} { return l.done }

// Err returns why the node must stop, or nil.
func (l *Log) Err() error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.mu.err
}

// Pin is a group that prevents a WAL segment from being recycled.
type Pin = wal.Pin

// Pins returns the oldest WAL segment that each group needs, oldest first.
func (l *Log) Pins() []Pin { return l.wal.Pins() }

// Stats are counters since Open.
type Stats struct {
	WAL        wal.Stats
	Groups     int
	Leaders    int
	Peers      int
	Sent       int64 // manifests opened for sending
	Installed  int64 // manifests passed to raft
	Shifted    int64 // appends shifted to start at the durable index
	Transfers  int64 // leaderships given up by the watchdog
	Elections  int64 // elections that this node started, including transfers to it
	OverMemory int64 // times that entries from other nodes were accepted despite memory pressure
}

// Stats returns the counters.
func (l *Log) Stats() Stats {
	s := Stats{WAL: l.wal.Stats(), Sent: l.counters.sent.Load(), Installed: l.counters.installed.Load(),
		Shifted: l.counters.shifted.Load(), Transfers: l.counters.transfers.Load(), OverMemory: l.counters.overMemory.Load()}
	s.Elections = l.counters.elections.Load()
	for _, g := range l.Groups() {
		s.Groups++
		if g.IsLeader() {
			s.Leaders++
		}
	}
	l.mu.RLock()
	defer l.mu.RUnlock()
	s.Peers = len(l.mu.peers)
	return s
}
