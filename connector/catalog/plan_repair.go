package catalog

// Plans the re-replication of the replicas on lost and drained nodes, and counts those that are
// missing or moving.

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"
)

// fewNodes is the cluster size below which two nodes are never replaced at once, because a power or
// network outage is more likely.
const fewNodes = 5

// repair replaces the replicas of nodes that have been silent for too long. It does not wait for a
// silent node that is drained, because the operator has decided.
func (h *healer) repair() {
	var silent, gone []*nodeLoad
	for _, c := range h.nodes {
		if c.silent > 0 && c.replicas > 0 {
			silent = append(silent, c)
			if c.silent >= h.RepairAfter || c.State == NodeDraining {
				gone = append(gone, c)
			}
		}
	}
	h.repairing = h.repairing || len(silent) > 0
	var held []*nodeLoad
	why := h.whyWait(silent)
	for _, c := range silent {
		switch due := slices.Contains(gone, c); {
		case c.State == NodeDraining, !due && c.silent < downAfter:
		case why != "":
			held = append(held, c)
		case !due:
			h.wait(repairOf(c), "%s is not responding: if it stays down for %g minutes, other nodes get its %s",
				c.Name, h.RepairAfter.Minutes(), english.Plural(c.replicas, "replica", ""))
		}
	}
	if len(held) > 0 {
		h.wait(repairOf(held...), "the replicas of %s are not being re-replicated: %s", namesOf(held), why)
	}
	gone = slices.DeleteFunc(gone, func(c *nodeLoad) bool { return slices.Contains(held, c) })
	if len(gone) == 0 {
		return
	}
	h.empty(gone, "%s is still down, and no other node can take %s: restart it, or add a node")
}

// whyWait returns why the silent nodes may all return by themselves, or "" if that is unlikely.
// Silent nodes without replicas do not count.
func (h *healer) whyWait(silent []*nodeLoad) string {
	var counts []*nodeLoad
	for _, c := range h.nodes {
		if c.silent == 0 || c.replicas > 0 {
			counts = append(counts, c)
		}
	}
	if 2*len(silent) >= len(counts) {
		return fmt.Sprintf("only %d of %d nodes respond", len(counts)-len(silent), len(counts))
	}
	if len(silent) > 1 && len(counts) < fewNodes {
		return namesOf(silent) + " failed together"
	}
	for _, c := range silent {
		rack := slices.DeleteFunc(slices.Clone(counts), func(o *nodeLoad) bool { return o.Rack != c.Rack })
		answers := slices.ContainsFunc(rack, func(o *nodeLoad) bool { return o.silent == 0 })
		if c.Rack != "" && len(rack) > 1 && !answers {
			return "all of rack " + c.Rack + " failed together"
		}
	}
	return ""
}

// empty moves the replicas of the given nodes to other nodes. stuck is the message format for a
// node whose replicas cannot be placed.
func (h *healer) empty(nodes []*nodeLoad, stuck string) {
	unplaced, awaited, lost := map[string]int{}, map[*nodeLoad]int{}, 0
	for _, t := range h.awakeFirst() {
		at := slices.IndexFunc(t.Replicas, func(r Replica) bool {
			return !r.Leaving && slices.ContainsFunc(nodes, func(c *nodeLoad) bool { return c.Name == r.Node })
		})
		if at < 0 || h.touched[t.ID] {
			continue
		}
		old := t.Replicas[at]
		if i := slices.IndexFunc(t.Replicas, Replica.isJoining); i >= 0 { // a joining replica blocks the others, so handle it first
			old = t.Replicas[i]
			if !slices.ContainsFunc(nodes, func(c *nodeLoad) bool { return c.Name == old.Node }) {
				continue
			}
		}
		to := h.nodeFor(t, old.Member)
		switch better := h.awaitedInstead(t, old.Member, to); {
		case !h.canChange(t):
			lost++
		case old.isJoining() && (to == nil || h.givesQuorum(t, old.Member, to)): // the replica that it was to replace may stay
			h.do(t, RemoveReplica{t.ID, old.Member})
		case h.awaitsSuccessor(t, old.Member): // for a moment, which is not worth a note
		case better != nil:
			awaited[better]++
		case to != nil:
			h.change(t, old.Member, to)
		default:
			unplaced[old.Node]++
		}
	}
	if lost > 0 {
		h.wait(BlockedRepair{NoQuorum: true},
			"%s cannot be re-replicated, because no quorum of their replicas responds", english.Plural(lost, "tablet", ""))
	}
	for _, c := range h.nodes {
		if n := awaited[c]; n > 0 {
			h.wait(repairOf(c), "%s of %s cannot move until %s responds or has been down for %g minutes: any other node would give "+
				"its rack a quorum", english.Plural(n, "replica", ""), namesOf(nodes), c.Name, h.RepairAfter.Minutes())
		}
		if n := unplaced[c.Name]; n > 0 {
			h.wait(repairOf(c), stuck, c.Name, english.Plural(n, "replica", ""))
		}
	}
}

// awaitsSuccessor reports whether the node that the operator chose to replace old is silent, but not down yet.
// It may be restarting. And a new leader of the system group has heard from no node at first, which a drain of the
// former leader always causes.
func (h *healer) awaitsSuccessor(t *Tablet, old Member) bool {
	from := h.nodeLoad(old.Node)
	if from == nil {
		return false
	}
	next := h.nodeLoad(from.Successor)
	return next != nil && next.silent > 0 && next.silent < downAfter && !t.hasReplicaOn(next.Name)
}

// drain moves the replicas of drained nodes to other nodes. It needs no grace period, because these
// nodes are up and can serve their files.
func (h *healer) drain() {
	var draining []*nodeLoad
	for _, c := range h.nodes {
		if c.State == NodeDraining && c.replicas > 0 && c.silent == 0 {
			draining = append(draining, c)
		}
	}
	if len(draining) > 0 {
		h.repairing = true
		h.empty(draining, "%s is drained, and no other node can take %s")
	}
}

// ReplicaTotals counts the under-replicated tablets and the joining replicas. Replicas on down
// nodes do not count, and a node is down 30 seconds after its last response.
func (s *Snapshot) ReplicaTotals() (under, joining int) {
	for _, t := range s.Tablets {
		have := 0
		for _, r := range t.Replicas {
			n, ok := s.Node(r.Node)
			switch {
			case r.isJoining():
				joining++
			case t.IsBehind(r.Member) && !s.IsDropped(t):
			case !r.Leaving && ok && n.Incarnation == r.Incarnation && n.State != NodeDown:
				have++
			}
		}
		if table, ok := s.TableByID(t.Table); ok && have < table.Replicas {
			under++
		}
	}
	return under, joining
}

func repairOf(nodes ...*nodeLoad) (b BlockedRepair) {
	for _, c := range nodes {
		b.Nodes = append(b.Nodes, c.Name)
	}
	return b
}
