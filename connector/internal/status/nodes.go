package status

// Each node in the status: its problems, and the catalog's view of it.

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/internal/codes"
	"nyala/internal/release"
)

// reportNode reports a node's problems. One that only waits for the cluster's quorum is up.
func (s *clusterStatus) reportNode(node *api.Node) {
	id, disk := node.ID, []cause{{causeDiskFull, node.ID}, {causeDisk, node.ID}}
	report := func(c cause, what string, because ...cause) {
		if what != "" {
			s.report(finding{cause: c, of: ofNode(id), text: fmt.Sprintf("node %s: %s", id, what), because: because})
		}
	}
	var because []cause
	if node.Code == codes.NoLeader {
		because = anyOf(causeNoQuorum, causeNotCreated, causeReplicas, causeLink)
	} else if node.Code == codes.Replica {
		because = append([]cause{{causeDisk, id}}, anyOf(causeNoQuorum)...)
	}
	if node.Withdrawn != nil {
		s.reportWithdrawal(id, node.Withdrawn)
	}
	text := fmt.Sprintf("node %s is %s: %s", id, node.State, node.Reason)
	switch known, joined := s.view.Node(id); {
	case node.State == api.StateDown && joined && s.view.IsGone(known.Member()):
		s.report(finding{cause: cause{causeNodeDown, id}, of: ofNode(id), text: "node " + id + " is down: it was declared lost",
			because: anyOf(causeNoQuorum), remedy: "start it with an empty data directory, or run nyala node remove " + id})
	case node.State == api.StateDown && s.view.Awaits(id):
		s.warnOf(ofNode(id), "node %s was added and has not joined the cluster yet: start it, or run nyala node remove %[1]s (%s)",
			id, node.Reason)
	case node.State == api.StateDown && !joined && s.view.Cluster.ID != "":
		s.warnOf(ofNode(id), "node %s is in the configuration file and has not joined the cluster yet: start it (%s)", id, node.Reason)
	case node.State == api.StateDown:
		s.report(finding{cause: cause{causeNodeDown, id}, of: ofNode(id), text: text, because: anyOf(causeNoQuorum),
			remedy: "read its log, and start it if it has stopped; do not stop another node"})
	case node.Code == codes.Quarantined: // reported above
	case node.State == api.StateUp:
		report(cause{causeNode, id}, node.Reason, because...)
	case joined && node.Code == codes.NoLeader && !s.catalogIsLed():
		node.State, node.Reason = api.StateUp, "it waits for a quorum"
	case len(s.cutOffFrom(id)) > 0:
		node.Reason = "it is cut off from " + shorten(s.cutOffFrom(id))
		node.Withdrawn = &api.Withdrawal{Code: codes.CutOff, Reason: node.Reason, Quarantined: true}
		s.report(finding{cause: cause{causeLink, id}, of: ofNode(id), code: codes.CutOff, remedy: checkNetwork,
			text: fmt.Sprintf("node %s is cut off from %s", id, shorten(s.cutOffFrom(id)))})
	default:
		s.report(finding{cause: cause{causeNodeStarting, id}, of: ofNode(id), text: text, because: because,
			remedy: "if this persists, read the node's log"})
	}
	report(cause{causeNode, id + " memory"}, node.Memory)
	report(disk[0], node.Disk)
	report(disk[1], node.DiskFault)
	if node.Missing > 0 {
		s.report(finding{cause: disk[1], of: ofNode(id),
			text: fmt.Sprintf("node %s lacks the files of %d of its replicas, and is copying them from other nodes", id, node.Missing)})
	}
	for _, what := range s.nodes.Said[id].Failing {
		c, because := causeOfWork(id, s.nodes.Said[id].FailingWork[what], what)
		s.report(finding{cause: c, of: ofNode(id), text: fmt.Sprintf("node %s: %s", id, what), because: because,
			kafka: s.nodes.Said[id].FailingKafka[what]})
	}
}

