package catalog

// Plans the exchanges of replicas that balance the nodes' bytes.

import (
	"cmp"
	"slices"
)

// Nodes with the same number of replicas may still differ in bytes, if a few tablets are much larger than
// the others. The heavier node then exchanges a large replica for a small one of the lighter node.
//
// Nothing reverts an exchange. It leaves the counts as they are, is rejected where it would crowd a disk or
// unbalance the load, and lowers the sum of the squares of the nodes' bytes. The slack keeps flushes and
// compactions from causing one.
const (
	bytesSlack = 64 << 20
	bytesShare = 5 // two nodes may also differ by this fraction of the lighter one's bytes
	largerBy   = 2 // the large replica has at least this many times the bytes of the small one
)

func (p pair) bytesGap() int64 { return p.most.bytes - p.least.bytes }

func (p pair) differsInBytes() bool { return p.bytesGap() > bytesSlack+p.least.bytes/bytesShare }

// balanceBytes exchanges replicas between the nodes whose bytes differ most. It waits until all else is
// balanced, and all nodes have reported the sizes of their tablets since.
func (h *healer) balanceBytes() {
	isUnknown := func(c *nodeLoad) bool { return c.silent > 0 || c.storage.Limit <= 0 }
	if !h.Storage.Fresh || h.Storage.Returning || h.changing > 0 || slices.ContainsFunc(h.nodes, isUnknown) {
		return
	}

	// A node has one partner in a round. With a second, it would give away replicas that a heavier node should.
	paired := map[*nodeLoad]bool{}
	for _, between := range unevenPairs(h.nodes, 0, func(c *nodeLoad) int { return int(c.bytes) }) {
		if paired[between.most] || paired[between.least] || !between.differsInBytes() {
			continue
		}
		before := h.changing
		h.exchange(between)
		if h.changing > before {
			paired[between.most], paired[between.least] = true, true
		}
	}
}

// exchange plans exchanges between two nodes, of the largest replicas first, until they are even.
func (h *healer) exchange(there pair) {
	back := pair{there.least, there.most}
	smallest := h.largestFirst(back.most)
	slices.Reverse(smallest)
	smallestOf := map[place][]*Tablet{} // by partition
	for _, t := range smallest {
		smallestOf[partitionOf(t)] = append(smallestOf[partitionOf(t)], t)
	}

	// A partition's replicas must stay spread over the nodes. So each of the two goes to a node that has
	// fewer of its partition, or both are of the same one.
	spreads := func(t *Tablet, p pair) bool { return h.costOfMove(t, p).partition < 0 }
	for _, large := range h.largestFirst(there.most) {
		if !there.differsInBytes() {
			return
		}
		if !h.mayMove(large, there) {
			continue
		}

		var partners []*Tablet
		if spreads(large, there) {
			smallest = skipUntil(smallest, func(t *Tablet) bool { return h.mayMove(t, back) && spreads(t, back) })
			partners = smallest
		} else {
			partners = skipUntil(smallestOf[partitionOf(large)], func(t *Tablet) bool { return h.mayMove(t, back) })
			smallestOf[partitionOf(large)] = partners
		}
		if len(partners) == 0 || !h.isWorthExchanging(large, partners[0], there) {
			continue
		}

		small := partners[0]
		if !h.mayStart(large, there.least) || !h.mayStart(small, there.most) {
			return
		}
		h.start(large, there.most.Member(), there.least)
		h.start(small, there.least.Member(), there.most)
	}
}

// isWorthExchanging reports whether an exchange brings the pair's bytes clearly closer, and harms nothing else.
func (h *healer) isWorthExchanging(large, small *Tablet, p pair) bool {
	bytes := h.bytesOf(large) - h.bytesOf(small)
	narrows := bytes > 0 && 4*bytes <= 3*p.bytesGap() && h.bytesOf(large) >= largerBy*h.bytesOf(small)

	// Each node holds both replicas until the moves have ended.
	fits := p.least.fill(h.bytesOf(large)) < receiveBelow && p.most.fill(h.bytesOf(small)) < crowdedFrom

	rate := h.Load.Rates[large.ID] - h.Load.Rates[small.ID]
	overloads := worsensLoad(p.most.applied, p.least.applied, rate) || worsensLoad(p.least.applied, p.most.applied, -rate)
	return narrows && fits && !overloads
}

// largestFirst lists the tablets with a replica on a node.
func (h *healer) largestFirst(c *nodeLoad) []*Tablet {
	tablets := h.ReplicasOn(c.Member())
	slices.SortStableFunc(tablets, func(a, b *Tablet) int { return cmp.Compare(h.bytesOf(b), h.bytesOf(a)) })
	return tablets
}

func partitionOf(t *Tablet) place { return place{table: t.Table, low: t.Low} }

// skipUntil returns the tablets from the first that is accepted on.
func skipUntil(tablets []*Tablet, accept func(*Tablet) bool) []*Tablet {
	if i := slices.IndexFunc(tablets, accept); i >= 0 {
		return tablets[i:]
	}
	return nil
}
