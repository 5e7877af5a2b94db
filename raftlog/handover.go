package raftlog

// Leaders that cannot lead hand over; and who leads while raft here does not know.

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A leader whose disk hangs stops its group: raft's main loop waits in the write, so it neither
// commits nor steps down, while its heartbeats go on and keep the others from electing a leader.
// Such a node therefore asks the best follower of each group to stand for election, long before the
// WAL's own limit ends the node. raft allows that at any time, and nothing need be written here for
// it. Callers are told that the fate of their proposals is unknown. Until its writes are quick
// again the node neither stands for election nor is offered leadership.
//
// Another member may lead already while raft here waits, for instance if the disk hung while
// leadership was being handed over. Then no follower is left that could take over, and raft here
// still believes in the old leader. So incoming heartbeats are noted (claimedLeader) before raft
// looks at them.
const (
	leaderlessMax = 10 * time.Second // without a leader for longer, a node with a slow disk stands for election
	offerPause    = time.Second      // before the next follower is asked to take over
)

var errSlow = errors.New("raftlog: the disk of this node is slow")

// handover is a request to take over that this node sent without the knowledge of raft here.
type handover struct {
	term uint64
	to   Member
	at   time.Time
}

// claimedLeader is a leader as its heartbeat names it.
type claimedLeader struct {
	term   uint64
	node   string
	logged atomic.Bool // handOver has logged it
}

// noteLeader remembers the leader of the highest term.
func (e *election) noteLeader(c *claimedLeader) {
	for {
		old := e.newest.Load()
		if old != nil && old.term >= c.term || e.newest.CompareAndSwap(old, c) {
			return
		}
	}
}

// newerLeader is the leader of a term that raft here has not reached, or nil if none is known.
func (e *election) newerLeader(r *raft.Raft) *claimedLeader {
	if c := e.newest.Load(); c != nil && c.term > r.CurrentTerm() {
		return c
	}
	return nil
}

// otherLeader is the node that leads where raft here is wrong about it: the leader of a later term,
// or the member that agreed to take over. The latter counts only while the disk here is slow. If
// that member was not elected, this node goes on leading.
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

// likelyLeader guesses who leads while raft here knows nobody: the member that took over last.
// raft's main loop may be busy with one slow write after the other.
func (e *election) likelyLeader() (node string, known bool) {
	if h := e.accepted.Load(); h != nil && time.Since(h.at) < 3*slowMemory {
		return h.to.Node, true
	}
	return "", false
}

// lookForSuccessor adds to s what a leader knows that may have to hand over.
func (e *election) lookForSuccessor(s *situation, r *raft.Raft, ev event) {
	g, term, t := e.group, r.CurrentTerm(), e.group.log.o.Timings
	if e.newerLeader(r) != nil {
		s.facts |= newLeader
	}
	offered := e.offered.Load()
	if offered != nil && offered.term != term {
		offered = nil
	}
	if ev.cause == diskHangs && offered != nil && time.Since(offered.at) < offerPause ||
		ev.cause == followerStuck && !e.gaveUp.IsZero() && time.Since(e.gaveUp) < 8*t.Watchdog {
		s.facts |= triedLately
	}
	for _, m := range g.Members() {
		if m.id() == g.log.self || m.Node == ev.node {
			continue
		}
		p := g.tr.progressOf(m.id(), term)
		s.followers = append(s.followers, follower{
			Member: m, match: p.match, silent: time.Since(later(p.beaten, p.appended)) > 2*t.Heartbeat,
			slow: g.log.peerSlow(m.Node), asked: offered != nil && offered.to == m,
		})
	}
}

// peerSlow tells whether another node said that its disk is slow.
func (l *Log) peerSlow(node string) bool {
	p := l.knownPeer(node)
	return p != nil && p.slow.Load()
}

// handOverWhileSlow is a goroutine of the log. While the disk of this node is slow, it hands over
// the groups that the node leads. Log.Close waits for it.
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

// handOver asks another member to take over if this one leads and its disk is slow.
func (e *election) handOver() {
	g, r := e.group, e.group.running()
	d := decide(e.assess(event{cause: diskHangs}))
	switch d.does {
	case keepsLeading:
		const message = "disk is slow, and no other voter can lead"
		if ok, alike := g.log.warnings.admit(message); ok { // a full disk may be as slow for days
			g.log.logger.Warn(message, "group", g.id, "alike_since_last", alike)
		}
	case stepsBack:
		if c := e.newerLeader(r); c != nil && !c.logged.Swap(true) {
			g.log.logger.Warn("disk is slow, and another leads already", "group", g.id, "leader", c.node, "term", c.term)
		}
		g.answerAll()
	case handsOver:
		h := &handover{r.CurrentTerm(), d.to, time.Now()}
		g.mu.Lock()
		defer g.mu.Unlock()
		if g.mu.stopping {
			return
		}
		e.offered.Store(h)
		g.wg.Go(func() { e.offer(h) })
	}
}

