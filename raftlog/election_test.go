package raftlog

import (
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"nyala/store/vfs"
)

// TestElectionRules has a case for each row of the decision table, in order. Each has the deciding
// fact, and other facts that must not matter because they come later or belong to other causes.
func TestElectionRules(t *testing.T) {
	able := []follower{{Member: Member{Node: "n2", Voter: true}, match: 7}}
	cases := []struct {
		cause     cause
		facts     fact
		followers []follower
		want      action
	}{
		{leaderTransfers, replaying | diskWasSlow, nil, waits},
		{leaderTransfers, diskWasSlow, nil, waits},
		{leaderTransfers, leaderAlive, nil, campaigns},

		{leaderEnded, notVoter | diskWasSlow, nil, waits},
		{leaderEnded, overtaken | diskWasSlow, nil, waits},
		{leaderEnded, diskIsSlow, nil, waits},
		{leaderEnded, promisedVote | replaying, nil, campaigns},

		{noLeader, notVoter | promisedVote, nil, givesUp},
		{noLeader, leaderAlive | overtaken, nil, givesUp},
		{noLeader, overtaken | promisedVote, nil, waits},
		{noLeader, promisedVote | leaderlessLong, nil, waits},
		{noLeader, leaderlessLong | diskWasSlow, nil, campaigns},
		{noLeader, diskWasSlow, nil, waits},
		{noLeader, replaying, nil, campaigns},

		{candidateBehind, notVoter, nil, waits},
		{candidateBehind, overtaken, nil, waits},
		{candidateBehind, leaderAlive, nil, waits},
		{candidateBehind, diskIsSlow, nil, waits},
		{candidateBehind, diskWasSlow | promisedVote, nil, campaigns},

		{diskHangs, notLeading | newLeader, able, waits},
		{diskHangs, newLeader | triedRecently | diskWasSlow, able, stepsBack},
		{diskHangs, triedRecently | diskWasSlow, able, waits},
		{diskHangs, diskWasSlow, nil, keepsLeading},
		{diskHangs, diskWasSlow, able, handsOver},

		{followerStuck, notLeading, able, waits},
		{followerStuck, triedRecently, nil, waits},
		{followerStuck, always, nil, keepsLeading},
		{followerStuck, diskWasSlow, able, handsOver},
	}
	if len(cases) != len(electionRules) {
		t.Errorf("%d cases, want one for each of the %d rows", len(cases), len(electionRules))
	}
	for i, c := range cases {
		want := decision{does: c.want, why: electionRules[i].why}
		if c.want == handsOver {
			want.to = able[0].Member
		}
		if got := decide(situation{c.cause, c.facts, c.followers}); got != want || c.cause != electionRules[i].cause {
			t.Errorf("row %d: cause %d with facts %b: %+v, want %+v", i, c.cause, c.facts, got, want)
		}
	}
}

// TestSuccessor: the successor is the responsive voter with a fast disk and the longest log. A tie
// avoids the last target.
func TestSuccessor(t *testing.T) {
	voter := func(node string, match uint64) follower {
		return follower{Member: Member{Node: node, Voter: true}, match: match}
	}
	silent, slow, asked, reader := voter("silent", 9), voter("slow", 9), voter("asked", 8), voter("reader", 9)
	silent.silent, slow.slow, asked.asked, reader.Voter = true, true, true, false
	for _, c := range []struct {
		followers []follower
		want      string
	}{
		{nil, ""},
		{[]follower{silent, slow, reader}, ""},
		{[]follower{voter("a", 7), silent, voter("b", 8), slow, reader}, "b"},
		{[]follower{asked, voter("a", 8)}, "a"},
		{[]follower{voter("a", 8), asked}, "a"},
		{[]follower{voter("a", 7), asked}, "asked"},
	} {
		if got, ok := successor(c.followers); got.Node != c.want || ok != (c.want != "") {
			t.Errorf("of %+v: %q, want %q", c.followers, got.Node, c.want)
		}
	}
}

// haveGroups sets the number of groups, before the nodes start.
func (w *world) haveGroups(count int) {
	w.groups = nil
	for id := range GroupID(count) {
		w.groups = append(w.groups, 7+id)
	}
}

// terms returns the highest term of each group.
func (w *world) terms() map[GroupID]uint64 {
	terms := map[GroupID]uint64{}
	for _, n := range w.nodes {
		for _, id := range w.groups {
			terms[id] = max(terms[id], n.log.Group(id).Status().Term)
		}
	}
	return terms
}

