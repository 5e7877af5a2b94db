package catalog

import (
	"maps"
	"math/rand/v2"
	"slices"
	"testing"
)

// TestBusyNodeIsRelieved: only the tablets that one node leads are written. Replicas and leaders
// move until the load is balanced, and then stop. A trickle moves nothing.
func TestBusyNodeIsRelieved(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 19))
		h := newHealed(t, 3+rng.IntN(5), 0, 6+rng.IntN(3), 3)
		h.converge()
		before := h.Snapshot()
		write := func(rate int64) {
			h.load = Load{Rates: map[TabletID]int64{}, Fresh: true}
			for _, t := range before.Tablets[1:] {
				if t.Leader == "n1" {
					h.load.Rates[t.ID] = rate
				}
			}
			h.converge()
		}
		write(1000)
		if h.Snapshot() != before {
			t.Fatalf("seed %d: a trickle changed the catalog", seed)
		}
		write(busyFrom)
		applies, leads := map[string]int{}, map[string]int{}
		for id := range h.load.Rates {
			tablet, _ := h.Snapshot().Tablet(id)
			leads[tablet.Leader]++
			for _, r := range tablet.Replicas {
				applies[r.Node]++
			}
		}
		most := slices.Max(slices.Collect(maps.Values(applies)))
		for _, n := range before.Nodes {
			if has := applies[n.Name]; most > has+1 && 2*most > 3*has || leads["n1"] > (len(h.load.Rates)+1)/2 {
				t.Fatalf("seed %d: of %d busy tablets the nodes have %v, and lead %v", seed, len(h.load.Rates), applies, leads)
			}
		}
	}
}

// TestBalancingConverges: for any rates, balancing loads and balancing counts do not undo each
// other.
func TestBalancingConverges(t *testing.T) {
	for seed := range uint64(100) {
		rng := rand.New(rand.NewPCG(seed, 20))
		h := newHealed(t, 3+rng.IntN(5), rng.IntN(4), 1+rng.IntN(8), 1+2*rng.IntN(2))
		h.load = Load{Rates: map[TabletID]int64{}, Fresh: true}
		for _, t := range h.Snapshot().Tablets[1:] {
			h.load.Rates[t.ID] = rng.Int64N(8 * busyFrom >> rng.IntN(12))
		}
		h.converge()
		if _, all := h.loads(); h.moves > all {
			t.Errorf("seed %d: %d moves of %d replicas", seed, h.moves, all)
		}
	}
}

// TestCrowdedNodeIsRelieved: one node has a small disk, and tablets vary in size. Replicas leave it
// until it has free space, and then stop. If all disks are equally full, nothing moves.
func TestCrowdedNodeIsRelieved(t *testing.T) {
	for seed := range uint64(60) {
		rng := rand.New(rand.NewPCG(seed, 18))
		h := newHealed(t, 4+rng.IntN(3), 0, 2+rng.IntN(8), 3)
		h.converge()
		bytes, limits := map[TabletID]int64{}, map[string]int64{}
		for _, t := range h.Snapshot().Tablets[1:] {
			bytes[t.ID] = 1000 << rng.IntN(8)
		}
		h.storage = func() Storage {
			s := Storage{Nodes: map[string]NodeStorage{}, Bytes: bytes, Fresh: true}
			for _, t := range h.Snapshot().Tablets {
				for _, r := range t.Replicas {
					s.Nodes[r.Node] = NodeStorage{Used: s.Nodes[r.Node].Used + bytes[t.ID], Limit: limits[r.Node]}
				}
			}
			return s
		}
		for name, s := range h.storage().Nodes {
			limits[name] = s.Used
		}
		h.moves = 0
		h.converge()
		if h.moves > 0 {
			t.Fatalf("seed %d: %d replicas moved between full nodes", seed, h.moves)
		}
		for name := range limits {
			if name != "n1" {
				limits[name] = 1 << 30
			}
		}
		limits["n1"] = limits["n1"] * 2 / 3
		h.converge()
		if s := h.storage().Nodes["n1"]; 10*s.Used > 9*s.Limit {
			t.Errorf("seed %d: n1 has %d bytes of %d", seed, s.Used, s.Limit)
		}
	}
}