// offer asks a member to take over. If that agrees, all proposals that wait here are answered.
func (e *election) offer(h *handover) {
	g := e.group
	if err := g.tr.TimeoutNow(h.to.id(), raft.ServerAddress(h.to.id()), nil, &raft.TimeoutNowResponse{}); err != nil {
		g.log.logger.Warn("disk is slow, but another node did not take over", "group", g.id, "node", h.to.Node, "err", err)
		return
	}
	g.log.logger.Warn("disk is slow, another node takes over", "group", g.id, "to", h.to.Node)
	g.log.counters.transfers.Add(1)
	e.unnoticed.Store(h)
	e.accepted.Store(h)
	g.answerAll()
}

// answerAll answers all proposals of the group. raft cannot while its main loop waits for the disk.
func (g *Group) answerAll() {
	g.mu.Lock()
	var all []*proposal
	for p := range g.mu.open {
		all = append(all, p)
	}
	g.mu.Unlock()
	for _, p := range all {
		if p.state.CompareAndSwap(proposalWaits, proposalWithdrawn) {
			g.finish(p, nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, ErrUnavailable, errSlow))
			continue
		}
		<-p.stamped
		g.log.uncertain.add(p.data)
		g.finish(p, nil, fmt.Errorf("raftlog: group %d: %w: %w", g.id, ErrUnknown, errSlow))
	}
}

// giveUp hands leadership over because a follower that is alive gets no entries. The watchdog
// (watchFollowers) calls it.
func (e *election) giveUp(stuck Member, match, last uint64) {
	g := e.group
	d := decide(e.assess(event{cause: followerStuck, node: stuck.Node}))
	if d.does != handsOver && d.does != keepsLeading {
		return
	}
	e.gaveUp = time.Now()
	if d.does == keepsLeading {
		g.log.logger.Error("follower is stuck, and no other voter can lead", "group", g.id, "follower", stuck.Node, "match", match, "last", last)
		return
	}
	g.log.logger.Error("follower is stuck, leadership is given up", "group", g.id, "follower", stuck.Node, "match", match, "last", last, "to", d.to.Node)
	g.log.counters.transfers.Add(1)
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.stopping {
		return
	}
	g.wg.Go(func() {
		if err := g.TransferLeadership(context.Background(), d.to.Node); err != nil {
			g.log.logger.Error("leadership could not be given up", "group", g.id, "err", err)
		}
	})
}

// TransferLeadership makes the voter on another node the leader, if that has nearly all entries
// (rule 10). It returns when this node sees that leader, or another one in a later term, at the
// latest after Timings.Transfer.
//
// It does not use raft's own transfer. A leader that steps down during one waits for ever for a
// goroutine that has ended; when it leads again it refuses every write, because it still believes
// in the transfer. Here the proposer refuses writes, at most as long as this call lasts.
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

// transfer refuses writes only once the target has all entries from before the call. One that has just
// stopped or started lacks few, and may take none for seconds.
func (g *Group) transfer(ctx context.Context, r *raft.Raft, target Member) error {
	term, before, leader := r.CurrentTerm(), r.LastIndex(), raft.ServerID("")
	// With a slow disk the election would take long, and nobody could write meanwhile.
	unfit := func() bool {
		return (g.log.peerSlow(target.Node) || !g.log.Connected(target.Node)) && !g.log.o.test.without(10)
	}
	over := func(index uint64) bool {
		return g.tr.progressOf(target.id(), r.CurrentTerm()).match >= index || r.State() != raft.Leader || unfit()
	}
	if err := g.waitUntil(ctx, func() bool { return over(before) || g.log.o.test.without(10) }); err != nil {
		return err
	}
	if !g.transferring.CompareAndSwap(false, true) {
		return fmt.Errorf("another one is under way: %w", ErrUnavailable)
	}
	defer g.transferring.Store(false)
	err := g.waitUntil(ctx, func() bool { return over(r.LastIndex()) })
	if err == nil && r.State() == raft.Leader && !unfit() {
		err = g.tr.TimeoutNow(target.id(), raft.ServerAddress(target.id()), nil, &raft.TimeoutNowResponse{})
	}
	if err == nil {
		err = g.waitUntil(ctx, func() bool {
			_, leader = r.LeaderWithID()
			return leader == target.id() || leader != "" && r.CurrentTerm() > term || unfit()
		})
	}
	switch {
	case err != nil || leader == target.id():
	case leader != "" && r.CurrentTerm() > term:
		err = fmt.Errorf("%s was elected: %w", leader, ErrUnavailable)
	default:
		err = fmt.Errorf("its disk is slow, or it is away: %w", ErrLagging)
	}
	return err
}

// waitUntil waits until done, ctx or the group ends it.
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
