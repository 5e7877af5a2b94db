package raftlog

// Elections: which replica campaigns, which waits, and to which a leader transfers leadership.

import (
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// election decides when a replica campaigns, and when a leader transfers its leadership. raft's own
// timers never fire (detector.go). electionRules has the decision for each of the causes below.
//
// An election never endangers written data, regardless of who starts it or when. It can depose a
// healthy leader, though, and concurrent candidates split the vote. Hence these rules:
//
//   - A broken connection or a failed dial does not trigger an election, except for ECONNREFUSED
//     from a node whose own connection has ended, which means that the process has exited. A machine
//     without power does not respond at all; the failure detector notices that.
//   - The voters of a group are ordered. Each waits for the duration of an election (turnTime) per
//     predecessor. The order differs between groups, which spreads the leaders.
//   - A replica without a leader runs a pre-vote before it campaigns. A pre-vote changes no state,
//     and a replica that hears a leader denies it. A node that restarts or is cut off therefore
//     does not disrupt its groups.
//   - A replica that granted a vote or pre-vote does not campaign for a while (promise). Two
//     replicas may poll each other at the same time, and would then both wait. So a replica that is
//     polling makes no promise to those after it in the order.
type election struct {
	group        *Group
	stopped      time.Time   // when the group last stopped in this process; set by StartGroup
	searching    atomic.Bool // the goroutine of search is running
	polling      atomic.Bool // it is polling the other voters
	steppingDown atomic.Bool // a stepDown is queued
	promised     atomic.Pointer[promise]
	candidacy    atomic.Pointer[candidacy] // the last one; written by the pump
	gaveUp       time.Time                 // time of giveUp's last transfer; owned by the housekeeper

	// The transfers that handOver attempted because of a slow disk. offered is the last attempt,
	// and accepted is the last one that the target agreed to. unnoticed equals accepted until the
	// local raft has noticed the transfer or the disk has recovered.
	offered, accepted, unnoticed atomic.Pointer[handover]

	// newest is the leader with the highest term that this replica has heard, which may be itself.
	newest atomic.Pointer[claimedLeader]
}

// cause is a possible reason for an election.
type cause uint8

// The causes. A request from another node has the zero value.
const (
	leaderTransfers cause = iota // the leader is transferring leadership to this replica
	leaderEnded                  // the leader's process has exited
	noLeader                     // this replica has just started, or no longer hears its leader
	candidateBehind              // a candidate with a shorter log than this replica's requested a vote
	diskHangs                    // this replica leads, and its disk is slow
	followerStuck                // this replica leads, and a live follower receives no entries
)

// fact is a condition known to a replica that affects an election.
type fact uint32

const (
	always         fact = 0
	notVoter       fact = 1 << iota // this replica is not a voter
	notLeading                      // it is not the leader
	overtaken                       // the cause is stale: there is a newer leader, term or candidate
	leaderAlive                     // it leads, or hears a leader
	leaderlessLong                  // it has had no leader for so long that all disks may be slow
	promisedVote                    // it recently granted a vote or pre-vote to another replica
	replaying                       // it is replaying its log after a start
	diskWasSlow                     // its disk had a slow write within slowMemory
	diskIsSlow                      // its disk was slow in a probe write just now
	newLeader                       // there is a leader in a later term, unknown to the local raft
	triedRecently                   // it recently attempted a transfer
	noSuccessor                     // no other voter can lead
)

// action is what a replica does about an election.
type action uint8

const (
	waits        action = iota // does nothing now; a persistent cause is evaluated again
	givesUp                    // does nothing, and does not evaluate the cause again
	campaigns                  // starts an election
	handsOver                  // transfers leadership to another voter
	keepsLeading               // should transfer leadership, but cannot
	stepsBack                  // tells its callers that another replica leads
)

// electionRules is the decision table. The first row that matches the cause and one of the
// situation's facts decides.
var electionRules = []struct {
	cause cause
	facts fact // matches if any of them holds; always matches every situation
	does  action
	why   string
}{
	{leaderTransfers, replaying, waits, "it is replaying its log, which would delay writes"},
	{leaderTransfers, diskWasSlow | diskIsSlow, waits, "its disk is slow"},
	{leaderTransfers, always, campaigns, "the leader is transferring leadership to it"},

	{leaderEnded, notVoter, waits, "it is not a voter"},
	{leaderEnded, overtaken | leaderAlive, waits, "there is another leader, or an election has started"},
	{leaderEnded, diskWasSlow | diskIsSlow, waits, "its disk is slow"},
	{leaderEnded, always, campaigns, "the leader's process has exited"},

	{noLeader, notVoter, givesUp, "it is not a voter"},
	{noLeader, leaderAlive, givesUp, "there is a leader"},
	{noLeader, overtaken, waits, "an election has started"},
	{noLeader, promisedVote, waits, "it promised its vote to another candidate"},
	{noLeader, leaderlessLong, campaigns, "there has been no leader for a long time"},
	{noLeader, diskWasSlow | diskIsSlow, waits, "its disk is slow"},
	{noLeader, always, campaigns, "there is no leader"},

	// No other replica can win here, so a disk that was slow earlier does not matter.
	{candidateBehind, notVoter, waits, "it is not a voter"},
	{candidateBehind, overtaken, waits, "another election has started"},
	{candidateBehind, leaderAlive, waits, "the leader is alive"},
	{candidateBehind, diskIsSlow, waits, "its disk is slow"},
	{candidateBehind, always, campaigns, "the candidate has a shorter log, and cannot win"},

	{diskHangs, notLeading, waits, "it is not the leader"},
	{diskHangs, newLeader, stepsBack, "there already is another leader"},
	{diskHangs, triedRecently, waits, "it has just attempted a transfer"},
	{diskHangs, noSuccessor, keepsLeading, "its disk is slow, but no other voter can lead"},
	{diskHangs, always, handsOver, "its disk is slow"},

	{followerStuck, notLeading, waits, "it is not the leader"},
	{followerStuck, triedRecently, waits, "it recently transferred leadership for this reason"},
	{followerStuck, noSuccessor, keepsLeading, "a follower is stuck, but no other voter can lead"},
	{followerStuck, always, handsOver, "a follower is stuck, and may recover under another leader"},
}

// situation is the input of decide.
type situation struct {
	cause     cause
	facts     fact
	followers []follower // set on a leader only
}

// follower is what a leader knows about another member when it chooses a successor.
type follower struct {
	Member
	match  uint64 // highest index known to be replicated to it
	silent bool   // it has not responded recently
	slow   bool   // it reports a slow disk, or a starved CPU
	asked  bool   // it was the target of the last transfer in this term
}

// decision is a replica's action, the target if it is a transfer, and the reason.
type decision struct {
	does action
	to   Member
	why  string
}

// decide looks a situation up in the decision table. It is a pure function.
func decide(s situation) decision {
	to, ok := successor(s.followers)
	if !ok {
		s.facts |= noSuccessor
	}
	for _, r := range electionRules {
		if r.cause == s.cause && (r.facts == always || r.facts&s.facts != 0) {
			if r.does != handsOver {
				to = Member{}
			}
			return decision{does: r.does, to: to, why: r.why}
		}
	}
	panic(fmt.Sprintf("raftlog: cause %d has no default row", s.cause))
}

// successor chooses the voter with the longest log among those that respond and have fast disks. On
// a tie, it avoids the target of the last transfer.
func successor(followers []follower) (Member, bool) {
	var best *follower
	for i, f := range followers {
		if !f.Voter || f.silent || f.slow {
			continue
		}
		if best == nil || f.match > best.match || (f.match == best.match && best.asked) {
			best = &followers[i]
		}
	}
	if best == nil {
		return Member{}, false
	}
	return best.Member, true
}

// event is a cause with its parameters.
type event struct {
	cause   cause
	term    uint64 // leaderEnded, noLeader, candidateBehind: the term of the new election
	overdue bool   // noLeader: it has had none for a long time
	node    string // followerStuck: the follower's node
}

// assess gathers what this replica knows about an event.
func (e *election) assess(ev event) situation {
	g := e.group
	l := e.group.log
	r := e.group.running()
	s := situation{cause: ev.cause}
	note := func(f fact, holds bool) {
		if holds {
			s.facts |= f
		}
	}
	note(promisedVote, e.keepsPromise(ev.term))
	note(replaying, g.replayingLong())
	note(diskWasSlow, l.Slow())
	note(leaderlessLong, ev.overdue)
	note(notVoter, !g.votes())
	note(notLeading, r.State() != raft.Leader)
	note(leaderAlive, r.State() == raft.Leader || e.liveLeader(time.Now(), l.silenceLimit()) != nil)
	switch ev.cause {
	case leaderEnded, noLeader, candidateBehind:
		note(overtaken, r.State() == raft.Leader || e.campaigning() || r.CurrentTerm()+1 != ev.term)
	case diskHangs, followerStuck:
		e.findSuccessor(&s, r, ev)
	}
	return s
}

// votes reports whether this replica is a voter.
func (g *Group) votes() bool {
	return slices.ContainsFunc(g.Members(), func(m Member) bool { return m.Voter && m.id() == g.log.self })
}