// checkOneElection checks that no group has advanced by more than one term.
func (w *world) checkOneElection(seed uint64, before map[GroupID]uint64) {
	w.t.Helper()
	for id, term := range w.terms() {
		if term > before[id]+1 {
			w.t.Errorf("seed %d: group %d is in term %d, want %d", seed, id, term, before[id]+1)
		}
	}
}

// TestFirstElections: all nodes start at once, or one starts late. All groups have leaders within
// one heartbeat timeout, and no vote is split: each group advances by one term.
func TestFirstElections(t *testing.T) {
	seeds := uint64(10)
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		sim(t, func(t *testing.T) {
			w := newWorld(t, seed)
			w.haveGroups(24)
			w.boot("n1", "n2", "n3")
			led := func() (count int, most int) {
				for _, n := range w.nodes {
					here := 0
					for id := range n.machines {
						if n.log != nil && n.log.Group(id).IsLeader() {
							here++
						}
					}
					count, most = count+here, max(most, here)
				}
				return count, most
			}
			all := func() bool { count, _ := led(); return count == len(w.groups) }
			if !w.until(30*time.Second, all) {
				t.Fatalf("not all groups have a leader: %s", w.describe())
			}
			w.writes(3)
			time.Sleep(3 * w.timings.Heartbeat)
			terms := w.terms()
			w.crashAll()
			for _, n := range w.nodes {
				time.Sleep(w.upTo(w.timings.Heartbeat / 2))
				n.up(nil)
			}
			begin := time.Now()
			if !w.until(w.timings.Heartbeat, all) {
				count, _ := led()
				t.Errorf("seed %d: %d of %d groups have leaders %v after the start", seed, count, len(w.groups), time.Since(begin))
			}
			if _, most := led(); most > len(w.groups)*3/4 {
				t.Errorf("seed %d: one node leads %d of %d groups", seed, most, len(w.groups))
			}
			w.checkOneElection(seed, terms)
			w.writes(3)
			w.finish()
		})
	}
}

// TestFirstElectionsSlowDisks: the same with 50 ms syncs, so that an election takes half a second.
// The next voter must wait for its end, and not split the vote.
func TestFirstElectionsSlowDisks(t *testing.T) {
	seeds := uint64(10)
	if testing.Short() {
		seeds = 3
	}
	for seed := range seeds {
		sim(t, func(t *testing.T) {
			w := newWorld(t, seed)
			w.haveGroups(12)
			w.boot("n1", "n2", "n3")
			w.writes(3)
			time.Sleep(10 * time.Second)
			terms := w.terms()
			w.crashAll()
			for _, n := range w.nodes {
				n.up(nil)
				n.faults.Add(vfs.Rule{Op: vfs.OpSync, Delay: 50 * ms})
			}
			begin := time.Now()
			leaderless := func() (ids []GroupID) {
				for _, id := range w.groups {
					if !slices.ContainsFunc(w.nodes, func(n *node) bool { return n.log.Group(id).IsLeader() }) {
						ids = append(ids, id)
					}
				}
				return ids
			}
			if !w.until(5*w.timings.Heartbeat, func() bool { return len(leaderless()) == 0 }) {
				t.Errorf("seed %d: groups %v have no leader %v after the start", seed, leaderless(), time.Since(begin))
			}
			w.checkOneElection(seed, terms)
			w.writes(3)
			w.finish()
		})
	}
}

// TestCrossingPreVotes: two replicas poll each other at the same time. The second in the order
// promises its vote, and the first does not. Otherwise each would wait for the other.
func TestCrossingPreVotes(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		w.writes(1)
		for _, n := range w.nodes {
			for _, other := range w.nodes {
				g := n.group()
				term := g.running().CurrentTerm() + 10 + uint64(g.turn(other.name, ""))
				ask := func(asking bool) bool {
					g.election.polling.Store(asking)
					defer g.election.polling.Store(false)
					g.election.promised.Store(nil)
					g.election.newest.Store(nil)
					g.election.recordPromise(&raft.RequestPreVoteRequest{RPCHeader: header(other.member(true).id()), Term: term},
						&raft.RequestPreVoteResponse{Granted: true}, other.name)
					return g.election.keepsPromise(term)
				}
				if n != other && (!ask(false) || ask(true) != (g.turn(other.name, "") < g.turn(n.name, ""))) {
					t.Errorf("%s, place %d, asked by %s, place %d: promises %v, asking itself %v",
						n.name, g.turn(n.name, ""), other.name, g.turn(other.name, ""), ask(false), ask(true))
				}
				g.election.promised.Store(nil)
			}
		}
		w.finish()
	})
}

