package catalog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/store/schema"
)

// newRacked creates a cluster without racks, and then gives each node one: a letter, or - for none.
func newRacked(t *testing.T, racks string, buckets, replicas int) *healed {
	h := newHealed(t, len(racks), 0, buckets, replicas)
	h.want(Done, RaiseFormat{NewestFormat})
	h.want(Done, CreateTable{SystemTables(replicas)[0].WithDefaults()})
	for i := range racks {
		h.setRack(i+1, racks[i])
	}
	return h
}

func (h *healed) setRack(n int, rack byte) {
	r := register(n, n)
	r.Rack = strings.Trim(string(rack), "-")
	if err := h.propose(r).Err(); err != nil {
		h.t.Fatal(err)
	}
}

// largestShare returns how many of the nodes are in the rack with the most.
func largestShare(nodes []*Node) int {
	most, inRack := 1, map[string]int{}
	for _, n := range nodes {
		if n.Rack != "" {
			inRack[n.Rack]++
			most = max(most, inRack[n.Rack])
		}
	}
	return most
}

func (h *healed) shareOf(t *Tablet) int {
	return largestShare(slices.DeleteFunc(slices.Clone(h.Snapshot().Nodes), func(n *Node) bool {
		return !slices.ContainsFunc(t.staying(), func(r Replica) bool { return r.Node == n.Name })
	}))
}

// bestShare tries every way to add count of the nodes to the chosen ones.
func bestShare(chosen, nodes []*Node, count int) int {
	if count == 0 {
		return largestShare(chosen)
	}
	best := replicasMax
	for i, n := range nodes {
		best = min(best, bestShare(append(chosen, n), nodes[i+1:], count-1))
	}
	return best
}

// allowedShare is a minority of the replicas, or the least that the available nodes make possible.
func (h *healed) allowedShare(replicas int) int {
	return max(replicas/2, bestShare(nil, slices.DeleteFunc(slices.Clone(h.Snapshot().Nodes), func(n *Node) bool {
		return n.State != NodeUp || h.silent[n.Name] > 0
	}), replicas))
}

func (h *healed) wantSpread(replicas int) {
	h.t.Helper()
	view, allowed := h.Snapshot(), h.allowedShare(replicas)
	for _, t := range view.Tablets {
		got := h.shareOf(t)
		if len(t.Replicas) != replicas || got > allowed {
			h.t.Fatalf("tablet %d: got %s with %d in one rack, want %d with at most %d",
				t.ID, replicasText(t.Replicas), got, replicas, allowed)
		}
		if spread := got <= replicas/2; spread != (view.QuorumRack(t) == "") || spread != view.CanSpread(t) {
			h.t.Fatalf("tablet %d with %d in one rack: QuorumRack %q, CanSpread %v", t.ID, got, view.QuorumRack(t), view.CanSpread(t))
		}
	}
}

// TestRackRule plays random histories. No placement or move gives a rack a quorum that could be
// avoided, and healing always ends, with the best spread that an exhaustive search finds.
func TestRackRule(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range uint64(60) {
		t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
			rng := rand.New(rand.NewPCG(seed, 62))
			p := rackHistory{rng: rng, names: []string{"ab", "abc", "abc", "aaabc", "abcd", "abc-"}[seed%6], replicas: 3 + 2*rng.IntN(2)}
			racks := make([]byte, 6+rng.IntN(2))
			for i := range racks {
				racks[i] = p.anyRack()
			}
			p.healed = newRacked(t, string(racks), 1+rng.IntN(3), p.replicas)
			p.putToSleep("ranged")
			p.moved = p.checkMove
			for step := range 8 {
				p.change(step)
				p.converge()
				p.wantSpread(p.replicas)
			}
		})
	}
}

type rackHistory struct {
	*healed
	rng      *rand.Rand
	names    string // of the racks
	replicas int
}

func (p *rackHistory) anyRack() byte { return p.names[p.rng.IntN(len(p.names))] }

func (p *rackHistory) checkMove(before, after *Tablet) {
	if got := p.shareOf(after); got > p.shareOf(before) && got > p.allowedShare(p.replicas) && len(before.Replicas) == p.replicas {
		p.t.Fatalf("tablet %d: %s puts %d replicas in one rack", after.ID, replicasText(after.Replicas), got)
	}
}