// versionOf returns the version of the node that sent a report, or "" if it is unknown.
func versionOf(l api.Local) string {
	if l.Node.Version != "" || l.Node.State == api.StateDown {
		return l.Node.Version
	}
	return release.OfFormat(l.Format)
}

// noteMixedReleases warns if the nodes are known to run more than one version.
func (s *clusterStatus) noteMixedReleases() {
	nodes := map[string][]string{} // by version
	for _, n := range s.Nodes {
		if n.Version != "" {
			nodes[n.Version] = append(nodes[n.Version], n.ID)
		}
	}
	var parts []string
	for _, version := range slices.Sorted(maps.Keys(nodes)) {
		parts = append(parts, version+" on "+strings.Join(nodes[version], ", "))
	}
	if len(parts) > 1 {
		s.warn("the nodes run different releases (%s): finish the upgrade", strings.Join(parts, "; "))
	}
}

// reportBlocked adds a note for each repair that waits. That of a node follows from its loss.
func (s *clusterStatus) reportBlocked(repairs []api.BlockedRepair) {
	for _, r := range repairs {
		f := finding{cause: cause{causeOther, r.Text}, severity: api.SeverityOK, text: r.Text}
		for _, node := range r.Nodes {
			f.because = append(f.because, cause{causeNodeDown, node})
		}
		if r.NoQuorum {
			f.because = anyOf(causeNoQuorum)
		}
		s.report(f)
	}
}

// placements counts what the catalog assigns to each node, by name.
type placements map[string]*placement

type placement struct {
	replicas, joining, leaving int
	toMove                     int   // as api.Node.ToMove
	bytes                      int64 // as reported by the node, or as recorded when the tablets went to sleep
}

// placedOn counts each node's replicas. reports are the nodes' own.
func placedOn(view *catalog.Snapshot, reports map[string]api.Local) placements {
	out := placements{}
	for _, n := range view.Nodes {
		out[n.Name] = &placement{}
	}
	for _, t := range view.WithoutDropped().Tablets {
		for _, r := range t.Replicas {
			p := out[r.Node]
			if p == nil {
				continue // the node was removed
			}
			if n, _ := view.Node(r.Node); n.State == catalog.NodeDraining && (r.Leaving || canMove(view, t)) {
				p.toMove++
			}
			if t.ID == catalog.SystemTablet {
				continue
			}
			if r.Leaving {
				p.leaving++
				continue
			}
			p.replicas++
			if !r.Voter {
				p.joining++
			}
			if running, ok := reports[r.Node].Replicas[TabletID(t.ID)]; ok {
				p.bytes += running.Bytes
			} else if t.Asleep != nil {
				p.bytes += t.Asleep.Bytes
			}
		}
	}
	return out
}

// canMove reports whether any node could accept a replica of a tablet.
func canMove(view *catalog.Snapshot, t *catalog.Tablet) bool {
	return slices.ContainsFunc(view.Nodes, func(n *catalog.Node) bool {
		return n.State == catalog.NodeUp && !slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return r.Node == n.Name })
	})
}

// describe adds the catalog's information to a node's status.
func (p placements) describe(view *catalog.Snapshot, node *api.Node) {
	if has := p[node.ID]; has != nil {
		node.Placed, node.Joining, node.Leaving, node.ToMove, node.Bytes = has.replicas, has.joining, has.leaving, has.toMove, has.bytes
	}
	known, ok := view.Node(node.ID)
	if !ok {
		return
	}
	node.Draining, node.Successor = known.State == catalog.NodeDraining, known.Successor
	if down := node.State == api.StateDown; node.Draining || down == (known.State == catalog.NodeDown) {
		node.Since = time.UnixMicro(int64(known.Since)).UTC()
	}
	if system, ok := view.Tablet(catalog.SystemTablet); ok && node.Catalog == "" {
		if r, ok := system.Replica(known.Member()); ok && r.Voter {
			node.Catalog = api.CatalogVotes
		}
	}
}
