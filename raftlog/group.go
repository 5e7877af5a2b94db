package raftlog

// Group, one replica of a replicated state machine, and its raft configuration.

import (
	"cmp"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nyala/internal/wait"
)

// GroupID identifies a Raft group: a tablet, or the system group.
type GroupID uint64

// Kind is the type of an entry.
type Kind uint8

const (
	Command    Kind = 1 // proposed data
	Membership Kind = 2 // a membership change; DecodeMembers decodes its Data
)

// Entry is a committed entry. The receiver may retain Data, which is never reused.
type Entry struct {
	Index, Term uint64
	Kind        Kind
	Data        []byte
}

// Durable describes what a state machine has persisted. Index is 0 if it has persisted nothing.
type Durable struct {
	Index, Term  uint64
	Members      []byte // Data of the newest Membership entry at or below Index
	MembersIndex uint64 // its index
}

// Member is a server of a group.
type Member struct {
	Node, Incarnation string
	Voter             bool
}

func (m Member) id() raft.ServerID { return serverID(m.Node, m.Incarnation) }

func serverID(node, incarnation string) raft.ServerID { return raft.ServerID(node + "#" + incarnation) }

func splitServerID(id raft.ServerID) (node, incarnation string) {
	node, incarnation, _ = strings.Cut(string(id), "#")
	return node, incarnation
}

// configuration converts members to raft's form. The address equals the id, because raft records a
// vote by the candidate's address, and the vote must not count for a later incarnation of the same
// node.
func configuration(members []Member) raft.Configuration {
	var c raft.Configuration
	for _, m := range members {
		s := raft.Server{Suffrage: raft.Nonvoter, ID: m.id(), Address: raft.ServerAddress(m.id())}
		if m.Voter {
			s.Suffrage = raft.Voter
		}
		c.Servers = append(c.Servers, s)
	}
	return c
}

func membersOf(c raft.Configuration) []Member {
	var members []Member
	for _, s := range c.Servers {
		node, incarnation := splitServerID(s.ID)
		members = append(members, Member{Node: node, Incarnation: incarnation, Voter: s.Suffrage == raft.Voter})
	}
	return members
}

func decodeConfiguration(b []byte) (c raft.Configuration, err error) {
	defer func() { // the library's only exported decoder panics on invalid input
		if r := recover(); r != nil {
			err = fmt.Errorf("raftlog: members: %v", r)
		}
	}()
	return raft.DecodeConfiguration(b), nil
}

// DecodeMembers reads the Data of a Membership entry.
func DecodeMembers(data []byte) ([]Member, error) {
	c, err := decodeConfiguration(data)
	if err != nil {
		return nil, err
	}
	return membersOf(c), nil
}

// Group is one replica of a replicated group.
//
// It has three goroutines in addition to raft's. The pump passes inbound requests to raft
// (receive.go). The proposer timestamps and proposes entries in log order, and the completer waits
// for their results (propose.go). search runs while it has no leader (campaign.go), and catchUp
// after a start with a long log (replay.go). stop waits for all of them.
type Group struct {
	log     *Log
	id      GroupID
	sm      StateMachine
	replay  replay
	store   *logStore
	snaps   *snapshotStore
	machine *machine
	tr      *transport
	raft    atomic.Pointer[raft.Raft] // nil until start sets it

	proposals    chan *proposal
	futures      chan []*proposal // the proposals of each entry that raft has yet to respond to
	stopping     chan struct{}
	stopped      chan struct{}
	wg           sync.WaitGroup
	truncate     atomic.Bool // the log should be truncated; set by Cut, reset by the housekeeper
	election     election
	arrival      arrival
	transferring atomic.Bool                   // TransferLeadership is in progress, and proposals are rejected
	stamped      atomic.Uint64                 // counts the entries that the proposer has begun to stamp
	fastest      atomic.Pointer[raft.ServerID] // the voter that completed the last confirmation of a read
	watch        watch                         // owned by the housekeeper
	mu           struct {
		sync.Mutex
		running   bool               // start has succeeded
		stopping  bool               // stop was called
		err       error              // why the group failed; set by halt
		open      map[*proposal]bool // proposals awaiting a result
		completed uint64             // counts the stamped entries that raft has responded to
		reads     []waitingRead
	}
}

func newGroup(l *Log, id GroupID, sm StateMachine) *Group {
	g := &Group{log: l, id: id, sm: sm, proposals: make(chan *proposal, proposalsMax), futures: make(chan []*proposal, proposalsMax),
		stopping: make(chan struct{}), stopped: make(chan struct{})}
	g.mu.open = map[*proposal]bool{}
	g.store = newLogStore(g, l.wal.Group(uint64(id)))
	g.snaps = newSnapshotStore(g)
	g.machine = &machine{g: g}
	g.tr = newTransport(g)
	g.election.group = g
	return g
}

