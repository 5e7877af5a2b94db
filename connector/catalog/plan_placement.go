package catalog

// Placement of new replicas, and leadership transfers.

import (
	"cmp"
	"fmt"
	"slices"
)

// Placement is the set of nodes chosen for one tablet.
type Placement struct {
	Replicas []Member // sorted
	Leader   string   // the preferred leader
}

// candidate is a node with its prospective replica and leader counts.
type candidate struct {
	node          *Node
	total, leads  int // across all tablets
	here, leadsIn int // across the tablets being placed, which are written together
}

// rank puts the eligible nodes first, and orders the others by how much use a replica is there.
func (c *candidate) rank() int {
	switch n := c.node; {
	case n.Eligible():
		return 0
	case n.State == NodeUp && n.Disk == DiskSlow:
		return 1
	case n.State == NodeUp:
		return 2
	case n.State == NodeDown:
		return 3
	}
	return 4
}

// Place chooses nodes for count tablets of one partition. For each replica, it prefers a node that
// is eligible, then the rack that this tablet uses least, the fewest replicas of this partition, the
// fewest in total, and finally the first name. Other nodes are used only if too few are eligible,
// and never so many down ones that a tablet could not start. The preferred leader is the replica's
// node that leads the fewest tablets of this partition, and then in total. Existing replicas are
// never moved.
//
// Apply calls it, so it must depend only on its arguments, and its results are part of command
// version 1. Below featureDiskStates, no node has a state of its disks.
func Place(nodes []*Node, replicas, count int, existing []*Tablet) ([]Placement, error) {
	candidates := load(nodes, existing)
	up := 0
	for _, c := range candidates {
		if c.node.State != NodeDown {
			up++
		}
	}
	if len(nodes) < replicas || up < replicas/2+1 {
		return nil, fmt.Errorf("catalog: %d replicas need %d nodes and %d of them up, got %d and %d",
			replicas, replicas, replicas/2+1, len(nodes), up)
	}
	placed := make([]Placement, count)
	for i := range placed {
		placed[i] = placeOne(candidates, replicas)
	}
	return placed, nil
}

// load counts each node's replicas and leaders. The result is in the order of nodes.
func load(nodes []*Node, existing []*Tablet) []*candidate {
	candidates := make([]*candidate, len(nodes))
	byName := make(map[string]*candidate, len(nodes)) // looked up only, never iterated
	for i, n := range nodes {
		candidates[i] = &candidate{node: n}
		byName[n.Name] = candidates[i]
	}
	for _, t := range existing {
		for _, r := range t.Replicas {
			if c := byName[r.Node]; c != nil && !r.Leaving {
				c.total++
			}
		}
		if c := byName[t.Leader]; c != nil {
			c.leads++
		}
	}
	return candidates
}

func placeOne(candidates []*candidate, replicas int) Placement {
	var chosen []*candidate
	for range replicas {
		var best *candidate
		for _, c := range candidates {
			if !slices.Contains(chosen, c) && (best == nil || compareReplica(c, best, chosen) < 0) {
				best = c
			}
		}
		chosen = append(chosen, best)
	}
	leader := slices.MinFunc(chosen, compareLeader)
	leader.leads++
	leader.leadsIn++
	p := Placement{Leader: leader.node.Name}
	for _, c := range chosen {
		c.total++
		c.here++
		p.Replicas = append(p.Replicas, c.node.Member())
	}
	slices.SortFunc(p.Replicas, Member.compare)
	return p
}

func compareReplica(a, b *candidate, chosen []*candidate) int {
	return cmp.Or(
		cmp.Compare(a.rank(), b.rank()),
		cmp.Compare(rackUse(a, chosen), rackUse(b, chosen)),
		cmp.Compare(a.here, b.here),
		cmp.Compare(a.total, b.total),
		cmp.Compare(a.node.Name, b.node.Name),
	)
}

func compareLeader(a, b *candidate) int {
	return cmp.Or(
		cmp.Compare(a.rank(), b.rank()),
		cmp.Compare(a.leadsIn, b.leadsIn),
		cmp.Compare(a.leads, b.leads),
		cmp.Compare(a.node.Name, b.node.Name),
	)
}

// rackUse counts the chosen nodes in c's rack. A node without a rack counts as its own rack.
func rackUse(c *candidate, chosen []*candidate) int {
	n := 0
	for _, o := range chosen {
		if c.node.Rack != "" && o.node.Rack == c.node.Rack {
			n++
		}
	}
	return n
}

// Transfer is a planned leadership transfer of a tablet.
type Transfer struct {
	Tablet   TabletID
	From, To string // nodes
}

// Rebalance lists up to limit tablets, by id, that are not led by their preferred leader. leaders
// has the current leaders. It skips tablets that are not in that map, and those whose preferred
// leader is not eligible, is not a voter, or is leaving. A node that Yields gives up all its leaderships.
// Before a transfer, the caller must check with the group that the target has caught up.
func Rebalance(s *Snapshot, leaders map[TabletID]string, limit int) []Transfer {
	var transfers []Transfer
	for _, t := range s.Tablets {
		now, known := leaders[t.ID]
		if len(transfers) >= limit || !known || (now == t.Leader && !s.Yields(now)) {
			continue
		}
		var may []string
		for _, r := range t.Replicas {
			if n, ok := s.Node(r.Node); ok && n.State == NodeUp && n.Incarnation == r.Incarnation && r.Voter && !r.Leaving {
				may = append(may, r.Node)
			}
		}

		// Without an eligible voter, one with a bad disk still leads, because a leader that is drained or
		// leaving needs a successor.
		if slices.ContainsFunc(may, s.IsEligible) {
			may = slices.DeleteFunc(may, s.Yields)
		}
		switch {
		case slices.Contains(may, t.Leader) && now != t.Leader:
			transfers = append(transfers, Transfer{t.ID, now, t.Leader})
		case s.Yields(now) && len(may) > 0 && !slices.Contains(may, now): // the tablet id spreads the leaders over the other nodes
			transfers = append(transfers, Transfer{t.ID, now, may[int(t.ID)%len(may)]})
		}
	}
	return transfers
}
