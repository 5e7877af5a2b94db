package catalog

import (
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/store/vfs"
)

// TestRepair checks when the replicas of silent nodes are re-replicated, and the reasons if not.
func TestRepair(t *testing.T) {
	const soon, long, restart = time.Minute, 5 * time.Minute, 3 * time.Second
	type silent map[string]time.Duration
	for _, c := range []struct {
		name         string
		nodes, racks int
		silent       silent
		moves        bool
		waits        string // "" if nothing is blocked
	}{
		{"all answer", 4, 0, nil, false, ""},
		{"one restarts", 4, 0, silent{"n1": restart}, false, ""},
		{"one is away for a minute", 4, 0, silent{"n1": soon}, false,
			"n1 is not responding: if it stays down for 5 minutes, other nodes get its"},
		{"one is gone", 4, 0, silent{"n1": long}, true, ""},
		{"one is gone, and another restarts", 4, 0, silent{"n1": long, "n2": restart}, false, "only 2 of 4 nodes respond"},
		{"one of three is gone", 3, 0, silent{"n1": long}, false,
			"n1 is still down, and no other node can take 9 replicas: restart it, or add a node or disk space"},
		{"two of three are gone", 3, 0, silent{"n1": long, "n2": long}, false, "only 1 of 3 nodes respond"},
		{"two of five are gone", 5, 0, silent{"n1": long, "n2": long}, true, "cannot be re-replicated"},
		{"three of five are gone", 5, 0, silent{"n1": long, "n2": long, "n3": long}, false, "only 2 of 5 nodes respond"},
		{"a rack of two is gone", 6, 3, silent{"n1": long, "n4": long}, false, "all of rack b failed together"},
		{"a rack of two is gone, one of them just now", 6, 3, silent{"n1": long, "n4": restart}, false, "all of rack b failed together"},
		{"a rack of two is away for a minute", 6, 3, silent{"n1": soon, "n4": soon}, false, "all of rack b failed together"},
		{"one of a rack of two is gone", 6, 3, silent{"n1": long}, true, ""},
		{"a rack of one is gone", 5, 5, silent{"n1": long}, true, ""},
		{"nodes of two racks are gone", 6, 3, silent{"n1": long, "n2": long}, false, "cannot be re-replicated"},
	} {
		h := newHealed(t, c.nodes, c.racks, 2, 3)
		now := Heal(h.Snapshot(), Presence{Silent: c.silent, RepairAfter: long})
		moves := slices.ContainsFunc(now.Commands, func(c Command) bool { return c.Kind() == KindReplaceReplica })
		waits := strings.Join(now.Waits, "; ")
		if moves != c.moves || !strings.Contains(waits, c.waits) || c.waits == "" && waits != "" {
			t.Errorf("%s: got moves %v, waits %q, want %v, %q", c.name, moves, waits, c.moves, c.waits)
		}
		for _, command := range now.Commands {
			h.want(Done, command)
		}
	}
}

// TestNodesDieInTurn: a lost node without replicas does not block the repair of the next one.
func TestNodesDieInTurn(t *testing.T) {
	h := newHealed(t, 6, 0, 3, 3)
	for _, dead := range []string{"n1", "n2", "n3"} {
		h.silent[dead] = time.Hour
		if waits := h.converge(); len(waits) > 0 {
			t.Fatalf("%s: got %q", dead, waits)
		}
		loads, sum := h.loads()
		if loads[dead] != 0 || sum != 3*len(h.Snapshot().Tablets) {
			t.Fatalf("%s: got %v", dead, loads)
		}
	}
	h.silent["n4"] = time.Hour
	if waits := h.converge(); len(waits) != 1 || !strings.Contains(waits[0], "n4 is still down, and no other node can take") {
		t.Errorf("n4: got %q", waits)
	}
	delete(h.silent, "n1") // it returns with its data
	if waits := h.converge(); len(waits) > 0 {
		t.Errorf("n1 is back: got %q", waits)
	}
}

// TestNodeReturnsInTime: moves that have not started are cancelled, and started ones complete.
func TestNodeReturnsInTime(t *testing.T) {
	h := newHealed(t, 5, 0, 8, 3)
	before, _ := h.loads()
	h.silent["n1"] = time.Hour
	now := Heal(h.Snapshot(), Presence{Silent: h.silent, RepairAfter: time.Minute})
	for _, c := range now.Commands {
		h.want(Done, c)
	}
	delete(h.silent, "n1")
	h.left = map[string]bool{}
	h.converge()
	if after, _ := h.loads(); after["n1"] < before["n1"]-4*joiningMax {
		t.Errorf("n1 had %d replicas, and has %d", before["n1"], after["n1"])
	}
}