// start reconciles the log with the manifest and starts raft. alone is nil unless quorum was lost.
func (g *Group) start(bootstrap []Member, alone *Recovery) error {
	// raft reads the log and its members as it starts, so every change to them comes first.
	if err := g.store.recover(); err != nil {
		return err
	}
	if len(bootstrap) > 0 {
		if err := g.store.bootstrap(bootstrap); err != nil {
			return err
		}
	}
	if alone != nil {
		if err := g.store.forceSingleMember(alone); err != nil {
			return err
		}
	}

	// The replay is measured on the repaired log, and before raft can apply any of it.
	g.beginReplay()
	g.machine.beginAt(g.sm.Durable())
	g.store.beginScan()
	instance, err := raft.NewRaft(g.config(), g.machine, g.store, g.store, g.snaps, g.tr)
	g.store.endScan()
	if err != nil {
		return fmt.Errorf("raftlog: group %d: %w", g.id, err)
	}
	instance.RegisterObserver(raft.NewObserver(nil, false, g.log.observe))

	// The log may have failed while raft started, in which case halt leaves the cleanup to this
	// function. The lock makes sure that either halt sees a running group, or its error is seen
	// here.
	g.mu.Lock()
	failed := g.mu.err
	if failed == nil {
		g.mu.running = true
		g.raft.Store(instance)
		g.wg.Go(g.tr.pump)
		g.wg.Go(g.propose)
		g.wg.Go(g.complete)
		if !g.replay.all.Load() {
			g.wg.Go(g.catchUp)
		}
	}
	g.mu.Unlock()
	if failed != nil { // halt has closed the transport
		return errors.Join(failed, instance.Shutdown().Error())
	}
	return nil
}

// config disables raft's own timers, snapshots and log truncation. raft starts from the manifest
// (machine.Snapshot).
func (g *Group) config() *raft.Config {
	t := g.log.o.Timings
	c := raft.DefaultConfig()
	c.LocalID = g.log.self
	c.HeartbeatTimeout, c.ElectionTimeout, c.LeaderLeaseTimeout = never, never, never
	c.PreVoteDisabled = true // wouldWin runs it
	c.CommitTimeout = t.Commit
	if watched := g.log.o.Watched; watched != 0 && watched != g.id {
		c.CommitTimeout = t.commitLater()
	}
	c.MaxAppendEntries = g.log.appendMax()
	c.BatchApplyCh = true
	c.ShutdownOnRemove = false // the catalog stops a removed replica
	c.TrailingLogs, c.SnapshotThreshold = math.MaxUint64, math.MaxUint64
	c.SnapshotInterval = never
	c.NoSnapshotRestoreOnStart = true
	c.NoLegacyTelemetry = true
	c.Logger = newHCLogger(g.log.logger.With("group", uint64(g.id)), &g.log.warnings)
	return c
}

// appendMax returns the maximum number of entries per append.
func (l *Log) appendMax() int { return cmp.Or(l.o.AppendMax, appendEntriesMax) }

// running returns the raft instance, or nil before it has started.
func (g *Group) running() *raft.Raft { return g.raft.Load() }

// stop stops the group and waits for all its goroutines. It is idempotent.
//
// When raft shuts down, it never responds to proposals that it has not dequeued. So stop first
// closes the intake and the transport, and makes a leader step down. raft then responds to all
// remaining proposals, because it dequeues them in every state. Only then is raft shut down.
func (g *Group) stop() {
	g.mu.Lock()
	first := !g.mu.stopping
	g.mu.stopping = true
	g.mu.Unlock()
	if !first {
		<-g.stopped
		return
	}
	close(g.stopping)
	g.tr.close()
	g.log.detector.version.Add(1)
	if r := g.running(); r != nil {
		g.drain(r)
		if err := r.Shutdown().Error(); err != nil {
			g.log.logger.Warn("raft shutdown failed", "group", g.id, "err", err)
		}
	}
	close(g.stopped)
}

// drain waits for the group's goroutines. raft may win an election meanwhile, so it is told to step
// down repeatedly.
func (g *Group) drain(r *raft.Raft) {
	done := make(chan struct{})
	go func() {
		g.wg.Wait()
		close(done)
	}()
	for wait.SleepUnless(done, g.log.o.Timings.Heartbeat/10) {
		if r.State() == raft.Leader {
			g.tr.consumer <- raft.RPC{Command: leaderlessAppend(r.CurrentTerm()), RespChan: make(chan raft.RPCResponse, 1)}
		}
	}
}

// spawn runs f in a goroutine that stop waits for. It returns false if the group is stopping.
func (g *Group) spawn(f func()) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	if !g.mu.stopping {
		g.wg.Go(f)
	}
	return !g.mu.stopping
}

// halt is called when the group's log fails, where raft would crash the process. It has the group stopped
// asynchronously, and returns once raft's messages can no longer leave this node. raft continues for a
// moment, so StoreLogs and ApplyBatch check Err (rule 18).
func (g *Group) halt(err error) {
	g.mu.Lock()
	if g.mu.err == nil {
		g.mu.err = err
	}
	running := g.mu.running
	g.mu.Unlock()
	if !running { // start is still running; it will see the error and clean up
		g.tr.close()
		return
	}
	g.log.stopFailed(g, err)
	<-g.tr.closed
}