// TestFirstElectionAlone: one node starts while the others are running. Its pre-vote is denied, and
// the leader keeps its term.
func TestFirstElectionAlone(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		for range 10 {
			l := w.waitLeader()
			w.writes(2)
			for _, n := range w.nodes {
				if !w.until(5*time.Second, func() bool { return n.caughtUp(l) }) {
					t.Fatalf("%s is lagging: %s", n.name, w.describe())
				}
			}
			term := l.group().Status().Term
			f := w.follower(l)
			f.crash(1)
			w.net.Block(l.name, f.name) // so that it never hears the leader, and only polls
			f.up(nil)
			time.Sleep(w.timings.Heartbeat * 3 / 4)
			w.net.Unblock(l.name, f.name)
			if !w.until(5*time.Second, func() bool { leader, known := f.group().Leader(); return known && leader == l.name }) {
				t.Errorf("%s does not follow: %s", f.name, w.describe())
			}
			if s := l.group().Status(); s.State != "Leader" || s.Term != term {
				t.Fatalf("%s is %s in term %d, want leader in term %d", l.name, s.State, s.Term, term)
			}
		}
		w.finish()
	})
}

// TestFirstElectionPreferred: when all start at once, the preferred node leads. If that node is
// down, another one is elected just as quickly.
func TestFirstElectionPreferred(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.groups = []GroupID{7, 8, 9, 10, 11, 12}
		prefers := func(id GroupID) string { return []string{"n3", "n1", "nobody"}[id%3] }
		w.preferred = prefers
		w.boot("n1", "n2", "n3")
		up := func(name string) bool {
			return slices.ContainsFunc(w.nodes, func(n *node) bool { return n.name == name && n.log != nil })
		}
		leaders := func() (count int) {
			for _, id := range w.groups {
				for _, n := range w.nodes {
					if n.log != nil && n.log.Group(id).IsLeader() {
						count++
						if want := prefers(id); n.name != want && want != "nobody" && up(want) {
							t.Errorf("%s leads group %d, want %s", n.name, id, want)
						}
					}
				}
			}
			return count
		}
		all := func() bool { return leaders() == len(w.groups) }
		if !w.until(w.timings.Heartbeat, all) {
			t.Fatalf("not all groups have a leader: %s", w.describe())
		}
		w.writes(3)
		w.crashAll()
		for _, n := range w.nodes[1:] {
			n.up(nil)
		}
		if !w.until(2*w.timings.Heartbeat, all) {
			t.Fatalf("not all groups have a leader without %s: %s", w.nodes[0].name, w.describe())
		}
		w.writes(3)
		w.finish()
	})
}

// TestLeaderProcessEnds: a leader's process exits. Its groups have new leaders before any
// follower's heartbeat timeout.
func TestLeaderProcessEnds(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.groups = []GroupID{7, 8, 9, 10, 11, 12}
		w.boot("n1", "n2", "n3")
		led := func(n *node) (groups []GroupID) {
			for id := range n.machines {
				if g := n.log.Group(id); g != nil && g.IsLeader() {
					groups = append(groups, id)
				}
			}
			return groups
		}
		for range 3 {
			if !w.until(30*time.Second, func() bool {
				return len(led(w.nodes[0]))+len(led(w.nodes[1]))+len(led(w.nodes[2])) == len(w.groups)
			}) {
				t.Fatalf("not all groups have a leader: %s", w.describe())
			}
			w.writes(3)
			victim := w.nodes[0]
			for _, n := range w.nodes {
				if len(led(n)) > len(led(victim)) {
					victim = n
				}
			}
			time.Sleep(3 * w.timings.Heartbeat) // a connection that lived this long is redialled without a long backoff
			victim.crash(1)
			all := func() bool {
				count := 0
				for _, n := range w.nodes {
					if n.log != nil {
						count += len(led(n))
					}
				}
				return count == len(w.groups)
			}
			begin := time.Now()
			if !w.until(w.timings.Heartbeat, all) {
				t.Errorf("not all groups have a leader %v after the end of %s", time.Since(begin), victim.name)
			}
			victim.up(nil)
			w.writes(3)
		}
		w.finish()
	})
}

