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
	var silent, due []*nodeLoad
	for _, node := range h.nodes {
		if node.silent > 0 && node.replicas > 0 {
			silent = append(silent, node)
			if node.silent >= h.RepairAfter || node.State == NodeDraining {
				due = append(due, node)
			}
		}
	}

	// Any silent node with replicas stops the balancing, even before its repair is due.
	h.repairing = h.repairing || len(silent) > 0

	// Nodes that failed together may well return together, so their repair is held even if it is
	// due. That does not apply to a drained node. A node that may only be restarting is not
	// reported.
	var held []*nodeLoad
	why := h.whyWait(silent)
	for _, node := range silent {
		isDue := slices.Contains(due, node)
		mayBeRestarting := !isDue && node.silent < downAfter
		if node.State == NodeDraining || mayBeRestarting {
			continue
		}
		switch {
		case why != "":
			held = append(held, node)
		case !isDue:
			h.wait(repairOf(node), "%s is not responding: if it stays down for %g minutes, other nodes get its %s",
				node.Name, h.RepairAfter.Minutes(), english.Plural(node.replicas, "replica", ""))
		}
	}
	if len(held) > 0 {
		h.wait(repairOf(held...), "the replicas of %s are not being re-replicated: %s", namesOf(held), why)
	}

	due = slices.DeleteFunc(due, func(node *nodeLoad) bool { return slices.Contains(held, node) })
	if len(due) == 0 {
		return
	}
	h.empty(due, "%s is still down, and no other node can take %s: restart it, or add a node or disk space")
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
	unplaced := map[string]int{}   // replicas that no node can take, by the node that has them
	awaited := map[*nodeLoad]int{} // replicas that wait for a silent node, by that node
	noQuorum := 0                  // tablets whose members cannot change

	for _, tablet := range h.awakeFirst() {
		at := slices.IndexFunc(tablet.Replicas, func(r Replica) bool {
			return !r.Leaving && slices.ContainsFunc(nodes, func(c *nodeLoad) bool { return c.Name == r.Node })
		})
		if at < 0 || h.touched[tablet.ID] {
			continue
		}

		// A tablet changes one replica at a time, so a joining replica blocks the others. If it is
		// on one of these nodes, it is handled first. If not, the tablet waits until it has joined.
		old := tablet.Replicas[at]
		if i := slices.IndexFunc(tablet.Replicas, Replica.isJoining); i >= 0 {
			old = tablet.Replicas[i]
			if !slices.ContainsFunc(nodes, func(c *nodeLoad) bool { return c.Name == old.Node }) {
				continue
			}
		}

		to := h.nodeFor(tablet, old.Member)
		switch better := h.awaitedInstead(tablet, old.Member, to); {
		case !h.canChange(tablet):
			noQuorum++
		case old.isJoining() && (to == nil || h.givesQuorum(tablet, old.Member, to)):
			// No good node can take over the join, so it is cancelled. The replica that it was to
			// replace may then stay.
			h.do(tablet, RemoveReplica{tablet.ID, old.Member})
		case h.awaitsSuccessor(tablet, old.Member): // only for a moment, which is not worth a note
		case better != nil:
			awaited[better]++
		case to != nil:
			h.change(tablet, old.Member, to)
		default:
			unplaced[old.Node]++
		}
	}

	// The waits are reported in total, because there may be thousands of tablets.
	if noQuorum > 0 {
		h.wait(BlockedRepair{NoQuorum: true},
			"%s cannot be re-replicated, because no quorum of their replicas responds", english.Plural(noQuorum, "tablet", ""))
	}
	for _, node := range h.nodes {
		if n := awaited[node]; n > 0 {
			h.wait(repairOf(node), "%s of %s cannot move until %s responds or has been down for %g minutes: any other node would give "+
				"its rack a quorum", english.Plural(n, "replica", ""), namesOf(nodes), node.Name, h.RepairAfter.Minutes())
		}
		if n := unplaced[node.Name]; n > 0 {
			h.wait(repairOf(node), stuck, node.Name, english.Plural(n, "replica", ""))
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

// ReplicaTotals counts the under-replicated tablets and the joining replicas. A leaving replica
// counts as long as it votes. Those on down nodes do not, and a node is down 30 seconds after its last response.
func (s *Snapshot) ReplicaTotals() (under, joining int) {
	for _, t := range s.Tablets {
		for _, r := range t.Replicas {
			if r.isJoining() {
				joining++
			}
		}
		if s.IsUnderReplicated(t, Member{}) {
			under++
		}
	}
	return under, joining
}

// IsUnderReplicated is the test of ReplicaTotals. It does not count the replica of without, which may be zero.
func (s *Snapshot) IsUnderReplicated(t *Tablet, without Member) bool {
	have := 0
	for _, r := range t.Replicas {
		n, ok := s.Node(r.Node)
		runs := ok && n.Incarnation == r.Incarnation && n.State != NodeDown
		isBehind := t.IsBehind(r.Member) && !s.IsDropped(t)
		if r.Voter && runs && !isBehind && r.Member != without {
			have++
		}
	}
	table, ok := s.TableByID(t.Table)
	return ok && have < table.Replicas
}

func repairOf(nodes ...*nodeLoad) (b BlockedRepair) {
	for _, c := range nodes {
		b.Nodes = append(b.Nodes, c.Name)
	}
	return b
}