func (p *rackHistory) change(step int) {
	nodes := p.Snapshot().Nodes
	for _, n := range nodes {
		p.propose(SetNodeState{n.Name, n.Incarnation, NodeUp, NodeDraining})
	}
	at := p.rng.IntN(len(nodes))
	n := nodes[at]
	switch p.rng.IntN(8) {
	case 0:
		p.setRack(at+1, p.anyRack())
	case 1:
		p.setRack(min(len(nodes)+1, 9), p.anyRack())
	case 2:
		p.want(Done, SetNodeState{n.Name, n.Incarnation, NodeDraining, ""})
	case 3:
		p.want(Done, ReplaceNode{n.Name, n.Incarnation, nodes[(at+1)%len(nodes)].Name})
	case 4:
		p.createWithout(step, func(o *Node) bool { return o == n })
	case 5:
		p.createWithout(step, func(o *Node) bool { return o.Rack == n.Rack })
	case 6:
		p.replicas = 3 + 5 - p.replicas
		for _, table := range p.Snapshot().Tables {
			p.want(Done, SetReplicas{table.Name, p.replicas})
		}
	case 7:
		p.load = Load{Rates: map[TabletID]int64{}, Fresh: true}
		for _, t := range p.Snapshot().ReplicasOn(n.Member()) {
			p.load.Rates[t.ID] = p.rng.Int64N(4 * busyFrom)
		}
	}
}

// createWithout creates a range during a long outage.
func (p *rackHistory) createWithout(step int, down func(*Node) bool) {
	for _, n := range p.Snapshot().Nodes {
		if down(n) {
			p.silent[n.Name] = time.Hour
		}
	}
	p.converge()
	for _, id := range p.propose(EnsureRange{Table: "ranged", Value: day(10 + 2*step)}).Tablets {
		if t, _ := p.Snapshot().Tablet(id); p.shareOf(t) > p.allowedShare(p.replicas) {
			p.t.Fatalf("tablet %d is placed on %s", id, replicasText(t.Replicas))
		}
	}
	clear(p.silent)
}

// TestDrainWaitsForItsRack: the only node that keeps the rule is restarting.
func TestDrainWaitsForItsRack(t *testing.T) {
	h := newRacked(t, "aabbcc", 2, 3)
	h.converge()
	h.moves, h.silent["n6"] = 0, time.Second
	h.want(Done, SetNodeState{"n5", "00000005", NodeDraining, ""})
	if waits := h.converge(); h.moves > 0 || len(waits) != 1 || !strings.Contains(waits[0], "until n6 responds") {
		t.Errorf("got %d moves and the waits %q", h.moves, waits)
	}
	clear(h.silent)
	h.converge()
	h.wantSpread(3)
}

// TestSpreadNeedsDiskSpace: a full node would stop reading from Kafka. The catalog needs no space.
func TestSpreadNeedsDiskSpace(t *testing.T) {
	h := newRacked(t, "aabbc", 2, 3)
	h.storage = func() Storage {
		return Storage{Nodes: map[string]NodeStorage{"n5": {Used: 95, Limit: 100}}, Fresh: true}
	}
	before, _ := h.loads()
	waits := h.converge()
	if after, _ := h.loads(); after["n5"] != before["n5"]+1 || len(waits) != 1 || !strings.Contains(waits[0], "lack disk space") {
		t.Errorf("got the replicas %v after %v, and the waits %q", after, before, waits)
	}
}

func TestCatalogVotersFollowReplicas(t *testing.T) {
	h := newHealed(t, 1, 0, 1, 1)
	h.want(Done, RaiseFormat{7})
	h.want(Done, CreateTable{SystemTables(1)[0].WithDefaults()})
	for _, step := range []struct {
		command Command
		voters  int
	}{
		{register(2, 2), 1}, {register(3, 3), 3}, {register(4, 4), 3}, {register(5, 5), 3},
		{SetReplicas{schema.DeadLettersTable, 5}, 3}, // older nodes would reject a fourth voter
		{RaiseFormat{NewestFormat}, 5},
		{SetReplicas{schema.DeadLettersTable, 1}, 3},
	} {
		h.want(Done, step.command)
		waits := h.converge()
		if system, _ := h.Snapshot().Tablet(SystemTablet); len(system.Replicas) != step.voters || len(waits) > 0 {
			t.Errorf("after %+v: got %s and the waits %q, want %d voters", step.command, replicasText(system.Replicas), waits, step.voters)
		}
	}
}
