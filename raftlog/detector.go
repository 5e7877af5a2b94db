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

// detector replaces raft's timers. Its goroutine visits the groups, and acts on silence:
//
//   - A leader that has not heard a quorum within Timings.failure steps down.
//   - Any other replica that has not heard a leader for that long searches for one (campaign.go).
//
// If all groups are healthy, it then only watches the few contacts that they rely on, until one of
// those falls silent or version grows. As a backstop, it visits them every backstopBeats anyway.
// Safety does not depend on it: a wrong verdict causes or delays an election.
type detector struct {
	wake chan struct{} // capacity 1: a node's process has exited

	// stall is how late the goroutine last woke up, plus the waits for a CPU (run_queue.go).
	// Messages may be delayed for as long, so it is not counted as silence.
	stall atomic.Int64

	// version grows when a group starts or stops, or its role, term, leader or members change.
	version atomic.Uint64
}

const backstopBeats = 20

// visit is the result of checking all groups once.
type visit struct {
	at      time.Time
	version uint64
	rosters map[raft.ServerID]*roster
	relied  map[*contact]bool // the contacts that were alive, of all groups
	repeat  bool              // a group lacks a leader or a quorum, or has yet to hear them
}

// detect is the detector's goroutine. Log.Close waits for it.
func (l *Log) detect() {
	lastVisit := &visit{rosters: map[raft.ServerID]*roster{}, relied: map[*contact]bool{}}
	timings := l.o.Timings
	nextBeat := time.Now().Add(timings.beat())
	due := nextBeat
	timer := time.NewTimer(timings.beat())
	defer timer.Stop()

	for {
		select {
		case <-timer.C:
		case <-l.detector.wake:
			lastVisit.repeat = true
		case <-l.ctx.Done():
			return
		}

		// If this process was stalled, messages may be waiting unread. The stall is measured before
		// any group is judged, so that it does not count as the silence of other nodes.
		now := time.Now()
		if late := now.Sub(due); late >= 0 {
			cpuWait, _ := l.cpuWait()
			l.detector.stall.Store(int64(late + waitsPerHeartbeat*cpuWait))
		}

		// A visit costs time for each group, so it is skipped while the last one still holds. It
		// comes before the heartbeats, because it updates the rosters that they carry.
		if lastVisit.repeat || lastVisit.version != l.detector.version.Load() || now.Sub(lastVisit.oldest(now)) >= l.silenceLimit() ||
			now.Sub(lastVisit.at) >= backstopBeats*timings.beat() {
			l.visitGroups(lastVisit, now)
		}
		if !now.Before(nextBeat) {
			nextBeat = now.Add(l.sendHeartbeats(lastVisit.rosters))
			l.probeCPU()
		}

		// Waking only for heartbeats would notice a silent node up to one beat late.
		due = lastVisit.oldest(now).Add(l.silenceLimit())
		if nextBeat.Before(due) {
			due = nextBeat
		}
		timer.Reset(max(time.Until(due), time.Millisecond))
	}
}

func (l *Log) visitGroups(v *visit, now time.Time) {
	v.at = now
	v.version = l.detector.version.Load()
	v.repeat = false
	clear(v.relied)
	for _, r := range v.rosters {
		r.next = r.next[:0]
	}
	for _, g := range l.sortedGroups() {
		g.check(v)
	}
	for id, r := range v.rosters {
		if r.sent == nil || !slices.Equal(r.next, r.sent.groups) {
			r.sent = &sentRoster{to: id, groups: slices.Clone(r.next)}
		}
	}
}

// oldest returns when the node that has been silent for longest was last heard.
func (v *visit) oldest(now time.Time) time.Time {
	for c := range v.relied {
		if last := c.last(); last.Before(now) {
			now = last
		}
	}
	return now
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
// to their rosters.
func (g *Group) check(v *visit) {
	l := g.log
	r := g.running()
	if g.tr.isClosed() {
		return
	}

	// The term is read twice, so that it is the one in which this node leads. A follower only needs to
	// know that its leader is alive.
	term := r.CurrentTerm()
	if r.State() != raft.Leader || r.CurrentTerm() != term {
		if c := g.election.liveLeader(v.at, l.silenceLimit()); c != nil {
			v.relied[c.contact.Load()] = true
			return
		}
		v.repeat = true
		g.election.startSearch()
		return
	}

	// A leader that cannot hear a quorum cannot commit, and must let the others elect a new one.
	g.election.hear(l.o.Node, term)
	var voters, heard int
	for _, s := range g.servers() {
		alive := s.ID == l.self || g.checkFollower(v, s.ID, term)
		if s.Suffrage == raft.Voter {
			voters++
			if alive {
				heard++
			}
		}
	}
	if 2*heard <= voters {
		v.repeat = true
		g.election.stepDown(term, "a quorum is silent")
	}
}

// checkFollower adds the group to a follower's roster, and reports whether the follower is alive.
func (g *Group) checkFollower(v *visit, id raft.ServerID, term uint64) (alive bool) {
	if v.rosters[id] == nil {
		v.rosters[id] = &roster{}
	}
	v.rosters[id].next = append(v.rosters[id].next, leadership{group: g, term: term})
	g.tr.updateProgress(id, term, func(p *progress) {
		if p.contact == nil { // it has not responded to a roster yet
			alive = v.at.Sub(later(p.appended, p.since)) < g.log.silenceLimit()
			v.repeat = v.repeat || alive
		} else {
			alive = v.at.Sub(p.contact.last()) < g.log.silenceLimit()
			if alive {
				v.relied[p.contact] = true
			}
		}
	})
	return alive
}

// observe makes the detector notice raft's changes.
func (l *Log) observe(*raft.Observation) (send bool) {
	l.detector.version.Add(1)
	return false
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
	c := e.newest.Load()
	l := e.group.log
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
		e.group.tr.queue(&received{rpc: &stepDown{term: term, why: why}, reply: func([]byte) { e.steppingDown.Store(false) }})
	}
}

// passStepDown runs on the pump.
func (t *transport) passStepDown(q *stepDown) {
	r := t.group.running()
	term := r.CurrentTerm()
	leads := r.State() == raft.Leader
	if q.term < term || (q.term == term && !leads) {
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