// TestVoterWithLongerLogCampaignsAtOnce: the first voter in the order lacks entries that the second
// has acknowledged. The second campaigns without waiting for its turn.
func TestVoterWithLongerLogCampaignsAtOnce(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		l := w.waitLeader()
		w.writes(3)
		var first, second *node
		for _, n := range w.nodes {
			if n == l {
				continue
			}
			if n.group().turn(n.name, l.name) == 0 {
				first = n
			} else {
				second = n
			}
		}
		if !w.until(time.Second, func() bool { return first.caughtUp(l) && second.caughtUp(l) }) {
			t.Fatalf("followers lag: %s", w.describe())
		}
		w.net.Block(l.name, first.name)
		w.writes(1)
		l.crash(1)
		w.net.Unblock(l.name, first.name)
		begin := time.Now()
		other := w.otherLeader(l)
		if took := time.Since(begin); other != second || took > w.timings.Heartbeat {
			t.Errorf("%s leads after %v, want %s within %v", other.name, took, second.name, w.timings.Heartbeat)
		}
		w.writes(1)
		l.up(nil)
		w.finish()
	})
}

// TestBrokenConnectionsCauseNoElection: connections to a leader break repeatedly, but it keeps
// listening. No replica campaigns.
func TestBrokenConnectionsCauseNoElection(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		l := w.waitLeader()
		w.writes(3)
		term := l.group().Status().Term
		for range 10 {
			for _, n := range w.nodes {
				if n != l {
					w.net.Reset(l.name, n.name)
				}
			}
			time.Sleep(3 * w.timings.Heartbeat) // so that the redial backoff does not grow
		}
		w.writes(1)
		if s := l.group().Status(); s.State != "Leader" || s.Term != term {
			t.Errorf("%s is %s in term %d, want leader in term %d", l.name, s.State, s.Term, term)
		}
		w.finish()
	})
}

// TestSilentLeader: a leader is partitioned, so dials do not fail fast, and only one of its
// followers can win. That one leads as soon as both have timed out, in either order, and not one
// election timeout later.
func TestSilentLeader(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		for round := range 12 {
			l := w.stableLeader()
			w.writes(1)
			behind, ahead := w.nodes[0], w.nodes[1]
			switch l {
			case w.nodes[0]:
				behind = w.nodes[2]
			case w.nodes[1]:
				ahead = w.nodes[2]
			}
			if !w.until(5*time.Second, func() bool { return behind.caughtUp(l) && ahead.caughtUp(l) }) {
				t.Fatalf("followers lag: %s", w.describe())
			}
			w.net.Block(l.name, behind.name)
			w.writes(1)
			w.net.Isolate(l.name)
			begin := time.Now()
			other := w.otherLeader(l)
			if took := time.Since(begin); other != ahead || took > 3*w.timings.Heartbeat+50*ms {
				t.Errorf("round %d: %s leads after %v, want %s within %v", round, other.name, took, ahead.name, 3*w.timings.Heartbeat)
			}
			w.net.Rejoin(l.name)
			w.until(5*time.Second, func() bool { return !l.group().IsLeader() })
		}
		w.finish()
	})
}

// TestLostElection: raft stays a candidate after it has lost. The replica follows the winner all the
// same, and can win the next election.
func TestLostElection(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3")
		winner := w.stableLeader()
		w.writes(3)
		loser := w.follower(winner)
		w.net.Isolate(loser.name)
		w.writes(1) // so that it cannot win
		for _, n := range []*node{loser, winner} {
			n.group().election.campaign(event{cause: leaderTransfers})
		}
		time.Sleep(50 * ms)
		w.net.Rejoin(loser.name)
		if l := w.stableLeader(); l != winner || loser.group().running().State() != raft.Candidate {
			t.Fatalf("%s leads, want %s and a candidate: %s", l.name, winner.name, w.describe())
		}
		w.writes(3)
		if err := winner.group().TransferLeadership(t.Context(), loser.name); err != nil {
			t.Errorf("%v: %s", err, w.describe())
		}
		w.writes(3)
		w.finish()
	})
}

// One follower cannot be dialled, so its log is short, and it keeps polling the others. Another one does
// not hear the leader. The polls must not make it depose a leader that a quorum follows.
func TestPollOfShortLogDeposesNoLeader(t *testing.T) {
	sim(t, func(t *testing.T) {
		w := newWorld(t, 1)
		w.boot("n1", "n2", "n3", "n4", "n5")
		leader := w.stableLeader()
		followers := slices.DeleteFunc(slices.Clone(w.nodes), func(n *node) bool { return n == leader })
		for _, n := range w.nodes {
			w.net.Firewall(n.name, followers[0].name, true)
		}
		w.writes(3)
		time.Sleep(time.Second)

		term := leader.group().Status().Term
		w.net.Partition(leader.name, followers[1].name)
		time.Sleep(20 * time.Second)
		if s := leader.group().Status(); s.State != "Leader" || s.Term != term {
			t.Errorf("the leader of term %d was deposed: %s", term, w.describe())
		}
		w.writes(1)
		w.finish()
	})
}