// Err returns why the group failed: its log could not be read or written.
func (g *Group) Err() error {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.mu.err
}

// ID returns the group's id.
func (g *Group) ID() GroupID { return g.id }

// Leader returns the leader's node as far as this replica knows.
func (g *Group) Leader() (node string, known bool) {
	r := g.running()
	if r == nil {
		return "", false
	}
	if node, ok := g.election.otherLeader(); ok {
		return node, true
	}
	if r.State() == raft.Leader {
		return g.log.o.Node, true
	}
	if c := g.election.liveLeader(time.Now(), g.log.silenceLimit()); c != nil && !g.tr.isClosed() {
		return c.node, true
	}
	return "", false
}

// IsLeader reports whether this replica believes that it is the leader. Another may already have
// been elected.
func (g *Group) IsLeader() bool {
	r := g.running()
	if r == nil || r.State() != raft.Leader {
		return false
	}
	_, other := g.election.otherLeader()
	return !other
}

// Applied returns the index of the last entry that the local state machine has applied, or skipped
// when it became durable.
func (g *Group) Applied() uint64 { return max(g.machine.applied.Load(), g.sm.Durable().Index) }

// Members returns the latest membership known to this replica, committed or not.
func (g *Group) Members() []Member { return membersOf(raft.Configuration{Servers: g.servers()}) }

func (g *Group) servers() []raft.Server {
	r := g.running()
	if r == nil {
		return nil
	}
	return r.GetConfiguration().Configuration().Servers
}

// Cut signals that the state machine's durable index has advanced, so that the entries below it can
// be deleted. It does not wait for the deletion.
func (g *Group) Cut() {
	g.truncate.Store(true)
	g.log.wakeHousekeeper()
}

// GroupStatus describes one replica.
type GroupStatus struct {
	Group           GroupID
	State           string // Follower, Candidate, Leader, Shutdown
	Leader          string // node
	Term            uint64
	First, Last     uint64       // bounds of the log on disk; 0 if it is empty
	Commit, Applied uint64       // Applied counts only entries passed to the state machine
	Handled         uint64       // like Applied, but including no-ops and barriers
	Durable         uint64       // the state machine's durable index
	Peers           []PeerStatus // set on the leader only
}

// PeerStatus is what a leader knows about another member.
type PeerStatus struct {
	Member
	Match      uint64        // highest index known to be replicated to it
	Lag        uint64        // number of entries it lacks
	Contact    time.Duration // time since its last response, or since this node became leader
	Unheard    bool          // it has not responded since this node became leader
	Stalled    time.Duration // time since it last accepted an append; 0 if it is caught up
	Installing bool          // it is being sent a manifest
}

// Status describes the replica.
func (g *Group) Status() GroupStatus {
	status := GroupStatus{Group: g.id, State: "Shutdown", Durable: g.sm.Durable().Index, Applied: g.Applied()}
	r := g.running()
	if r == nil {
		return status
	}

	select {
	case <-g.stopped: // raft becomes a follower again if it handles one more request as it shuts down
	default:
		status.State = r.State().String()
	}
	status.Term = r.CurrentTerm()
	status.Commit = r.CommitIndex()
	status.Handled = r.AppliedIndex()
	status.First, status.Last = g.store.wal.First(), g.store.wal.Last()
	status.Leader, _ = g.Leader()
	if status.Leader != "" && r.State() == raft.Candidate { // see passCampaign
		status.State = raft.Follower.String()
	}

	// Only a leader knows how far the other members are.
	if r.State() != raft.Leader {
		return status
	}
	now := time.Now()
	for _, member := range g.Members() {
		if member.id() == g.log.self {
			continue
		}
		progress := g.tr.progressOf(member.id(), status.Term)
		peer := PeerStatus{Member: member, Match: progress.match, Unheard: progress.heard().IsZero(), Installing: progress.installing > 0}
		if contact := later(progress.heard(), progress.since); !contact.IsZero() {
			peer.Contact = now.Sub(contact)
		}

		if last := r.LastIndex(); progress.match < last {
			peer.Lag = last - progress.match
			peer.Stalled = now.Sub(later(progress.appended, progress.since))
		}
		status.Peers = append(status.Peers, peer)
	}
	return status
}

func later(a, b time.Time) time.Time {
	if a.After(b) {
		return a
	}
	return b
}

var (
	// ErrUnavailable means that a proposal was not applied and never will be. Retry later.
	ErrUnavailable = errors.New("raftlog: unavailable")
	// ErrUnknown means that a proposal may have been applied, or may still be.
	ErrUnknown = errors.New("raftlog: outcome unknown")
	// ErrStopped means that the group or the log is stopped. As with ErrUnavailable, nothing was
	// applied.
	ErrStopped = errors.New("raftlog: stopped")
)

// pause waits for d, and reports whether the group is still running.
func (g *Group) pause(d time.Duration) bool { return wait.SleepUnless(g.stopping, d) }
