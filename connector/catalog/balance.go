package catalog

// Evens out how many replicas the nodes have, with the least movement.

import (
	"cmp"
	"slices"
)

const (
	replicasSlack = 2 // new ranges even it out by themselves, and each move copies files
	leadersSlack  = 1
)

// pair is two nodes of which one carries much more than the other.
type pair struct{ most, least *carrier }

// unevenPairs lists the pairs of nodes between which something should move, the most uneven first.
// slack is a difference that stays, and so does one of a tenth.
func unevenPairs(nodes []*carrier, slack int, carries func(*carrier) int) (pairs []pair) {
	for _, a := range nodes {
		for _, b := range nodes {
			if a.takes() && b.takes() && carries(a)-carries(b) > slack+carries(b)/10 {
				pairs = append(pairs, pair{a, b})
			}
		}
	}
	slices.SortStableFunc(pairs, func(a, b pair) int {
		return cmp.Compare(carries(b.most)-carries(b.least), carries(a.most)-carries(a.least))
	})
	return pairs
}

// balance moves replicas to nodes that have far fewer than others.
func (h *healer) balance() {
	for !h.Storage.Returning {
		t, old, to := h.replicaToMove()
		if t == nil || !h.change(t, old, to) {
			return
		}
	}
}

// replicaToMove finds the replica that helps most: one that shares its rack with another of its tablet,
// then one of a partition that the old node has more of than the new one, then one whose files the new
// node still has, then one that is awake.
//
// While a node is away, only one that has less than half is filled: it is new. The others would have to
// be evened out again when the node returns.
func (h *healer) replicaToMove() (found *Tablet, old Member, to *carrier) {
	away := slices.ContainsFunc(h.nodes, func(c *carrier) bool { return c.silent > 0 })
	for _, p := range unevenPairs(h.nodes, replicasSlack, func(c *carrier) int { return c.replicas }) {
		if away && p.most.replicas <= 2*(p.least.replicas+replicasSlack) {
			continue
		}
		from := p.most.Member()
		var best [4]int
		for _, t := range h.Tablets {
			if !h.mayMove(t, p) || !h.hasRoom(t, p) || burdens(p.most.applied, p.least.applied, h.Load.Rates[t.ID]) {
				continue
			}
			worse := h.rackUse(t, from, p.least) - h.rackUse(t, from, p.most)
			rank := [4]int{worse, h.here()[place{t.Table, t.Low, p.least.Name}] - h.here()[place{t.Table, t.Low, p.most.Name}], 0, 0}
			if !p.least.storage.Spare[t.ID] {
				rank[2] = 1
			}
			if t.Asleep != nil {
				rank[3] = 1
			}
			if found == nil || slices.Compare(rank[:], best[:]) < 0 {
				found, old, to, best = t, from, p.least, rank
			}
		}
		if found != nil {
			return found, old, to
		}
	}
	return nil, old, nil
}

// mayMove tells whether a replica of t can go from one node to the other, and share its rack with no
// more replicas than before.
func (h *healer) mayMove(t *Tablet, p pair) bool {
	from := p.most.Member()
	r, ok := t.Replica(from)
	return ok && r.Voter && t.ID != SystemTablet && !h.touched[t.ID] && !t.replicasChange() &&
		h.mayJoin(t, from, p.least) && h.rackUse(t, from, p.least) <= h.rackUse(t, from, p.most)
}
