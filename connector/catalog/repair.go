package catalog

// Replicas of nodes that are gone are made anew on others.

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"
)

// fewNodes is the size of a cluster below which two nodes are never replaced at once: they rather
// wait for their power or their network.
const fewNodes = 5

// repair replaces the replicas of nodes that have been silent for too long.
func (h *healer) repair() {
	var silent, gone []*carrier
	for _, c := range h.nodes {
		if c.silent > 0 && c.replicas > 0 {
			silent = append(silent, c)
			if c.silent >= h.RepairAfter {
				gone = append(gone, c)
			}
		}
	}
	h.uneasy = h.uneasy || len(silent) > 0
	for _, c := range silent {
		if c.silent >= downAfter && !slices.Contains(gone, c) {
			h.wait("%s does not answer: if it stays away for %g minutes, other nodes get its %s", c.Name, h.RepairAfter.Minutes(), english.Plural(c.replicas, "replica", ""))
		}
	}
	if len(gone) == 0 {
		return
	}
	if why := h.notYet(silent); why != "" {
		h.wait("the replicas of %s are not made anew on other nodes: %s", namesOf(gone), why)
		return
	}
	h.empty(gone, "%s stays away, and no other node can take %s: start it again, or add a node")
}

// notYet says why the silent nodes may all come back by themselves, "" if that is not likely. Nodes
// that are gone and have no replicas any more do not count.
func (h *healer) notYet(silent []*carrier) string {
	var counts []*carrier
	for _, c := range h.nodes {
		if c.silent == 0 || c.replicas > 0 {
			counts = append(counts, c)
		}
	}
	if 2*len(silent) >= len(counts) {
		return fmt.Sprintf("only %d of %d nodes answer", len(counts)-len(silent), len(counts))
	}
	if len(silent) > 1 && len(counts) < fewNodes {
		return namesOf(silent) + " failed together"
	}
	for _, c := range silent {
		rack := slices.DeleteFunc(slices.Clone(counts), func(o *carrier) bool { return o.Rack != c.Rack })
		answers := slices.ContainsFunc(rack, func(o *carrier) bool { return o.silent == 0 })
		if c.Rack != "" && len(rack) > 1 && !answers {
			return "the whole rack " + c.Rack + " failed together"
		}
	}
	return ""
}

// empty has other nodes take the replicas of the given ones. stuck is what to say of a node whose
// replicas no other can take.
func (h *healer) empty(nodes []*carrier, stuck string) {
	homeless, lost := map[string]int{}, 0
	for _, t := range h.awakeFirst() {
		at := slices.IndexFunc(t.Replicas, func(r Replica) bool {
			return !r.Leaving && slices.ContainsFunc(nodes, func(c *carrier) bool { return c.Name == r.Node })
		})
		if at < 0 || h.touched[t.ID] {
			continue
		}
		old := t.Replicas[at]
		if i := slices.IndexFunc(t.Replicas, Replica.isJoining); i >= 0 { // the others wait for it, or go after it
			old = t.Replicas[i]
			if !slices.ContainsFunc(nodes, func(c *carrier) bool { return c.Name == old.Node }) {
				continue
			}
		}
		to := h.nodeFor(t, old.Member)
		switch {
		case !h.canChange(t):
			lost++
		case to != nil:
			h.change(t, old.Member, to)
		case old.isJoining():
			h.do(t, RemoveReplica{t.ID, old.Member})
		default:
			homeless[old.Node]++
		}
	}
	if lost > 0 {
		h.wait("%s cannot get other replicas, for most of those that they have do not answer", english.Plural(lost, "tablet", ""))
	}
	for _, c := range nodes {
		if n := homeless[c.Name]; n > 0 {
			h.wait(stuck, c.Name, english.Plural(n, "replica", ""))
		}
	}
}
