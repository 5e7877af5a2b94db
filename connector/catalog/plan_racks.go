package catalog

// The rule that no rack holds a quorum of a tablet or of the catalog, and the moves that restore it.
//
// Place, repairs and drains choose the rack that a tablet uses least, so they break the rule only if
// the available nodes cannot keep it. A replica in the wrong rack is then better than a missing one.
// Each move here lowers the number of a tablet's replica pairs that share a rack, and balancing never
// raises it (mayMove), so the two cannot undo each other.

import (
	"cmp"
	"slices"

	"github.com/dustin/go-humanize/english"
)

// QuorumRack returns the rack that holds a quorum of a tablet's voters, or "". A node without a rack
// counts as its own rack. A tablet that needs each of its voters is exempt, because no placement helps it.
func (s *Snapshot) QuorumRack(t *Tablet) string {
	if !t.SurvivesLoss() {
		return ""
	}
	for _, r := range t.Replicas {
		if rack := s.RackOf(r.Node); rack != "" && t.HasQuorum(func(m Member) bool { return s.RackOf(m.Node) == rack }) {
			return rack
		}
	}
	return ""
}

// RackOf returns the rack with which a node last registered, or "".
func (s *Snapshot) RackOf(node string) string {
	if n, ok := s.Node(node); ok {
		return n.Rack
	}
	return ""
}

// CanSpread reports whether the nodes that are not drained can hold a tablet without a quorum in one rack.
func (s *Snapshot) CanSpread(t *Tablet) bool {
	want := s.replicasOf(t)
	usable := 0
	inRack := map[string]int{}
	for _, n := range s.Nodes {
		if n.State != NodeDraining && (n.Rack == "" || inRack[n.Rack] < want/2) {
			inRack[n.Rack]++
			usable++
		}
	}
	return usable >= want
}

// spreadRacks moves replicas out of the racks that hold a quorum. With too few racks it still gets as
// close as it can, so that a copy survives. It returns the number of tablets that wait for disk space.
func (h *healer) spreadRacks() (noSpace int) {
	for _, t := range h.awakeFirst() {
		rack := h.QuorumRack(t)
		if rack == "" || !h.isSettled(t) {
			continue
		}
		from := h.nodeToLeave(t, rack)
		old := from.Member()
		spreads := func(c *nodeLoad) bool { return h.rackUse(t, old, c) < h.rackUse(t, old, from) }
		fits := func(c *nodeLoad) bool { // every node has a copy of the catalog already
			return spreads(c) && (t.ID == SystemTablet || h.hasCapacity(t, pair{from, c}))
		}
		lacksOnlyDisk := func(c *nodeLoad) bool {
			return c.silent == 0 && c.State == NodeUp && !t.excludes(old, c.Node) && spreads(c)
		}
		if to := h.bestNode(t, old, fits); to != nil {
			h.repairing = true
			h.change(t, old, to)
		} else if slices.ContainsFunc(h.nodes, lacksOnlyDisk) {
			noSpace++
		}
	}
	return noSpace
}

func (h *healer) waitForSpace(tablets int) {
	if tablets > 0 {
		h.wait(BlockedRepair{}, "%s cannot be spread over the racks, because the nodes of the other racks lack disk space "+
			"or have slow disks: add disks or nodes there", english.Plural(tablets, "tablet", ""))
	}
}

// isSettled reports whether all replicas of t respond, and none is changing.
func (h *healer) isSettled(t *Tablet) bool {
	return !h.touched[t.ID] && !t.replicasChange() && !slices.ContainsFunc(t.Replicas, func(r Replica) bool { return !h.answers(r.Member) })
}

// nodeToLeave chooses the node that gives up its replica of t, in a rack with several. The leader stays.
func (h *healer) nodeToLeave(t *Tablet, rack string) *nodeLoad {
	var nodes []*nodeLoad
	for _, r := range t.Replicas {
		if c := h.nodeLoad(r.Node); c.Rack == rack && c.Name != t.Leader {
			nodes = append(nodes, c)
		}
	}
	return slices.MaxFunc(nodes, func(a, b *nodeLoad) int { return cmp.Compare(a.replicas, b.replicas) })
}

// givesQuorum reports whether a node's rack would hold a quorum of t if the node replaced old.
func (h *healer) givesQuorum(t *Tablet, old Member, c *nodeLoad) bool {
	others := h.rackUse(t, old, c)
	return others > 0 && others >= h.replicasOf(t)/2
}

// awaitedInstead returns a node that is worth waiting for, or nil: unlike to, it could replace old
// without breaking the rule, and it has not been silent for long enough to count as lost.
func (h *healer) awaitedInstead(t *Tablet, old Member, to *nodeLoad) *nodeLoad {
	if to == nil || !h.givesQuorum(t, old, to) {
		return nil
	}
	for _, c := range h.nodes {
		mayReturn := c.silent > 0 && c.silent < h.RepairAfter && c.State != NodeDraining
		if mayReturn && !t.hasReplicaOn(c.Name) && !h.givesQuorum(t, old, c) {
			return c
		}
	}
	return nil
}
