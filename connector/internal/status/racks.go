package status

// Racks that hold a quorum, and nodes without a rack.

import (
	"fmt"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/internal/codes"
)

// rackQuorums is a set of racks that hold quorums, and the owners of those tablets.
type rackQuorums struct{ racks, owners []string }

func (q *rackQuorums) add(rack, owner string) {
	if !slices.Contains(q.racks, rack) {
		q.racks = append(q.racks, rack)
	}
	if !slices.Contains(q.owners, owner) {
		q.owners = append(q.owners, owner)
	}
}

func (q *rackQuorums) String() string {
	if len(q.racks) == 1 {
		return fmt.Sprintf("rack %s holds a quorum: losing it would stop %s", q.racks[0], shorten(q.owners))
	}
	return fmt.Sprintf("racks %s each hold a quorum: losing one could stop %s", shorten(q.racks), shorten(q.owners))
}

// reportRacks reports the racks that hold a quorum. That is unhealthy if the cluster's nodes allow
// better. Otherwise it is a note, because it is the layout that the operator chose.
func (s *Builder) reportRacks() {
	var avoidable, forced rackQuorums
	for _, t := range s.View.WithoutDropped().Tablets {
		if rack := s.View.QuorumRack(t); rack != "" && s.View.CanSpread(t) {
			avoidable.add(rack, s.ownerOf(t))
		} else if rack != "" {
			forced.add(rack, s.ownerOf(t))
		}
	}
	if avoidable.racks != nil {
		s.Report(Finding{Cause: Cause{CauseRacks, codes.RackQuorum}, Code: codes.RackQuorum, Text: avoidable.String(),
			Because: AnyOf(CauseNoQuorum, CauseNodeDown),
			Remedy:  "wait: replicas move to the other racks while the nodes there are up and have disk space"})
	}
	if forced.racks != nil {
		s.Report(Finding{Cause: Cause{CauseRacks, codes.TooFewRacks}, Code: codes.TooFewRacks, Severity: api.SeverityOK,
			Text:   forced.String(),
			Remedy: "add or undrain nodes in other racks: it takes three racks or more, each with less than half of a tablet's replicas"})
	}
}

// noteMissingRacks names the nodes without a rack, if others have one.
func (s *Builder) noteMissingRacks() {
	var names []string
	for _, n := range s.View.Nodes {
		if !hasRack(n) {
			names = append(names, n.Name)
		}
	}
	if len(names) > 0 && len(names) < len(s.View.Nodes) {
		s.Report(Finding{Cause: Cause{CauseRacks, codes.NoRack}, Code: codes.NoRack, Severity: api.SeverityOK,
			Text:   "`rack` is not set for " + shorten(names) + ", so it is unknown whether the cluster survives a lost zone",
			Remedy: "set it, and restart those nodes one at a time"})
	}
}

func hasRack(n *catalog.Node) bool { return n.Rack != "" }
