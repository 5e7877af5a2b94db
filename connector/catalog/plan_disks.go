package catalog

// The steps of Heal that concern full and slow disks.

import "slices"

// repairBelow is the fraction of NodeStorage.Limit up to which a replica that must move may fill a node. A
// tablet that lacks a replica still works, but a second full node would pause its table.
const repairBelow = 0.95

// noteDisks records the states that the nodes report. The later steps of the round already use them.
func (h *healer) noteDisks() {
	for _, c := range h.nodes {
		if state, reported := h.Disks[c.Name]; reported && state != c.Disk && state.isKnown() {
			h.out.Commands = append(h.out.Commands, SetDiskState{c.Member(), state})
			next := *c.Node
			next.Disk = state
			c.Node = &next
		}
	}
}

// countArrivals adds the replicas to the nodes' usage that they did not have completely when they reported
// it. Otherwise each round of a repair would find the same free space again.
func (h *healer) countArrivals() {
	for _, t := range h.Tablets {
		then := t
		if h.Storage.Catalog != nil {
			then, _ = h.Storage.Catalog.Tablet(t.ID)
		}
		if then == nil {
			continue // it started empty
		}
		for _, r := range t.Replicas {
			was, _ := then.Replica(r.Member)
			if c := h.nodeLoad(r.Node); c != nil && !was.Voter && !r.Leaving {
				c.storage.Used += h.bytesOf(t)
			}
		}
	}
}

// hasSpace reports whether a node can take a replica that must move. Every node has a copy of the catalog
// already.
func (h *healer) hasSpace(t *Tablet, c *nodeLoad) bool {
	return t.ID == SystemTablet || c.fill(h.bytesOf(t)) < repairBelow
}

// slowNodeFor returns a node that could replace old if its disk were not slow, or nil. A slow replica is
// better than a missing one.
func (h *healer) slowNodeFor(t *Tablet, old Member) (best *nodeLoad) {
	for _, c := range h.nodes {
		onlySlow := c.silent == 0 && c.State == NodeUp && c.Disk == DiskSlow
		usable := onlySlow && !t.excludes(old, c.Node) && h.hasSpace(t, c)
		if usable && (best == nil || h.rackUse(t, old, c) < h.rackUse(t, old, best)) {
			best = c
		}
	}
	return best
}

// regainSpace moves a replica of each tablet whose quorum needs full nodes. Its table waits for that, so this
// does not wait for silent nodes or for repairs, as balancing does.
func (h *healer) regainSpace() {
	if !slices.ContainsFunc(h.Nodes, (*Node).isFull) {
		return
	}
	for _, t := range h.Tablets {
		if h.touched[t.ID] || t.replicasChange() || !h.lacksSpace(t) || !h.canChange(t) {
			continue
		}
		for _, r := range t.Replicas {
			from := h.nodeLoad(r.Node)
			if from == nil || !from.isFull() {
				continue
			}
			fits := func(c *nodeLoad) bool {
				return h.hasSpace(t, c) && h.rackUse(t, r.Member, c) <= h.rackUse(t, r.Member, from)
			}
			if to := h.bestNode(t, r.Member, fits); to != nil {
				h.change(t, r.Member, to)
				break
			}
		}
	}
}
