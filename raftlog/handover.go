package raftlog

// Leadership transfer, and tracking of a leader that the local raft does not know yet.

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// A leader whose disk hangs stalls its group. raft's main loop blocks in the write, so it neither
// commits nor steps down, while its heartbeats continue and prevent an election. Such a node
// therefore tells the best follower of each group to campaign, long before the WAL's own timeout
// stops the node. Raft allows this at any time, and it needs no local write. Callers are told that
// the outcome of their proposals is unknown. Until its writes are fast again, the node neither
// campaigns nor is offered leadership.
//
// Another member may already lead while the local raft is blocked, for example if the disk hung
// during a leadership transfer. Then there is no follower left to take over, and the local raft
// still believes in the old leader. Leaders are therefore recorded (claimedLeader) before raft
// processes their requests.
const (
	leaderlessMax = 10 * time.Second // after this long without a leader, a node campaigns despite a slow disk
	offerPause    = time.Second      // delay before leadership is offered to the next follower
)

var errSlow = errors.New("raftlog: this node's disk is slow")

// handover is a leadership transfer that this node requested without involving the local raft.
type handover struct {
	term uint64
	to   Member
	at   time.Time
}

// newerLeader returns the leader of a term that the local raft has not reached, or nil.
func (e *election) newerLeader(r *raft.Raft) *claimedLeader {
	if c := e.newest.Load(); c != nil && c.term > r.CurrentTerm() {
		return c
	}
	return nil
}

// otherLeader returns the actual leader when the local raft's view is stale: the leader of a later
// term, or the member that agreed to take over. The latter counts only while the local disk is
// slow. If that member was not elected, this node remains the leader.
func (e *election) otherLeader() (node string, ok bool) {
	r := e.group.running()
	if r == nil {
		return "", false
	}
	if c := e.newerLeader(r); c != nil {
		return c.node, true
	}
	h := e.unnoticed.Load()
	if h == nil {
		return "", false
	}
	if r.State() != raft.Leader || r.CurrentTerm() != h.term || !e.group.log.Slow() {
		e.unnoticed.CompareAndSwap(h, nil)
		return "", false
	}
	return h.to.Node, true
}

// likelyLeader guesses the leader when the local raft knows none: the member that last took over.
// raft's main loop may be busy with a series of slow writes.
func (e *election) likelyLeader() (node string, known bool) {
	if h := e.accepted.Load(); h != nil && time.Since(h.at) < 3*slowMemory {
		return h.to.Node, true
	}
	return "", false
}

// findSuccessor adds to s what a leader needs to know to decide on a transfer.
func (e *election) findSuccessor(s *situation, r *raft.Raft, ev event) {
	g := e.group
	term := r.CurrentTerm()
	t := e.group.log.o.Timings
	if e.newerLeader(r) != nil {
		s.facts |= newLeader
	}
	offered := e.offered.Load()
	if offered != nil && offered.term != term {
		offered = nil
	}
	offeredRecently := ev.cause == diskHangs && offered != nil && time.Since(offered.at) < offerPause
	gaveUpRecently := ev.cause == followerStuck && !e.gaveUp.IsZero() && time.Since(e.gaveUp) < 8*t.Watchdog
	if offeredRecently || gaveUpRecently {
		s.facts |= triedRecently
	}
	for _, m := range g.Members() {
		if m.id() == g.log.self || m.Node == ev.node {
			continue
		}
		p := g.tr.progressOf(m.id(), term)
		s.followers = append(s.followers, follower{
			Member: m, match: p.match, silent: time.Since(p.heard()) > 2*t.Heartbeat,
			slow:  g.log.peerSlow(m.Node) || (ev.cause == diskHangs && g.log.peerStarved(m.Node)),
			asked: offered != nil && offered.to == m,
		})
	}
}

// peerSlow reports whether another node has reported a slow disk.
func (l *Log) peerSlow(node string) bool {
	p := l.knownPeer(node)
	return p != nil && p.slow.Load()
}

// peerStarved reports whether another node has reported long waits for a CPU.
func (l *Log) peerStarved(node string) bool {
	p := l.knownPeer(node)
	return p != nil && p.starved.Load()
}

