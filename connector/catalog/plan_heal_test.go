package catalog

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"nyala/store/vfs"
)

// healed is a cluster whose leader applies Heal's plans.
type healed struct {
	*replica
	silent  map[string]time.Duration
	moves   int             // replicas that joined anywhere
	left    map[string]bool // nodes that replicas left
	storage func() Storage
	load    Load
	moved   func(before, after *Tablet) // called for each replacement; may be nil
}

// newHealed creates a cluster with a flat table and some ranges.
func newHealed(t *testing.T, nodes, racks, buckets, replicas int) *healed {
	h := &healed{replica: newReplica(t, vfs.NewMem()), silent: map[string]time.Duration{}, left: map[string]bool{}}
	h.storage = func() Storage { return Storage{} }
	h.want(Done, InitCluster{Name: "tracking", ID: "c0ffee", System: []Member{member(1), member(2), member(3)}[:min(3, nodes)]})
	for n := range nodes {
		h.join(n+1, racks)
	}
	h.want(Done, RaiseFormat{4})
	for _, name := range []string{"flat", "ranged"} {
		spec := events(name, buckets, len(name)-4)
		spec.Replicas = replicas
		h.want(Done, CreateTable{spec})
	}
	for d := range 3 {
		h.want(Done, EnsureRange{Table: "ranged", Value: day(2 * d)})
	}
	return h
}

// join adds node n to one of the racks, or to none if racks is 0.
func (h *healed) join(n, racks int) {
	r := register(n, n)
	r.Rack = ""
	if racks > 0 {
		r.Rack = string(rune('a' + n%racks))
	}
	h.want(Done, r)
}

// converge applies Heal's plans until nothing is left to do, and returns what is still blocked.
func (h *healed) converge() []string {
	h.t.Helper()
	for range 2000 {
		view := h.Snapshot()
		now := Heal(view, Presence{Silent: h.silent, RepairAfter: 5 * time.Minute, Storage: h.storage(), Load: h.load})
		if len(now.Commands) == 0 && now.Changing == 0 {
			return now.Waits
		}
		joining := map[string]int{}
		for _, c := range now.Commands {
			h.want(Done, c)
			if r, ok := c.(ReplaceReplica); ok {
				h.left[r.Old.Node] = true
				before, _ := view.Tablet(r.Tablet)
				after, _ := h.Snapshot().Tablet(r.Tablet)
				if h.moved != nil {
					h.moved(before, after)
				}
			}
		}
		changing := 0
		for _, t := range h.Snapshot().Tablets {
			if h.Snapshot().MovesAsleep(t) { // TestMovesAsleepAreBounded has their bounds
				h.propose(NoteCopied{joinerOf(t), []TabletID{t.ID}, h.Snapshot().Generation})
				h.follow(t)
			} else if t.replicasChange() {
				changing++
				for _, r := range t.Replicas {
					if r.isJoining() {
						joining[r.Node]++
					}
				}
				h.follow(t)
			}
		}
		for node, n := range joining {
			if n > joiningMax {
				h.t.Fatalf("%d replicas join on %s at a time", n, node)
			}
		}
		if changing > changedAtOnce {
			h.t.Fatalf("%d tablets change at a time", changing)
		}
	}
	h.t.Fatalf("it never ends: %+v", Heal(h.Snapshot(), Presence{Silent: h.silent, RepairAfter: 5 * time.Minute}))
	return nil
}

// follow makes a tablet's group adopt the catalog's desired members.
func (h *healed) follow(t *Tablet) {
	h.t.Helper()
	group := []Replica{}
	waits := false
	for _, r := range t.Replicas {
		if r.isJoining() {
			waits = h.silent[r.Node] > 0
			if !waits {
				h.moves++
			}
		}
	}
	for _, r := range t.Replicas {
		if r.isJoining() && !waits || r.Voter && (waits || !r.Leaving) {
			group = append(group, Replica{Member: r.Member, Voter: true})
		}
	}
	h.want(Done, UpdateReplicas{t.ID, t.MembersIndex + 1, group})
}

