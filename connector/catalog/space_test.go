package catalog

import (
	"math/rand/v2"
	"testing"
)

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