// handOverWhileSlow runs in a goroutine of the log. While this node's disk is slow, it transfers
// away the node's leaderships. Log.Close waits for it.
func (l *Log) handOverWhileSlow() {
	for {
		select {
		case <-l.diskHangs:
		case <-l.ctx.Done():
			return
		}
		for l.Slow() {
			for _, g := range l.Groups() {
				g.election.handOver()
			}
			if !l.pause(offerPause / 2) {
				return
			}
		}
	}
}

// handOver transfers leadership if this replica leads and its disk is slow.
func (e *election) handOver() {
	g := e.group
	r := e.group.running()
	d := decide(e.assess(event{cause: diskHangs}))
	switch d.does {
	case keepsLeading:
		const message = "disk is slow, and no other voter can lead"
		if ok, alike := g.log.warnings.admit(message); ok { // a full disk may stay this slow for days
			g.log.logger.Warn(message, "group", g.id, "short_of_cpu", g.log.Starved(), "alike_since_last", alike)
		}
	case stepsBack:
		if c := e.newerLeader(r); c != nil && !c.logged.Swap(true) {
			g.log.logger.Warn("disk is slow, and another node is already the leader", "group", g.id, "leader", c.node, "term", c.term)
		}
		g.failProposals()
	case handsOver:
		h := &handover{term: r.CurrentTerm(), to: d.to, at: time.Now()}
		e.offered.Store(h)
		g.spawn(func() { e.offer(h) })
	}
}

// offer tells a member to take over. If the member agrees, all pending local proposals fail.
func (e *election) offer(h *handover) {
	g := e.group
	if err := g.tr.TimeoutNow(h.to.id(), raft.ServerAddress(h.to.id()), nil, &raft.TimeoutNowResponse{}); err != nil {
		g.log.logger.Warn("disk is slow, but another node did not take over", "group", g.id, "node", h.to.Node, "err", err)
		return
	}
	g.log.logger.Warn("disk is slow, transferring leadership", "group", g.id, "to", h.to.Node)
	g.log.counters.transfers.Add(1)
	e.unnoticed.Store(h)
	e.accepted.Store(h)
	g.failProposals()
}

// failProposals fails all pending proposals of the group. raft cannot do so while its main loop is
// blocked on the disk.
func (g *Group) failProposals() {
	g.mu.Lock()
	all := slices.Collect(maps.Keys(g.mu.open))
	g.mu.Unlock()
	for _, p := range all {
		if p.withdraw() {
			g.finish(p, nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, ErrUnavailable, errSlow))
			continue
		}
		<-p.stamped
		g.log.uncertain.add(p.data)
		g.finish(p, nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, ErrUnknown, errSlow))
	}
}

// giveUp transfers leadership because a live follower receives no entries. The watchdog
// (watchFollowers) calls it.
func (e *election) giveUp(stuck Member, match, last uint64) {
	g := e.group
	d := decide(e.assess(event{cause: followerStuck, node: stuck.Node}))
	if d.does != handsOver && d.does != keepsLeading {
		return
	}
	e.gaveUp = time.Now()
	if d.does == keepsLeading {
		g.log.logger.Error("follower is stuck, and no other voter can lead", "group", g.id, "follower", stuck.Node, "match", match,
			"last", last)
		return
	}
	g.log.logger.Error("follower is stuck, leadership is given up", "group", g.id, "follower", stuck.Node, "match", match, "last", last,
		"to", d.to.Node)
	g.log.counters.transfers.Add(1)
	g.spawn(func() {
		if err := g.TransferLeadership(context.Background(), d.to.Node); err != nil {
			g.log.logger.Error("leadership transfer failed", "group", g.id, "err", err)
		}
	})
}