// loads returns how many replicas each node has.
func (h *healed) loads() (loads map[string]int, sum int) {
	loads = map[string]int{}
	for _, t := range h.Snapshot().Tablets {
		for _, r := range t.Replicas {
			loads[r.Node]++
			sum++
		}
	}
	return loads, sum
}

// doubledRacks counts the replicas that share a rack with an earlier one of their tablet.
func (h *healed) doubledRacks() (n int) {
	for _, t := range h.Snapshot().Tablets {
		racks := map[string]bool{}
		for _, r := range t.Replicas {
			node, _ := h.Snapshot().Node(r.Node)
			if node.Rack != "" && racks[node.Rack] {
				n++
			}
			racks[node.Rack] = true
		}
	}
	return n
}

// TestLeastMovement: a dead node moves only its own replicas, a new one gets its share and no more,
// and then nothing else moves.
func TestLeastMovement(t *testing.T) {
	if testing.Short() {
		t.Skip("slow")
	}
	for seed := range uint64(200) {
		rng := rand.New(rand.NewPCG(seed, 17))
		nodes, racks, buckets := 4+rng.IntN(4), rng.IntN(4), 1+rng.IntN(9)
		replicas := []int{1, 3}[rng.IntN(2)]
		t.Run(fmt.Sprintf("seed %d: %d nodes, %d racks, %d buckets, %d replicas", seed, nodes, racks, buckets, replicas),
			func(t *testing.T) {
				h := newHealed(t, nodes, racks, buckets, replicas)
				if waits := h.converge(); len(waits) > 0 {
					t.Fatalf("at the beginning: %q", waits)
				}
				h.moves, h.left = 0, map[string]bool{}
				_, sum := h.loads()
				doubled := h.doubledRacks()
				h.join(nodes+1, racks)
				h.converge()
				if now := h.doubledRacks(); now > doubled {
					t.Errorf("a new node: %d replicas share a rack, before %d", now, doubled)
				}
				loads, _ := h.loads()
				fresh := fmt.Sprintf("n%d", nodes+1)
				if share := sum / (nodes + 1); h.moves > share+1 || loads[fresh] < share-replicasSlack-share/5 {
					t.Errorf("a new node: %d of %d replicas moved, and it has %v", h.moves, sum, loads)
				}

				dead := fmt.Sprintf("n%d", 1+rng.IntN(nodes))
				before := loads[dead]
				lost := slices.ContainsFunc(h.Snapshot().Tablets, func(t *Tablet) bool {
					return len(t.Replicas) == 1 &&
						t.Replicas[0].Node == dead
				})
				h.moves, h.left = 0, map[string]bool{}
				h.silent[dead] = time.Hour
				waits := h.converge()
				loads, _ = h.loads()
				if lost {
					if len(waits) != 1 || !strings.Contains(waits[0], "no quorum of their replicas responds") {
						t.Errorf("%s had the only replicas of tablets: got %q", dead, waits)
					}
					return
				}
				if h.moves != before || loads[dead] != 0 || len(h.left) != 1 || len(waits) > 0 {
					t.Errorf("%s died with %d replicas: %d moved, from %v, and now it is %v, %q", dead, before, h.moves, h.left, loads,
						waits)
				}
				h.want(Done, RemoveNode{dead, fmt.Sprintf("%08s", dead[1:])})
			})
	}
}

// TestLeadersSpread: leaders are balanced when there is nothing else to do.
func TestLeadersSpread(t *testing.T) {
	h := newHealed(t, 4, 0, 6, 3)
	for _, tablet := range h.Snapshot().Tablets {
		if tablet.votesOn("n1") && tablet.Leader != "n1" {
			h.want(Done, SetLeader{tablet.ID, "n1"})
		}
	}
	h.converge()
	leads := map[string]int{}
	for _, tablet := range h.Snapshot().Tablets {
		leads[tablet.Leader]++
	}
	if got := slices.Sorted(func(yield func(int) bool) {
		for _, n := range leads {
			if !yield(n) {
				return
			}
		}
	}); len(got) != 4 || got[3]-got[0] > 2 {
		t.Errorf("got %v", leads)
	}
}