// TestJoiningNodeDies: the replica that was to be replaced stays if no other node can take it.
func TestJoiningNodeDies(t *testing.T) {
	h := newHealed(t, 4, 0, 1, 3)
	tablet := h.Snapshot().Tablets[1]
	i := slices.IndexFunc(h.Snapshot().Nodes, func(n *Node) bool { _, has := tablet.Replica(n.Member()); return !has })
	to := h.Snapshot().Nodes[i]
	h.want(Done, ReplaceReplica{tablet.ID, tablet.Replicas[0].Member, to.Member()})
	h.silent[to.Name] = time.Hour
	if waits := h.converge(); len(waits) > 0 {
		t.Errorf("got %q", waits)
	}
	if now, _ := h.Snapshot().Tablet(tablet.ID); replicasText(now.Replicas) != replicasText(tablet.Replicas) {
		t.Errorf("got %s, want %s", replicasText(now.Replicas), replicasText(tablet.Replicas))
	}
}

// TestSleepingTabletsAreRepaired: they are woken for the repair, a few at a time.
func TestSleepingTabletsAreRepaired(t *testing.T) {
	h := newHealed(t, 5, 0, 8, 3)
	h.putToSleep("ranged")
	h.silent["n2"] = time.Hour
	h.converge()
	if loads, _ := h.loads(); loads["n2"] != 0 {
		t.Errorf("got %v", loads)
	}
	asleep := slices.ContainsFunc(h.Snapshot().Tablets, func(t *Tablet) bool { return t.Asleep != nil })
	if !asleep {
		t.Error("all tablets were woken")
	}
}

func TestDrain(t *testing.T) {
	h := newHealed(t, 4, 0, 3, 3)
	h.want(Done, SetNodeState{"n2", "00000002", NodeDown, ""})
	h.want(Done, SetNodeState{"n2", "00000002", NodeDraining, ""})
	h.want(Unchanged, SetNodeState{"n2", "00000002", NodeUp, NodeDown}) // the leader has not heard of the drain
	if waits := h.converge(); len(waits) > 0 {
		t.Errorf("got %q", waits)
	}
	if loads, _ := h.loads(); loads["n2"] != 0 {
		t.Errorf("got %v", loads)
	}
	h.want(Done, SetNodeState{"n3", "00000003", NodeDraining, ""})
	if waits := h.converge(); len(waits) != 1 || !strings.Contains(waits[0], "n3 is drained, and no other node can take 13 replicas") {
		t.Errorf("got %q", waits)
	}
	h.want(Done, SetNodeState{"n2", "00000002", NodeUp, ""})
	if waits := h.converge(); len(waits) > 0 {
		t.Errorf("got %q", waits)
	}
}

// TestReplacementWaitsForItsSuccessor: a node is silent while it restarts, and also until a new leader of the
// system group has heard from it.
func TestReplacementWaitsForItsSuccessor(t *testing.T) {
	for _, silence := range []time.Duration{1, downAfter - 1, downAfter} {
		h := newHealed(t, 5, 0, 3, 3)
		h.converge()
		h.silent["n5"] = silence
		h.moved = func(before, after *Tablet) {
			if silence < downAfter && !after.hasReplicaOn("n5") {
				t.Errorf("silent for %v: tablet %d went to %s, want n5", silence, after.ID, replicasText(after.Replicas))
			}
		}

		h.want(Done, ReplaceNode{"n2", "00000002", "n5"})
		h.converge()
		if loads, _ := h.loads(); (loads["n2"] > 0) != (silence < downAfter) {
			t.Errorf("silent for %v: n2 has %d replicas left", silence, loads["n2"])
		}

		clear(h.silent)
		h.converge()
		if loads, _ := h.loads(); loads["n2"] > 0 {
			t.Errorf("silent for %v: n2 has %d replicas left after n5 has responded", silence, loads["n2"])
		}
	}
}

// TestNumberOfReplicasFollows: 1 to 3 to 5 and back.
func TestNumberOfReplicasFollows(t *testing.T) {
	h := newHealed(t, 5, 0, 3, 1)
	for _, n := range []int{3, 5, 3, 1} {
		h.want(Done, SetReplicas{"flat", n})
		h.want(Done, SetReplicas{"ranged", n})
		if waits := h.converge(); len(waits) > 0 {
			t.Errorf("%d replicas: got %q", n, waits)
		}
		for _, tablet := range h.Snapshot().Tablets[1:] {
			if len(tablet.Replicas) != n {
				t.Errorf("tablet %d: got %s, want %d replicas", tablet.ID, replicasText(tablet.Replicas), n)
			}
		}
	}
}

func TestReplicaTotals(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, CreateTable{events("flat", 4, 0)})
	r.want(Done, register(4, 4))
	for _, c := range []struct {
		command        Command
		under, joining int
	}{
		{SetNodeState{"n3", "00000003", NodeDraining, ""}, 0, 0},
		{SetNodeState{"n3", "00000003", NodeDown, ""}, 4, 0},
		{ReplaceReplica{2, member(3), member(4)}, 4, 1},
		{UpdateReplicas{2, 7, []Replica{{member(1), true, false}, {member(2), true, false}, {member(4), true, false}}}, 3, 0},
		{SetNodeState{"n3", "00000003", NodeUp, ""}, 0, 0},
	} {
		r.want(Done, c.command)
		if under, joining := r.Snapshot().ReplicaTotals(); under != c.under || joining != c.joining {
			t.Errorf("after %+v: got %d under-replicated tablets and %d joining replicas, want %d and %d",
				c.command, under, joining, c.under, c.joining)
		}
	}
}
