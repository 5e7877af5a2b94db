package raftlog

// Vote handling, in addition to raft's.

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// answerVote passes a vote or pre-vote request to raft. It also hides a silent leader from raft,
// records a granted pre-vote, and campaigns itself if the candidate cannot win.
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
	e.campaignInstead(q, answer)
	return answer, err
}

// mayVote enforces rule 15. A replica that was removed and deleted may rejoin with the same server
// id, without the entries that it had acknowledged. A lagging member still counts it as a voter,
// and the two could elect a second leader. So a joining replica votes only once its log is past its
// last removal.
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

// admitUnknown enforces rule 16. raft rejects a candidate that the local log does not list as a
// voter. A candidate with a longer log may have been promoted in entries that this replica lacks,
// and without a leader those would never arrive. So the request is given the id of a known voter.
// raft uses the id only for this check, and grants its vote to the address.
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

// after reports whether a log that ends with e is more up to date than one that ends with other.
func (e entryID) after(other entryID) bool {
	return e.term > other.term || e.term == other.term && e.index > other.index
}

// leaderSilent reports whether this replica is a candidate, or follows a leader that has exited or
// has been silent for three quarters of the heartbeat timeout. A candidate has waited for the full
// timeout, but the last heartbeat may have arrived here slightly later.
func (e *election) leaderSilent() bool {
	l, r := e.group.log, e.group.running()
	if r == nil {
		return false
	}
	switch r.State() {
	case raft.Follower:
	case raft.Candidate: // raft may still report the leader that timed out
		return true
	default:
		return false
	}
	// Entries that the leader sent before it exited may still arrive, and make it look alive.
	if p := l.knownPeer(followed(r)); p != nil && p.ended.Load() {
		return true
	}
	return time.Since(r.LastContact()) > l.o.Timings.Heartbeat*3/4
}

// hideLeader makes raft respond as if this replica knew no leader. On its own, raft rejects all
// candidates until its timer fires, up to three heartbeat timeouts after the last heartbeat. A
// rejected candidate then waits for another one or two.
func (e *election) hideLeader(q any) {
	switch q := q.(type) {
	case *raft.RequestVoteRequest:
		q.LeadershipTransfer = true // its only effect is that raft skips the check for a leader
	case *raft.RequestPreVoteRequest:
		if leader, _ := e.group.running().LeaderWithID(); leader != "" {
			q.RPCHeader.Addr = []byte(leader) // raft does not reject its leader, which it identifies by this address alone
		}
	}
}

// campaignInstead makes this replica a candidate if it has just denied its vote to one with a
// shorter log. Only this replica can win then, and otherwise both would wait for their timers.
func (e *election) campaignInstead(q, answer any) {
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
		e.campaign(event{cause: candidateBehind, term: r.CurrentTerm() + 1})
	}
}

// promise is a granted pre-vote.
type promise struct {
	term uint64 // the term of the upcoming election
	at   time.Time
}

// rememberPromise records a granted pre-vote. Only the first in a term counts. Otherwise a
// candidate that receives no responses and keeps retrying would block this replica forever. A
// replica that is itself polling after a start makes no promise to those after it in the order.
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

// keepsPromise reports whether this replica promised its vote for this or a later term so recently
// that the election may still be running.
func (e *election) keepsPromise(term uint64) bool {
	p, l := e.promised.Load(), e.group.log
	return p != nil && p.term >= term && time.Since(p.at) < 2*l.o.Timings.Heartbeat+l.turnTime()
}