// TransferLeadership transfers leadership to the voter on another node, if that voter is nearly
// caught up (rule 10). It returns once this node sees the target, or another leader in a later
// term, and at the latest after Timings.Transfer.
//
// It does not use raft's own transfer. A leader that steps down during one waits forever for a
// goroutine that has exited. When it leads again, it rejects every write because it still considers
// the transfer in progress. Here, the proposer rejects writes only for the duration of this call.
func (g *Group) TransferLeadership(ctx context.Context, node string) error {
	r := g.running()
	if r == nil || r.State() != raft.Leader {
		return fmt.Errorf("raftlog: group %d: not the leader: %w", g.id, ErrUnavailable)
	}
	var target *Member
	for _, m := range g.Members() {
		if m.Node == node && (m.Voter || g.log.o.test.without(10)) {
			target = &m
		}
	}
	if target == nil {
		return fmt.Errorf("raftlog: group %d: transfer to %s: it is not a voter of the group", g.id, node)
	}
	if target.id() == g.log.self {
		return nil
	}
	if err := g.checkLag(target.id(), transferLagMax); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, min(g.log.o.Timings.Transfer, 6*g.log.o.Timings.Heartbeat))
	defer cancel()
	if err := g.transfer(ctx, r, *target); err != nil {
		return fmt.Errorf("raftlog: group %d: transfer to %s: %w", g.id, node, err)
	}
	return nil
}

// transfer starts to reject writes only once the target has all entries from before the call. A
// target that has just stopped or started lags only slightly, but may accept no entries for
// seconds.
func (g *Group) transfer(ctx context.Context, r *raft.Raft, target Member) error {
	term := r.CurrentTerm()
	lastAtCall := r.LastIndex()

	// With a slow disk the election would take long, and writes would be blocked meanwhile.
	unfit := func() bool {
		return (g.log.peerSlow(target.Node) || !g.log.Connected(target.Node)) && !g.log.o.test.without(10)
	}
	waitIsOver := func(index uint64) bool {
		return g.tr.progressOf(target.id(), r.CurrentTerm()).match >= index || r.State() != raft.Leader || unfit()
	}

	if err := g.waitUntil(ctx, func() bool { return waitIsOver(lastAtCall) || g.log.o.test.without(10) }); err != nil {
		return err
	}

	// The target can only win with the complete log, so the log must stop growing until the target
	// has caught up and campaigned.
	if !g.transferring.CompareAndSwap(false, true) {
		return fmt.Errorf("another transfer is in progress: %w", ErrUnavailable)
	}
	defer g.transferring.Store(false)
	g.awaitProposals(ctx)
	err := g.waitUntil(ctx, func() bool { return waitIsOver(r.LastIndex()) })
	if err == nil && r.State() == raft.Leader && !unfit() {
		err = g.tr.TimeoutNow(target.id(), raft.ServerAddress(target.id()), nil, &raft.TimeoutNowResponse{})
	}

	// Writes stay rejected until the outcome is known. An entry that was appended now would make
	// this log longer than the target's, and cost it this node's vote.
	var leader raft.ServerID
	if err == nil {
		err = g.waitUntil(ctx, func() bool {
			_, leader = r.LeaderWithID()
			return leader == target.id() || (leader != "" && r.CurrentTerm() > term) || unfit()
		})
	}

	switch {
	case err != nil || leader == target.id():
	case leader != "" && r.CurrentTerm() > term:
		err = fmt.Errorf("%s was elected: %w", leader, ErrUnavailable)
	default:
		err = fmt.Errorf("its disk is slow, or it is unreachable: %w", ErrLagging)
	}
	return err
}

// awaitProposals lets the proposals in flight complete, since a leader that steps down loses their
// results. It waits only briefly, because a stuck state machine may be the reason for the transfer.
func (g *Group) awaitProposals(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, g.log.o.Timings.Heartbeat)
	defer cancel()
	g.mu.Lock()
	open := slices.Collect(maps.Keys(g.mu.open))
	g.mu.Unlock()
	_ = g.waitUntil(ctx, func() bool { // the transfer continues either way
		g.mu.Lock()
		defer g.mu.Unlock()
		return !slices.ContainsFunc(open, func(p *proposal) bool { return g.mu.open[p] })
	})
}

// waitUntil waits until done returns true, ctx is done, or the group stops.
func (g *Group) waitUntil(ctx context.Context, done func() bool) error {
	ticker := time.NewTicker(g.log.o.Timings.Heartbeat / 25)
	defer ticker.Stop()
	for !done() {
		select {
		case <-ticker.C:
		case <-ctx.Done():
			return ctx.Err()
		case <-g.stopping:
			return ErrStopped
		}
	}
	return nil
}
