package raftlog

// Vote handling, in addition to raft's.

import (
	"fmt"
	"slices"
	"time"

	"github.com/hashicorp/raft"
)

// answerVote passes a vote or pre-vote request to raft. The failure detector decides whether there is
// a leader, and not raft. It also records a promise, and campaigns itself if the candidate cannot
// win.
func (e *election) answerVote(q any, candidate string) (answer any, err error) {
	if err := e.mayVote(); err != nil {
		return nil, err
	}
	e.admitUnknown(q)
	r := e.group.running()
	switch q := q.(type) {
	case *raft.RequestVoteRequest:
		q.LeadershipTransfer = true // its only effect is that raft skips the check for a leader
	case *raft.RequestPreVoteRequest:
		if e.deniesPreVote(candidate) {
			return &raft.RequestPreVoteResponse{Term: r.CurrentTerm()}, nil
		}
		if leader, _ := r.LeaderWithID(); leader != "" {
			q.RPCHeader.Addr = []byte(leader) // raft does not reject its leader, which it identifies by this address alone
		}
	}
	answer, err = e.group.tr.pass(q, nil)
	e.recordPromise(q, answer, candidate)
	e.campaignInstead(q, answer)
	return answer, err
}

// deniesPreVote reports whether this replica leads, campaigns, or hears another leader. The candidate
// has waited for the full timeout, but the last heartbeat may have arrived here one interval later.
func (e *election) deniesPreVote(candidate string) bool {
	l := e.group.log
	c := e.liveLeader(time.Now(), l.silenceLimit()-l.o.Timings.beat())
	return (c != nil && c.node != candidate) || e.group.running().State() == raft.Leader || e.campaigning()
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
		from = &q.RPCHeader
		candidate = entryID{index: q.LastLogIndex, term: q.LastLogTerm}
	case *raft.RequestPreVoteRequest:
		from = &q.RPCHeader
		candidate = entryID{index: q.LastLogIndex, term: q.LastLogTerm}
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
	return e.term > other.term || (e.term == other.term && e.index > other.index)
}

// campaignInstead makes this replica a candidate if it has just denied its vote to one with a
// shorter log. Only this replica can win then, so it does not wait for its turn.
func (e *election) campaignInstead(q, answer any) {
	var candidate entryID
	switch q := q.(type) {
	case *raft.RequestVoteRequest:
		if a, ok := answer.(*raft.RequestVoteResponse); !ok || a.Granted || a.Term != q.Term {
			return
		}
		candidate = entryID{index: q.LastLogIndex, term: q.LastLogTerm}
	case *raft.RequestPreVoteRequest:
		if a, ok := answer.(*raft.RequestPreVoteResponse); !ok || a.Granted || a.Term != q.Term {
			return
		}
		candidate = entryID{index: q.LastLogIndex, term: q.LastLogTerm}
	}
	g := e.group
	if !g.lastEntry().after(candidate) {
		return
	}

	// A candidate that asks for votes has raised the term, so no leader is left to protect.
	ev := event{cause: candidateBehind, term: g.running().CurrentTerm() + 1}
	if _, isPoll := q.(*raft.RequestPreVoteRequest); !isPoll {
		e.campaign(ev)
		return
	}

	// A poll proves no such thing. There may be a leader that only the two of them do not hear, and each
	// poll would depose it again.
	if decide(e.assess(ev)).does == campaigns {
		g.spawn(func() {
			if e.wouldWin(ev.term, g.log.o.Timings.Heartbeat) {
				e.campaign(ev)
			}
		})
	}
}

// promise is a granted vote or pre-vote.
type promise struct {
	term uint64 // the term that this replica does not campaign for
	at   time.Time
}

// recordPromise records a granted vote or pre-vote. Only the first in a term counts. Otherwise a
// candidate that receives no responses and keeps retrying would block this replica forever. A
// replica that is itself polling makes no promise to those after it in the order. Nor does any
// to its last leader, which may have stepped down because it receives nothing.
func (e *election) recordPromise(q, answer any, candidate string) {
	g := e.group
	term := uint64(0)
	switch a := answer.(type) {
	case *raft.RequestVoteResponse:
		if a.Granted {
			term = a.Term + 1
		}
	case *raft.RequestPreVoteResponse:
		lost := e.newest.Load()
		precedes := (lost != nil && lost.node == candidate) || (e.polling.Load() && g.turn(candidate, "") > g.turn(g.log.o.Node, ""))
		if a.Granted && !precedes {
			term = q.(*raft.RequestPreVoteRequest).Term
		}
	}
	if p := e.openPromise(); p == nil || p.term < term {
		e.promised.Store(&promise{term: term, at: time.Now()})
	}
}

// openPromise returns the last promise, unless a leader has been elected since.
func (e *election) openPromise() *promise {
	p := e.promised.Load()
	leader := e.newest.Load()
	if p == nil || (leader != nil && leader.since.After(p.at)) {
		return nil
	}
	return p
}

// keepsPromise reports whether this replica promised its vote for this or a later term so recently
// that the election may still be running.
func (e *election) keepsPromise(term uint64) bool {
	p := e.openPromise()
	l := e.group.log
	return p != nil && p.term >= term && time.Since(p.at) < 2*l.o.Timings.Heartbeat+l.turnTime()
}
