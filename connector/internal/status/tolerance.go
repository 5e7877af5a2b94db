package status

// What the cluster can lose right now, and keep all its quorums.

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
)

// mergeTolerance sets CanLose to what the weakest group tolerates. Without a leader it stays unknown,
// because this node's catalog may be outdated.
func (s *Builder) mergeTolerance() {
	if s.View.Cluster.ID == "" || !s.catalogIsLed() {
		return
	}
	out := api.Tolerance{Nodes: math.MaxInt, Zones: math.MaxInt}
	for _, t := range s.View.WithoutDropped().Tablets {
		nodes, zones := s.toleranceOf(t)
		if nodes == 0 && out.Nodes > 0 {
			out.LimitedBy = s.ownerOf(t)
		}
		out.Nodes, out.Zones = min(out.Nodes, nodes), min(out.Zones, zones)
	}
	out.Text = toleranceText(out, slices.ContainsFunc(s.View.Nodes, hasRack))
	s.CanLose = &out
}

// toleranceOf returns how many nodes, or else racks, a tablet can lose. A sleeping tablet needs its
// quorum too, for the next write or repair.
func (s *Builder) toleranceOf(t *catalog.Tablet) (nodes, zones int) {
	voters, working, inRack := 0, 0, map[string]int{}
	counts := s.counting(s.replicasOf(t))
	for i, r := range t.Replicas {
		if !r.Voter {
			continue
		}
		voters++
		if counts[i] && s.mayTakeOver(r.Node) {
			working++
			inRack[s.View.RackOf(r.Node)]++
		}
	}
	nodes = max(working-(voters/2+1), 0)
	if inRack[""] > 0 { // it may share a zone with any other
		return nodes, 0
	}
	lost := 0
	for _, n := range slices.Backward(slices.Sorted(maps.Values(inRack))) {
		lost += n
		if lost <= nodes {
			zones++
		}
	}
	return nodes, zones
}

// mayTakeOver reports whether a node's replicas can be relied on if another node fails. A node that is
// starting may not have opened them, and a quarantined one may not reach the other voters.
func (s *Builder) mayTakeOver(name string) bool {
	node := s.Reports.Said[name].Node
	return node.State == api.StateUp && (node.Withdrawn == nil || !node.Withdrawn.Quarantined)
}

// ownerOf names what a tablet stores.
func (s *Builder) ownerOf(t *catalog.Tablet) string {
	if table, ok := s.View.TableByID(t.Table); ok {
		return "table " + table.Name
	}
	return "the catalog"
}

func toleranceText(t api.Tolerance, hasRacks bool) string {
	switch {
	case t.Nodes == 0:
		return "no node"
	case !hasRacks:
		return anyCount(t.Nodes, "node")
	case t.Zones == 0:
		return anyCount(t.Nodes, "node") + ", but a lost zone may stop it"
	case t.Zones < t.Nodes:
		return anyCount(t.Zones, "zone") + " or " + anyCount(t.Nodes, "node")
	}
	return anyCount(t.Zones, "zone")
}

func anyCount(n int, noun string) string {
	if n == 1 {
		return "any one " + noun
	}
	return fmt.Sprintf("any %d %ss", n, noun)
}
