package catalog

import "testing"

func TestSetLeader(t *testing.T) {
	r := flat(t)
	r.want(TabletNotFound, SetLeader{9, "n1"})
	r.want(Unchanged, SetLeader{2, "n1"})
	r.want(Conflict, SetLeader{2, "n4"})
	r.want(Done, SetLeader{2, "n3"})
	r.has(2, "n1#00000001 n2#00000002 n3#00000003", "n3")
	r.want(Done, ReplaceReplica{2, member(2), member(4)})
	r.want(Conflict, SetLeader{2, "n2"}) // it leaves
	r.want(Conflict, SetLeader{2, "n4"}) // it has no vote yet
}

// TestLeadersOfAwakeTablets: most tablets of an old table sleep, and one node leads all the others.
// Those are balanced, and the sleeping ones are left alone.
func TestLeadersOfAwakeTablets(t *testing.T) {
	h := newHealed(t, 3, 0, 4, 3)
	young := h.Snapshot().NextTablet
	for d := 10; d < 110; d++ {
		h.want(Done, EnsureRange{Table: "ranged", Value: day(2 * d)})
	}
	asleep := map[TabletID]string{}
	for _, tablet := range h.Snapshot().Tablets {
		if tablet.ID < young {
			h.propose(SetLeader{tablet.ID, "n1"})
			continue
		}
		asleep[tablet.ID] = []string{"n2", "n2", "n3"}[tablet.ID%3]
		h.propose(SetLeader{tablet.ID, asleep[tablet.ID]})
		h.want(Done, Sleep{Tablet: tablet.ID})
	}
	h.converge()
	leads, moved := map[string]int{}, 0
	for _, tablet := range h.Snapshot().Tablets {
		if tablet.Asleep == nil {
			leads[tablet.Leader]++
		} else if tablet.Leader != asleep[tablet.ID] {
			moved++
		}
	}
	if leads["n1"] > min(leads["n2"], leads["n3"])+leadersSlack || moved > 0 {
		t.Errorf("awake tablets are led by %v, and %d that sleep got another leader", leads, moved)
	}
}
