package catalog

// Balances the number of replicas per node, with as few moves as possible.

import (
	"cmp"
	"slices"
)

const (
	replicasSlack = 2 // new ranges even out small differences, and each move copies files
	leadersSlack  = 1
)

// pair is two nodes, one of which has a much higher load than the other.
type pair struct{ most, least *nodeLoad }

// unevenPairs lists the pairs of nodes that should be balanced, the most uneven first. It tolerates
// a difference of slack plus 10%.
func unevenPairs(nodes []*nodeLoad, slack int, carries func(*nodeLoad) int) (pairs []pair) {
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

// replicaToMove finds the best replica to move. It prefers one that shares a rack with another
// replica of its tablet, then one whose partition has more replicas on the old node than on the new
// one, then one whose files the new node still has, and then one that is awake.
//
// While a node is down, replicas move only to a node with less than half as many, which must be
// new. Other moves would have to be rebalanced again when the node returns.
func (h *healer) replicaToMove() (found *Tablet, old Member, to *nodeLoad) {
	away := slices.ContainsFunc(h.nodes, func(c *nodeLoad) bool { return c.silent > 0 })
	for _, p := range unevenPairs(h.nodes, replicasSlack, func(c *nodeLoad) int { return c.replicas }) {
		if away && p.most.replicas <= 2*(p.least.replicas+replicasSlack) {
			continue
		}
		from := p.most.Member()
		var best [4]int
		for _, t := range h.Tablets {
			if !h.mayMove(t, p) || !h.hasCapacity(t, p) || worsensLoad(p.most.applied, p.least.applied, h.Load.Rates[t.ID]) {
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

// mayMove reports whether a replica of t can move between the pair without sharing a rack with more
// replicas than before.
func (h *healer) mayMove(t *Tablet, p pair) bool {
	from := p.most.Member()
	r, ok := t.Replica(from)
	return ok && r.Voter && t.ID != SystemTablet && !h.touched[t.ID] && !t.replicasChange() &&
		h.mayJoin(t, from, p.least) && h.rackUse(t, from, p.least) <= h.rackUse(t, from, p.most)
}
