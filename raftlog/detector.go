package raftlog

// The failure detector: decides which leaders and followers are alive, from one contact per node.

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"

	"nyala/internal/wait"
)

// never is the value of raft's own timeouts. Even at a minute, their heartbeats would cost more than
// everything else that an idle group does.
const never = 100 * 365 * 24 * time.Hour

// contact is when a node was last heard on a connection. All groups of its roster share it
// (heartbeat.go), so one message from the node counts for all of them.
type contact struct {
	began time.Time
	after atomic.Int64 // the last message, as the duration since began
}

func newContact() *contact { return &contact{began: time.Now()} }

func (c *contact) renew() {
	if c != nil {
		c.after.Store(int64(time.Since(c.began)))
	}
}

// expire makes the node silent for the groups that still refer to c.
func (c *contact) expire() {
	if c != nil {
		c.after.Store(-int64(never))
	}
}

func (c *contact) last() time.Time {
	if c == nil {
		return time.Time{}
	}
	return c.began.Add(time.Duration(c.after.Load()))
}

// detector replaces raft's timers. One goroutine visits all groups at each heartbeat, which takes no
// message and wakes no other goroutine while they are healthy:
//
//   - A leader that has not heard a quorum within Timings.failure steps down.
//   - Any other replica that has not heard a leader for that long searches for one (campaign.go).
//
// It looks at the state and not at events, so there is nothing that it could miss. Safety does not
// depend on it: a wrong verdict causes or delays an election.
type detector struct {
	wake chan struct{} // capacity 1: a node's process has exited

	// stall is how late the goroutine last woke up. Messages may be waiting to be read for as long,
	// so it is not counted as silence.
	stall atomic.Int64

	// version grows when this node might respond differently to a roster that it has already seen.
	version atomic.Uint64
}

// detect is the detector's goroutine. Log.Close waits for it.
func (l *Log) detect() {
	rosters := map[raft.ServerID]*roster{}
	beat := time.Now().Add(l.o.Timings.beat())
	due, timer := beat, time.NewTimer(l.o.Timings.beat())
	defer timer.Stop()
	for {
		select {
		case <-timer.C:
		case <-l.detector.wake:
		case <-l.ctx.Done():
			return
		}
		now := time.Now()
		if late := now.Sub(due); late >= 0 {
			l.detector.stall.Store(int64(late))
		}
		oldest := now
		for _, g := range l.sortedGroups() {
			if heard := g.check(rosters, now); heard.Before(oldest) {
				oldest = heard
			}
		}
		if !now.Before(beat) {
			beat = now.Add(l.sendHeartbeats(rosters))
		}
		for _, r := range rosters {
			r.next = r.next[:0]
		}
		if due = oldest.Add(l.silenceLimit()); beat.Before(due) {
			due = beat
		}
		timer.Reset(max(time.Until(due), time.Millisecond))
	}
}

// silenceLimit is the silence after which a node counts as failed.
func (l *Log) silenceLimit() time.Duration {
	return l.o.Timings.failure() + time.Duration(l.detector.stall.Load())
}

// ended reports whether a node's process is known to have exited.
func (l *Log) ended(node string) bool {
	p := l.knownPeer(node)
	return p != nil && p.ended.Load()
}

// noteExit is called when a node's process has exited.
func (p *peer) noteExit() {
	if !p.ended.Swap(true) {
		wait.Signal(p.log.detector.wake)
	}
}

// check acts on the silence of a group's leader or followers, and adds a group that this node leads
// to their rosters. It returns when the leader, or a quorum, was last heard, or now if it has acted.
func (g *Group) check(rosters map[raft.ServerID]*roster, now time.Time) (heard time.Time) {
	l, r := g.log, g.running()
	if g.tr.isClosed() {
		return now
	}
	term := r.CurrentTerm()
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		if c := g.election.liveLeader(now, l.silenceLimit()); c != nil {
			return c.contact.Load().last()
		}
		l.detector.version.Add(1) // a leader of an earlier term must learn of this one
		g.election.startSearch()
		return now
	}
	g.election.hear(l.o.Node, term)
	voters := make([]time.Time, 0, 7)
	for _, s := range g.servers() {
		heard := now
		if s.ID != l.self {
			heard = g.tr.lastHeard(s.ID, term)
			if rosters[s.ID] == nil {
				rosters[s.ID] = &roster{}
			}
			rosters[s.ID].next = append(rosters[s.ID].next, leadership{g, term})
		}
		if s.Suffrage == raft.Voter {
			voters = append(voters, heard)
		}
	}
	slices.SortFunc(voters, time.Time.Compare)
	if heard = voters[(len(voters)-1)/2]; now.Sub(heard) < l.silenceLimit() {
		return heard
	}
	g.election.stepDown(term, "a quorum is silent")
	return now
}

// claimedLeader is the leader of a term, known from its heartbeats and appends. The local raft may
// not have reached that term yet.
type claimedLeader struct {
	term    uint64
	node    string
	since   time.Time
	contact atomic.Pointer[contact]
	logged  atomic.Bool // handOver has logged it
}

// hear records that a node leads in a term. It returns nil if the leader of a later term is known.
func (e *election) hear(node string, term uint64) *claimedLeader {
	for {
		old := e.newest.Load()
		if old != nil && old.term == term && old.node == node {
			return old
		}
		if old != nil && old.term > term {
			return nil
		}
		c := &claimedLeader{term: term, node: node, since: time.Now()}
		c.contact.Store(newContact())
		if e.newest.CompareAndSwap(old, c) {
			e.group.log.detector.version.Add(1)
			return c
		}
	}
}

// liveLeader returns the leader of the current or a later term, if that is another node that was
// heard within limit. Entries that it sent before its process exited do not make it alive.
func (e *election) liveLeader(now time.Time, limit time.Duration) *claimedLeader {
	c, l := e.newest.Load(), e.group.log
	if c == nil || c.term < e.group.running().CurrentTerm() || c.node == l.o.Node || now.Sub(c.contact.Load().last()) >= limit ||
		l.ended(c.node) {
		return nil
	}
	return c
}

// stepDown is a request to become a follower without a leader, in a later term or in one that this
// replica leads.
type stepDown struct {
	term uint64
	why  string
}

// stepDown queues that request for the pump, unless one is queued. Its callers repeat it.
func (e *election) stepDown(term uint64, why string) {
	if e.steppingDown.CompareAndSwap(false, true) {
		e.group.tr.queue(&received{rpc: &stepDown{term, why}, reply: func([]byte) { e.steppingDown.Store(false) }})
	}
}

// passStepDown runs on the pump.
func (t *transport) passStepDown(q *stepDown) {
	r := t.group.running()
	term, leads := r.CurrentTerm(), r.State() == raft.Leader
	if q.term < term || q.term == term && !leads {
		return
	}
	if leads {
		t.log.logger.Info("leader steps down", "group", t.group.id, "term", term, "reason", q.why)
	}
	_, _ = t.pass(leaderlessAppend(q.term), nil) // fails only if the group has stopped
}

// leaderlessAppend returns a heartbeat without a sender. raft has no API to end a leadership or a
// candidacy, but this makes it a follower in the given term. It changes neither its log nor its vote.
func leaderlessAppend(term uint64) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{RPCHeader: header(""), Term: term}
}
