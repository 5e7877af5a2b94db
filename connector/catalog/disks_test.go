package catalog

import (
	"strings"
	"testing"
	"time"
)

// withDiskStates returns a balanced cluster in the newest format.
func withDiskStates(t *testing.T, nodes, racks int) *healed {
	h := newHealed(t, nodes, racks, 4, 3)
	h.want(Done, RaiseFormat{NewestFormat})
	h.converge()
	return h
}

func (h *healed) setDisks(state DiskState, nodes ...int) {
	for _, n := range nodes {
		h.want(Done, SetDiskState{member(n), state})
	}
}

func TestHealRecordsDiskStates(t *testing.T) {
	reported := Presence{Disks: map[string]DiskState{"n1": DiskFull, "n2": "molten", "n3": DiskWell}}
	h := withDiskStates(t, 3, 0)
	if got := Heal(h.Snapshot(), reported).Commands; len(got) != 1 || got[0] != (SetDiskState{member(1), DiskFull}) {
		t.Errorf("got %+v, want only the state of n1", got)
	}
	h.want(Malformed, SetDiskState{member(1), "molten"})
	h.want(NodeNotFound, SetDiskState{Member{"n1", "other"}, DiskFull})

	// The state belongs to the data directory.
	h.setDisks(DiskFull, 1)
	h.want(Done, register(1, 1))
	if h.Snapshot().IsEligible("n1") {
		t.Error("a restart has made a full node eligible")
	}
	h.want(Done, register(1, 11))
	if !h.Snapshot().IsEligible("n1") {
		t.Error("a new data directory has inherited the state of the old one")
	}
}

// TestSickNodeGetsNoWork: n6 is new, so every choice would prefer it.
func TestSickNodeGetsNoWork(t *testing.T) {
	for _, state := range []DiskState{DiskFull, DiskSlow} {
		h := withDiskStates(t, 5, 0)
		h.join(6, 0)
		h.setDisks(state, 6)
		check := func(after string) {
			t.Helper()
			h.converge()
			if loads, _ := h.loads(); loads["n6"] > 0 {
				t.Fatalf("after %s, a %s node has %d replicas", after, state, loads["n6"])
			}
		}
		check("balancing")
		h.want(Done, EnsureRange{Table: "ranged", Value: day(9)})
		check("a new range")
		h.silent["n1"] = time.Hour
		check("a repair")
		h.want(Done, ReplaceNode{"n2", member(2).Incarnation, "n6"})
		check("a replacement")

		// Without another node, a slow replica is better than none. A full node stays spared.
		h.silent["n3"] = time.Hour
		h.converge()
		if loads, _ := h.loads(); (loads["n6"] > 0) != (state == DiskSlow) {
			t.Errorf("as the last resort, a %s node has got %d replicas", state, loads["n6"])
		}
	}
}

func TestSickNodeGivesUpItsLeaders(t *testing.T) {
	h := withDiskStates(t, 3, 0)
	h.setDisks(DiskSlow, 1)
	leaders := map[TabletID]string{}
	for _, tablet := range h.Snapshot().Tablets {
		leaders[tablet.ID] = tablet.Leader
	}
	for _, move := range Rebalance(h.Snapshot(), leaders, len(leaders)) {
		leaders[move.Tablet] = move.To
	}
	for id, leader := range leaders {
		if leader == "n1" {
			t.Errorf("n1 leads tablet %d", id)
		}
	}
	if again := Rebalance(h.Snapshot(), leaders, len(leaders)); again != nil {
		t.Errorf("leaders move again: %+v", again)
	}
}

// TestRepairFillsNoNode: each survivor has space for one more replica, and reports its usage only once.
func TestRepairFillsNoNode(t *testing.T) {
	h := withDiskStates(t, 4, 0)
	before, _ := h.loads()
	reported := Storage{Nodes: map[string]NodeStorage{}, Bytes: map[TabletID]int64{}, Catalog: h.Snapshot()}
	for _, tablet := range h.Snapshot().Tablets[1:] {
		reported.Bytes[tablet.ID] = 100
	}
	for name := range before {
		reported.Nodes[name] = NodeStorage{Used: 780, Limit: 1000}
	}
	h.storage = func() Storage { return reported }
	h.silent["n4"] = time.Hour
	waits := h.converge()
	after, _ := h.loads()
	for _, name := range []string{"n1", "n2", "n3"} {
		if got := after[name] - before[name]; got != 1 {
			t.Errorf("%s got %d replicas, want 1", name, got)
		}
	}
	if len(waits) != 1 || !strings.Contains(waits[0], "disk space") {
		t.Errorf("got the waits %q", waits)
	}
}

