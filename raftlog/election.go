package raftlog

// Elections: which replica campaigns, which waits, and to which a leader transfers leadership.

import (
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// election triggers elections in the cases where hashicorp/raft is too slow. On its own, raft
// replaces a silent leader after one to two heartbeat timeouts, takes as long to elect the first
// leaders of a starting cluster, and keeps a leader whose disk hangs. A replica therefore reacts
// earlier to the causes below. electionRules decides whether it campaigns, waits, or transfers
// leadership.
//
// An election never endangers written data, regardless of who starts it or when. It can depose a
// healthy leader, though, and concurrent candidates split the vote. Hence these rules:
//
//   - A broken connection or a failed dial does not trigger an election, except for ECONNREFUSED,
//     which means that the process has exited. A machine without power does not respond at all;
//     raft's heartbeats detect that.
//   - The voters of a group are ordered. Each waits for the duration of an election (turnTime) per
//     predecessor. The order differs between groups, which spreads the leaders.
//   - A replica that has just started runs a pre-vote before it campaigns. A pre-vote changes no
//     state, and a replica with a live leader denies it. A node that restarts therefore does not
//     disrupt its groups.
//   - A replica that granted a pre-vote does not campaign for a while (promise). Two replicas may
//     poll each other at the same time, and would then both wait. So a replica that is polling
//     makes no promise to those after it in the order.
//   - raft's own timers keep running, and elect a leader if these rules do not.
type election struct {
	group     *Group
	restarted bool        // set by StartGroup if the group ran before in this process
	asking    atomic.Bool // campaignAfterStart is polling the other voters
	promised  atomic.Pointer[promise]
	gaveUp    time.Time // time of giveUp's last transfer; owned by the housekeeper

	// The transfers that handOver attempted because of a slow disk. offered is the last attempt,
	// and accepted is the last one that the target agreed to. unnoticed equals accepted until the
	// local raft has noticed the transfer or the disk has recovered.
	offered, accepted, unnoticed atomic.Pointer[handover]

	// newest is the leader with the highest term seen in a heartbeat. The local raft may not know
	// it yet.
	newest atomic.Pointer[claimedLeader]
}

// cause is a possible reason for an election.
type cause uint8

// The causes. A request from another node has the zero value.
const (
	leaderAsks      cause = iota // the leader is transferring leadership to this replica
	leaderEnded                  // the leader's process has exited
	justStarted                  // this replica has started
	candidateBehind              // a candidate with a shorter log than this replica's requested a vote
	timerFired                   // raft's timer fired, and it is about to start a pre-vote
	votesPromised                // a quorum granted the pre-vote, and raft is about to request votes
	diskHangs                    // this replica leads, and its disk is slow
	followerStuck                // this replica leads, and a live follower receives no entries
)

// fact is a condition known to a replica that affects an election.
type fact uint32

const (
	always         fact = 0
	notVoter       fact = 1 << iota // this replica is not a voter
	startedBefore                   // it ran before in this process: it failed, and may fail again
	notLeading                      // it is not the leader
	overtaken                       // the cause is stale: there is a newer leader, term or candidate
	leaderKnown                     // it knows a leader
	leaderAlive                     // it knows a leader that is not silent
	heardLately                     // it heard from a leader, or voted, within half a heartbeat timeout
	leaderlessLong                  // it has had no leader for leaderlessMax
	promisedVote                    // it recently granted a pre-vote to another replica
	replaying                       // it is replaying its log after a start
	diskWasSlow                     // its disk had a slow write within slowMemory
	diskIsSlow                      // its disk was slow in a probe write just now
	newLeader                       // there is a leader in a later term, unknown to the local raft
	triedLately                     // it recently attempted a transfer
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
	{leaderAsks, replaying, waits, "it is replaying its log, which would delay writes"},
	{leaderAsks, diskWasSlow | diskIsSlow, waits, "its disk is slow"},
	{leaderAsks, always, campaigns, "the leader is transferring leadership to it"},

	{leaderEnded, notVoter, waits, "it is not a voter"},
	{leaderEnded, overtaken, waits, "there is another leader, or an election has started"},
	{leaderEnded, diskWasSlow | diskIsSlow, waits, "its disk is slow"},
	{leaderEnded, always, campaigns, "the leader's process has exited"},

	{justStarted, notVoter, givesUp, "it is not a voter"},
	{justStarted, startedBefore, givesUp, "it failed before, and may fail again"},
	{justStarted, leaderKnown, givesUp, "there is a leader"},
	{justStarted, overtaken | heardLately, waits, "an election has started"},
	{justStarted, promisedVote, waits, "it promised its vote to another candidate"},
	{justStarted, diskWasSlow | diskIsSlow, waits, "its disk is slow"},
	{justStarted, always, campaigns, "there is no leader after the start"},

	// No other replica can win here, so a disk that was slow earlier does not matter.
	{candidateBehind, notVoter, waits, "it is not a voter"},
	{candidateBehind, overtaken, waits, "another election has started"},
	{candidateBehind, leaderAlive, waits, "the leader is alive"},
	{candidateBehind, diskIsSlow, waits, "its disk is slow"},
	{candidateBehind, always, campaigns, "the candidate has a shorter log, and cannot win"},

	{timerFired, promisedVote, waits, "it promised its vote to another candidate"},
	{timerFired, leaderlessLong, campaigns, "there has been no leader for a long time, so all disks may be slow"},
	{timerFired, diskWasSlow, waits, "its disk is slow"},
	{timerFired, always, campaigns, "the leader is silent"},

	{votesPromised, leaderlessLong, campaigns, "there has been no leader for a long time, so all disks may be slow"},
	{votesPromised, diskWasSlow, waits, "its disk is slow"},
	{votesPromised, always, campaigns, "a quorum would vote for it"},

	{diskHangs, notLeading, waits, "it is not the leader"},
	{diskHangs, newLeader, stepsBack, "there already is another leader"},
	{diskHangs, triedLately, waits, "it has just attempted a transfer"},
	{diskHangs, noSuccessor, keepsLeading, "its disk is slow, but no other voter can lead"},
	{diskHangs, always, handsOver, "its disk is slow"},

	{followerStuck, notLeading, waits, "it is not the leader"},
	{followerStuck, triedLately, waits, "it recently transferred leadership for this reason"},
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
	slow   bool   // it reports a slow disk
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
			return decision{r.does, to, r.why}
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
		if best == nil || f.match > best.match || f.match == best.match && best.asked {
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
	cause cause
	term  uint64 // justStarted, candidateBehind, timerFired: the term of the new election
	node  string // leaderEnded: the leader's node; followerStuck: the follower's
}

// assess gathers what this replica knows about an event.
func (e *election) assess(ev event) situation {
	g, l, r := e.group, e.group.log, e.group.running()
	s := situation{cause: ev.cause}
	note := func(f fact, holds bool) {
		if holds {
			s.facts |= f
		}
	}
	note(startedBefore, e.restarted)
	note(promisedVote, e.keepsPromise(ev.term))
	note(replaying, g.replayingLong())
	note(diskWasSlow, l.Slow())
	if r == nil { // StartGroup has not finished
		s.facts |= notVoter | notLeading | leaderlessLong
		return s
	}
	leader, quiet := followed(r), time.Since(r.LastContact())
	note(notVoter, !g.votes())
	note(notLeading, r.State() != raft.Leader)
	note(leaderKnown, leader != "")
	note(leaderAlive, leader != "" && !e.leaderSilent())
	note(heardLately, quiet <= l.o.Timings.Heartbeat/2)
	note(leaderlessLong, quiet > leaderlessMax)
	switch ev.cause {
	case leaderEnded: // a vote request in a newer term clears the replica's leader
		note(overtaken, !g.follows(ev.node))
	case justStarted, candidateBehind:
		note(overtaken, r.State() != raft.Follower || r.CurrentTerm()+1 != ev.term)
	case diskHangs, followerStuck:
		e.lookForSuccessor(&s, r, ev)
	}
	return s
}

// followed returns the node that the local raft considers the leader, or "".
func followed(r *raft.Raft) string {
	_, id := r.LeaderWithID()
	node, _ := splitServerID(id)
	return node
}

// follows reports whether this replica is a follower of node.
func (g *Group) follows(node string) bool {
	r := g.running()
	return r != nil && r.State() == raft.Follower && followed(r) == node
}

// votes reports whether this replica is a voter.
func (g *Group) votes() bool {
	return slices.ContainsFunc(g.Members(), func(m Member) bool { return m.Voter && m.id() == g.log.self })
}

// campaign makes this replica a candidate, if the event calls for it. raft has no API for that, so
// it is passed the TimeoutNow request that a leader sends to its successor.
func (e *election) campaign(ev event) {
	d := decide(e.assess(ev))
	if d.does != campaigns {
		return
	}
	g, level := e.group, slog.LevelInfo
	if ev.cause == justStarted {
		level = slog.LevelDebug // every group of the node logs this
	}
	g.log.logger.Log(g.log.ctx, level, "starting an election", "group", g.id, "reason", d.why)
	from := hello{node: g.log.o.Node, incarnation: g.log.o.Incarnation}
	g.tr.receive(&received{rpc: &raft.TimeoutNowRequest{}, from: from, reply: func([]byte) {}, event: ev})
}

// checkCampaign returns why this replica must not campaign, or nil if it may. found holds
// additional facts from the caller.
func (e *election) checkCampaign(ev event, found fact) error {
	s := e.assess(ev)
	s.facts |= found
	if d := decide(s); d.does != campaigns {
		return fmt.Errorf("raftlog: group %d: %s does not campaign: %s", e.group.id, e.group.log.o.Node, d.why)
	}
	return nil
}

// probeDisk queues a request to campaign if a probe write is fast, because an election starts with
// writes. The pump calls checkCampaign again when it reaches the request, because earlier requests
// may have changed the situation.
func (e *election) probeDisk(r *received) {
	if err := e.checkCampaign(r.event, 0); err != nil {
		r.fail(statusUnavailable, err.Error())
		return
	}
	g := e.group
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.mu.stopping {
		r.fail(statusUnavailable, errGroupClosed.Error())
		return
	}
	g.wg.Go(func() {
		begin, found := time.Now(), always
		err := g.log.wal.Group(identityGroup).Set(identityKey, []byte(g.log.self))
		if time.Since(begin) > g.log.o.Timings.Heartbeat {
			found = diskIsSlow
		}
		if err == nil {
			err = e.checkCampaign(r.event, found)
		}
		if err != nil {
			r.fail(statusUnavailable, err.Error())
			return
		}
		g.tr.queue(r)
	})
}

// leaderEnded is called when a node's process has exited. This node then campaigns, at its turn, in
// the groups that the other node led. The call does not block.
func (l *Log) leaderEnded(node string) {
	var turns [][]*Group
	for _, g := range l.Groups() {
		if turn := g.turnAfterEnd(node); turn >= 0 && g.follows(node) {
			for len(turns) <= turn {
				turns = append(turns, nil)
			}
			turns[turn] = append(turns[turn], g)
		}
	}
	if turns == nil {
		return
	}
	l.wg.Go(func() {
		for turn, groups := range turns {
			if turn > 0 && !l.pause(l.turnTime()) {
				return
			}
			for _, g := range groups {
				g.election.campaign(event{cause: leaderEnded, node: node})
			}
		}
	})
}

const (
	startRounds       = 100 // rounds of campaignAfterStart before it defers to raft's timer
	roundsInHeartbeat = 5   // rounds of campaignAfterStart per heartbeat timeout
)

// campaignAfterStart runs in a goroutine of a newly started group. It polls the other voters until
// there is a leader. It needs several rounds because they may still be reading their logs.
// Group.stop waits for it.
func (e *election) campaignAfterStart() {
	g := e.group
	r, heartbeat := g.running(), g.log.o.Timings.Heartbeat
	// The first voter skips the wait: a zero timer crashes Go's race detector in a synctest bubble.
	if turn := g.turnAfterStart(g.log.o.Node); turn > 0 && !g.pause(time.Duration(turn)*g.log.turnTime()) {
		return
	}
	e.asking.Store(true)
	defer e.asking.Store(false)
	last := g.lastEntry()
	for range startRounds {
		ev := event{cause: justStarted, term: r.CurrentTerm() + 1}
		switch decide(e.assess(ev)).does {
		case givesUp:
			return
		case campaigns:
			if e.wouldWin(&raft.RequestPreVoteRequest{Term: ev.term, LastLogIndex: last.index, LastLogTerm: last.term}) {
				e.campaign(ev)
			}
		}
		if !g.pause(heartbeat / roundsInHeartbeat) {
			return
		}
	}
}

// wouldWin runs a pre-vote, and reports whether a quorum would vote for this replica.
func (e *election) wouldWin(q *raft.RequestPreVoteRequest) bool {
	g, voters := e.group, e.group.voters("")
	answers := make(chan bool, len(voters))
	for _, m := range voters {
		if m.id() == g.log.self {
			answers <- true
			continue
		}
		g.wg.Go(func() {
			var a raft.RequestPreVoteResponse
			err := g.tr.call(m.id(), encodePreVote(g.id, q), true, g.log.o.Timings.Heartbeat, &a)
			answers <- err == nil && a.Granted
		})
	}
	granted := 0
	for range voters {
		if <-answers {
			granted++
		}
		if 2*granted > len(voters) {
			return true
		}
	}
	return false
}

// lastEntry identifies this replica's last entry, from its log or its manifest.
func (g *Group) lastEntry() entryID {
	if e, ok := g.store.lastEntry(); ok {
		return e
	}
	d := g.sm.Durable()
	return entryID{d.Index, d.Term}
}

// voters returns the group's voters sorted by name, except those on the given node.
func (g *Group) voters(without string) []Member {
	voters := slices.DeleteFunc(g.Members(), func(m Member) bool { return !m.Voter || m.Node == without })
	slices.SortFunc(voters, func(a, b Member) int { return strings.Compare(a.Node, b.Node) })
	return voters
}

// turnAfterEnd returns this node's position in the campaign order after a node has exited, or -1 if
// it is not a voter. The order differs between groups, so that no node inherits all of another's
// leaderships.
func (g *Group) turnAfterEnd(node string) int {
	voters := g.voters(node)
	at := slices.IndexFunc(voters, func(m Member) bool { return m.Node == g.log.o.Node })
	if at < 0 {
		return -1
	}
	return (at + int(uint64(g.id)%uint64(len(voters)))) % len(voters)
}

// turnAfterStart returns a node's position in the campaign order after a start, or -1 if it is not
// a voter. The preferred leader (Options.Preferred) is first. Without one, the order differs
// between groups.
func (g *Group) turnAfterStart(node string) int {
	voters := g.voters("")
	place := func(node string) int {
		return slices.IndexFunc(voters, func(m Member) bool { return m.Node == node })
	}
	at := place(node)
	if at < 0 {
		return -1
	}
	first := int(uint64(g.id) % uint64(len(voters)))
	if f := g.log.o.Preferred; f != nil {
		if i := place(f(g.id)); i >= 0 {
			first = i
		}
	}
	return (at - first + len(voters)) % len(voters)
}
