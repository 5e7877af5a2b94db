package raftlog

// What a voter answers a candidate, beyond what raft says.

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// answerVote lets raft answer a candidate that asks for a vote, or whether it would get one. Beyond
// that, a leader that is silent here does not count, a yes is remembered, and this replica stands
// for election itself if the candidate cannot win.
func (e *election) answerVote(q any) (answer any, err error) {
	if err := e.mayVote(); err != nil {
		return nil, err
	}
	e.admitUnknown(q)
	if e.leaderSilent() {
		e.hideLeader(q)
	}
	answer, err = e.group.tr.pass(q, nil)
	e.rememberPromise(q, answer)
	e.standInstead(q, answer)
	return answer, err
}

// mayVote keeps rule 15. A replica that was removed and deleted may join again, with the same server id.
// It has forgotten what it acknowledged. A member that lags still counts it as a voter, and the two
// would elect a second leader. So a replica that joins votes only when its log is past any removal.
func (e *election) mayVote() error {
	g := e.group
	if g.log.o.VotesFrom == nil {
		return nil
	}
	last, _ := g.Last()
	if from := g.log.o.VotesFrom(g.id); last < from {
		return fmt.Errorf("raftlog: group %d: %s is joining: it has entries up to %d, and votes from %d on", g.id, g.log.o.Node, last, from)
	}
	return nil
}

// admitUnknown keeps rule 16. raft refuses a candidate that is no voter by the log here. If the
// candidate has more of the log, it may have become one in entries that this replica lacks. Then no
// leader could ever bring them. So the request gets the id of a known voter: raft looks at the id for
// this check alone, and gives its vote to the address.
func (e *election) admitUnknown(q any) {
	var from *raft.RPCHeader
	var candidate entryID
	switch q := q.(type) {
	case *raft.RequestVoteRequest:
		from, candidate = &q.RPCHeader, entryID{q.LastLogIndex, q.LastLogTerm}
	case *raft.RequestPreVoteRequest:
		from, candidate = &q.RPCHeader, entryID{q.LastLogIndex, q.LastLogTerm}
	}
	g := e.group
	voters := slices.DeleteFunc(g.Members(), func(m Member) bool { return !m.Voter })
	known := slices.ContainsFunc(voters, func(m Member) bool { return m.id() == raft.ServerID(from.ID) })
	if !known && len(voters) > 0 && candidate.after(g.lastEntry()) && !g.log.o.test.without(16) {
		from.ID = []byte(voters[0].id())
	}
}

// after tells whether a log that ends with this entry has more than one that ends with the other.
func (e entryID) after(other entryID) bool {
	return e.term > other.term || e.term == other.term && e.index > other.index
}

// leaderSilent tells whether this replica stands for election, or follows a leader whose process
// has ended, or heard nothing from it for three quarters of a heartbeat limit. A candidate has
// waited for a whole limit, but the last heartbeat may have come here a little later than there.
func (e *election) leaderSilent() bool {
	l, r := e.group.log, e.group.running()
	if r == nil {
		return false
	}
	switch r.State() {
	case raft.Follower:
	case raft.Candidate: // raft may still name the leader that it gave up
		return true
	default:
		return false
	}
	// Entries that the leader sent before its end may still arrive, and look like a sign of life.
	if p := l.knownPeer(followed(r)); p != nil && p.ended.Load() {
		return true
	}
	return time.Since(r.LastContact()) > l.o.Timings.Heartbeat*3/4
}

// hideLeader makes raft answer as if this replica knew no leader. By itself raft refuses all
// candidates until its own timer fires, up to three heartbeat limits after the last heartbeat. A
// candidate that was refused waits for another one or two.
func (e *election) hideLeader(q any) {
	switch q := q.(type) {
	case *raft.RequestVoteRequest:
		q.LeadershipTransfer = true // raft then does not check whether there is a leader, and does no more with it
	case *raft.RequestPreVoteRequest:
		if leader, _ := e.group.running().LeaderWithID(); leader != "" {
			q.RPCHeader.Addr = []byte(leader) // raft answers the leader itself, and knows it by this alone
		}
	}
}

// standInstead makes this replica a candidate if it has just refused its vote to one that has less
// of the log. Only this replica can win then; without this both would wait for their timers.
func (e *election) standInstead(q, answer any) {
	var candidate entryID
	switch q := q.(type) {
	case *raft.RequestVoteRequest:
		if a, ok := answer.(*raft.RequestVoteResponse); !ok || a.Granted || a.Term != q.Term {
			return
		}
		candidate = entryID{q.LastLogIndex, q.LastLogTerm}
	case *raft.RequestPreVoteRequest:
		if a, ok := answer.(*raft.RequestPreVoteResponse); !ok || a.Granted || a.Term != q.Term {
			return
		}
		candidate = entryID{q.LastLogIndex, q.LastLogTerm}
	}
	r := e.group.running()
	if r != nil && e.group.lastEntry().after(candidate) {
		e.stand(event{cause: candidateBehind, term: r.CurrentTerm() + 1})
	}
}

// promise is a yes to a pre-vote.
type promise struct {
	term uint64 // of the election to come
	at   time.Time
}

// rememberPromise notes a yes to a pre-vote. Only the first one in a term counts. Else a candidate
// that does not hear the answers, and asks again and again, would hold up this replica for ever. A
// replica that asks for votes itself after a start promises nothing to those behind it in the
// order.
func (e *election) rememberPromise(q, answer any) {
	asked, ok := q.(*raft.RequestPreVoteRequest)
	a, answered := answer.(*raft.RequestPreVoteResponse)
	if !ok || !answered || !a.Granted {
		return
	}
	g := e.group
	candidate, _ := splitServerID(raft.ServerID(asked.RPCHeader.ID))
	if e.asking.Load() && g.turnAfterStart(candidate) > g.turnAfterStart(g.log.o.Node) {
		return
	}
	if p := e.promised.Load(); p == nil || p.term < asked.Term {
		e.promised.Store(&promise{asked.Term, time.Now()})
	}
}

// keepsPromise tells whether this replica promised its vote for a term, or a later one, so lately
// that the candidate may still be busy with its election.
func (e *election) keepsPromise(term uint64) bool {
	p, l := e.promised.Load(), e.group.log
	return p != nil && p.term >= term && time.Since(p.at) < 2*l.o.Timings.Heartbeat+l.turnTime()
}
