package raftlog

// The search for a leader, and this replica's own campaigns.

import (
	"cmp"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/hashicorp/raft"
)

// startSearch starts the goroutine that searches for a leader, unless it is running.
func (e *election) startSearch() {
	if e.searching.CompareAndSwap(false, true) {
		e.group.spawn(e.search)
	}
}

// search runs while this replica has no leader. From its turn on, it polls the other voters, and
// campaigns if it would win. The longer it takes, the less often it polls and the longer it waits
// for responses, so that an overloaded cluster is not kept busy with elections. Group.stop waits for
// it.
func (e *election) search() {
	defer e.searching.Store(false)
	defer e.polling.Store(false)
	g, l := e.group, e.group.log
	heartbeat := l.o.Timings.Heartbeat
	begin := time.Now()

	// Voters that campaign at the same time split the vote, so each waits for those before it.
	lost := cmp.Or(e.newest.Load(), &claimedLeader{})
	overdueAfter := leaderlessMax
	turn := g.turn(l.o.Node, lost.node)
	pause := time.Duration(turn) * l.turnTime()
	switch {
	case lost.node == "": // this replica has heard no leader since it started
		overdueAfter = 2 * heartbeat // a new group does not wait long for a faster disk
		// A replica that was restarted has failed, and may fail again. The others go first.
		pause = max(pause, time.Until(e.stopped.Add(2*heartbeat)))
	case turn == 0 && l.ended(lost.node):
		// The pre-vote protects a healthy leader. This one has exited, so the first voter skips it.
		e.campaign(event{cause: leaderEnded, term: lost.term + 1})
		pause = heartbeat / 5
	}

	// The first voter skips the wait: a zero timer crashes Go's race detector in a synctest bubble.
	for pause == 0 || g.pause(pause) {
		e.polling.Store(true)
		waited := time.Since(begin)
		ev := event{cause: noLeader, term: g.running().CurrentTerm() + 1, overdue: waited > overdueAfter}
		switch decide(e.assess(ev)).does {
		case givesUp:
			return
		case campaigns:
			// A campaign raises the term. Without the pre-vote, it would depose a leader that only
			// this replica does not hear.
			if e.wouldWin(ev.term, min(heartbeat+waited/2, electTimeMax)) {
				e.campaign(ev)
			}
		}

		// The random part keeps the voters from polling in step.
		pause = min(max(waited/4, heartbeat/5), 2*heartbeat)
		pause -= rand.N(pause / 4)
	}
}

// wouldWin runs a pre-vote, and reports whether a quorum would vote for this replica.
func (e *election) wouldWin(term uint64, limit time.Duration) bool {
	g := e.group
	voters := g.voters()
	last := g.lastEntry()
	request := &raft.RequestPreVoteRequest{Term: term, LastLogIndex: last.index, LastLogTerm: last.term}

	// The channel holds all answers, so that the calls that outlast the quorum do not block.
	answers := make(chan bool, len(voters))
	for _, voter := range voters {
		if voter.id() == g.log.self {
			answers <- true
			continue
		}
		g.wg.Go(func() {
			var response raft.RequestPreVoteResponse
			err := g.tr.call(voter.id(), encodePreVote(g.id, request), true, limit, &response)

			// The voter would deny every later poll too, unless this replica adopts its term.
			if response.Term > term {
				e.stepDown(response.Term, "a voter is in a later term")
			}
			answers <- err == nil && response.Granted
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

// campaign makes this replica a candidate, if the event calls for it. raft has no API for that, so
// it is passed the TimeoutNow request that a leader sends to its successor.
func (e *election) campaign(ev event) {
	d := decide(e.assess(ev))
	if d.does != campaigns {
		return
	}
	g := e.group
	level := slog.LevelInfo
	if e.newest.Load() == nil {
		level = slog.LevelDebug // every group logs this after its start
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
	started := g.spawn(func() {
		begin := time.Now()
		found := always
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
	if !started {
		r.fail(statusUnavailable, errGroupClosed.Error())
	}
}

// candidacy is an election that this replica has started.
type candidacy struct {
	term uint64
	at   time.Time
}

// passCampaign runs on the pump, and starts an election.
func (t *transport) passCampaign(q *raft.TimeoutNowRequest, ev event) (any, error) {
	e := &t.group.election
	r := t.group.running()
	if err := e.checkCampaign(ev, 0); err != nil {
		return nil, err
	}
	// Without timers, raft stays a candidate after a lost election, until the next term.
	if r.State() == raft.Candidate {
		t.passStepDown(&stepDown{term: r.CurrentTerm() + 1})
	}
	e.candidacy.Store(&candidacy{term: r.CurrentTerm() + 1, at: time.Now()})
	t.log.counters.elections.Add(1)
	return t.pass(q, nil)
}

// campaigning reports whether this replica is waiting for votes.
func (e *election) campaigning() bool {
	c := e.candidacy.Load()
	leader := e.newest.Load()
	return c != nil && e.group.running().State() == raft.Candidate && (leader == nil || leader.term < c.term) &&
		time.Since(c.at) < e.group.log.electionTimeout()
}

// lastEntry identifies this replica's last entry, from its log or its manifest.
func (g *Group) lastEntry() entryID {
	if e, ok := g.store.lastEntry(); ok {
		return e
	}
	d := g.sm.Durable()
	return entryID{index: d.Index, term: d.Term}
}

// voters returns the group's voters in the order in which they campaign. The preferred leader
// (Options.Preferred) is first. The order differs between groups, so that no node inherits all of
// another's leaderships.
func (g *Group) voters() []Member {
	voters := slices.DeleteFunc(g.Members(), func(m Member) bool { return !m.Voter })
	n := uint64(len(voters))
	if n < 2 {
		return voters
	}
	slices.SortFunc(voters, func(a, b Member) int { return strings.Compare(a.Node, b.Node) })
	first := int(uint64(g.id) % n)
	if f := g.log.o.Preferred; f != nil {
		preferred := f(g.id)
		if i := slices.IndexFunc(voters, func(m Member) bool { return m.Node == preferred }); i >= 0 {
			first = i
		}
	}
	rest := slices.Concat(voters[:first], voters[first+1:])
	second := uint64(g.id) / n % (n - 1)
	return slices.Concat(voters[first:first+1], rest[second:], rest[:second])
}

// turn returns how many voters campaign before a node. The leader that was lost comes last.
func (g *Group) turn(node, lost string) int {
	voters := slices.DeleteFunc(g.voters(), func(m Member) bool { return m.Node == lost })
	if at := slices.IndexFunc(voters, func(m Member) bool { return m.Node == node }); at >= 0 {
		return at
	}
	return len(voters)
}