// TestFullNodeIsRelievedDuringAnOutage: only the tablets that have all their replicas move.
func TestFullNodeIsRelievedDuringAnOutage(t *testing.T) {
	h := withDiskStates(t, 6, 0)
	h.storage = func() Storage {
		s := Storage{Nodes: map[string]NodeStorage{}, Bytes: map[TabletID]int64{}, Fresh: true}
		for _, n := range h.Snapshot().Nodes {
			s.Nodes[n.Name] = NodeStorage{Limit: 1000}
		}
		for _, tablet := range h.Snapshot().Tablets[1:] {
			s.Bytes[tablet.ID] = 1
		}
		s.Nodes["n1"] = NodeStorage{Used: 2000, Limit: 1000}
		return s
	}
	h.setDisks(DiskFull, 1)
	h.silent["n6"] = time.Second
	h.converge()
	for _, tablet := range h.Snapshot().Tablets[1:] {
		if tablet.hasReplicaOn("n1") && !tablet.hasReplicaOn("n6") {
			t.Errorf("tablet %d stays on the full node", tablet.ID)
		}
	}
}

func TestTablePausesWhileAQuorumLacksSpace(t *testing.T) {
	h := withDiskStates(t, 6, 0)
	table, _ := h.Snapshot().Table("flat")
	tablet, _ := h.Snapshot().Tablet(table.Partitions[0].Tablets[0])
	want := func(when, text string) {
		t.Helper()
		if got := h.Snapshot().SpaceShortage(table.ID); !strings.Contains(got, text) || (got == "") != (text == "") {
			t.Fatalf("%s: got %q, want %q", when, got, text)
		}
	}
	h.want(Done, SetDiskState{tablet.Replicas[0].Member, DiskFull})
	want("with one full node", "")

	// The replica leaves the full node long before the repair of the silent one is due.
	silent := tablet.Replicas[1]
	h.silent[silent.Node] = time.Minute
	h.want(Done, SetNodeState{Name: silent.Node, Incarnation: silent.Incarnation, State: NodeDown})
	want("with one full and one down", "has no quorum without")
	h.converge()
	want("after the moves", "")

	for _, n := range h.Snapshot().Nodes {
		h.propose(SetDiskState{n.Member(), DiskFull})
	}
	want("with all nodes full", "most nodes")
}

// TestRetentionOvertakesOnlyForFullDisks has a connector that has read nothing.
func TestRetentionOvertakesOnlyForFullDisks(t *testing.T) {
	h := withDiskStates(t, 3, 0)
	h.want(Done, SetRetain{"ranged", day(1) - day(0)})
	h.want(Done, SetConnector{Name: "app", Table: "ranged", Settings: "{}", Desired: Running})
	now := Micros(day(30))
	at := Times{Now: now, Timestamp: now, Retention: now}
	table := func() *Table {
		table, _ := h.Snapshot().Table("ranged")
		return table
	}
	wantWait := func(when string) {
		t.Helper()
		h.propose(OvertakeInput{table().ID, now})
		if plan := h.Snapshot().planOvertaking(table(), at); plan != nil || h.Snapshot().Due(table(), at) > day(0) {
			t.Fatalf("%s, retention does not wait for the input: %+v", when, plan)
		}
	}
	h.setDisks(DiskFull, 1)
	wantWait("with one full node")
	h.setDisks(DiskFull, 2)
	h.want(Done, AwaitArchive{Table: table().ID, Location: "/lake"})
	wantWait("with an archive")

	h.want(Done, ReleaseArchive{"ranged", "/lake"})
	for _, c := range h.Snapshot().planDrops(table(), at) {
		h.want(Done, c)
	}
	if got, want := h.Snapshot().Due(table(), at), table().Due(at); got != want {
		t.Errorf("ranges are due below %d, want %d", got, want)
	}
}

// TestFewerReplicasKeepTheSlowOne: the last replica must not be the silent one.
func TestFewerReplicasKeepTheSlowOne(t *testing.T) {
	h := withDiskStates(t, 3, 0)
	table, _ := h.Snapshot().Table("flat")
	h.setDisks(DiskSlow, 1, 2)
	h.silent["n3"] = time.Second
	h.want(Done, SetReplicas{table.Name, 1})
	h.converge()
	for _, id := range table.Partitions[0].Tablets {
		if tablet, _ := h.Snapshot().Tablet(id); tablet.hasReplicaOn("n3") {
			t.Errorf("tablet %d has the replicas %v", id, tablet.Replicas)
		}
	}
}
