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
)

// reportNode reports a node's problems. One that only waits for the cluster's quorum is up.
func (s *Builder) reportNode(node *api.Node) {
	id, disk := node.ID, []Cause{{CauseDiskFull, node.ID}, {CauseDisk, node.ID}}
	report := func(c Cause, what string, because ...Cause) {
		if what != "" {
			s.Report(Finding{Cause: c, Of: OfNode(id), Text: fmt.Sprintf("node %s: %s", id, what), Because: because})
		}
	}
	var because []Cause
	if node.Code == codes.NoLeader {
		because = AnyOf(CauseNoQuorum, CauseNotCreated, CauseReplicas, CauseLink)
	} else if node.Code == codes.Replica {
		because = append([]Cause{{CauseDisk, id}}, AnyOf(CauseNoQuorum)...)
	}
	because = append(because, Cause{CauseDiskSlow, id})
	if node.Withdrawn != nil {
		s.reportWithdrawal(id, node.Withdrawn)
	}
	text := fmt.Sprintf("node %s is %s: %s", id, node.State, node.Reason)
	switch known, joined := s.View.Node(id); {
	case node.State == api.StateDown && joined && s.View.IsGone(known.Member()):
		s.Report(Finding{Cause: Cause{CauseNodeDown, id}, Of: OfNode(id), Text: "node " + id + " is down: it was declared lost",
			Because: AnyOf(CauseNoQuorum), Remedy: "start it with an empty data directory, or run nyala node remove " + id})
	case node.State == api.StateDown && s.View.Awaits(id):
		s.WarnOf(OfNode(id), "node %s was added and has not joined the cluster yet: start it, or run nyala node remove %[1]s (%s)",
			id, node.Reason)
	case node.State == api.StateDown && !joined && s.View.Cluster.ID != "":
		s.WarnOf(OfNode(id), "node %s is in the configuration file and has not joined the cluster yet: start it (%s)", id, node.Reason)
	case node.State == api.StateDown:
		s.Report(Finding{Cause: Cause{CauseNodeDown, id}, Of: OfNode(id), Text: text, Because: AnyOf(CauseNoQuorum),
			Remedy: "read its log, and start it if it has stopped; do not stop another node"})
	case node.Code == codes.Quarantined: // reported above
	case node.State == api.StateUp:
		report(Cause{CauseNode, id}, node.Reason, because...)
	case joined && node.Code == codes.NoLeader && !s.catalogIsLed():
		node.State, node.Reason = api.StateUp, "it waits for a quorum"
	case len(s.cutOffFrom(id)) > 0:
		node.Reason = "it is cut off from " + shorten(s.cutOffFrom(id))
		node.Withdrawn = &api.Withdrawal{Code: codes.CutOff, Reason: node.Reason, Quarantined: true}
		s.Report(Finding{Cause: Cause{CauseLink, id}, Of: OfNode(id), Code: codes.CutOff, Remedy: checkNetwork,
			Text: fmt.Sprintf("node %s is cut off from %s", id, shorten(s.cutOffFrom(id)))})
	default:
		s.Report(Finding{Cause: Cause{CauseNodeStarting, id}, Of: OfNode(id), Text: text, Because: because,
			Remedy: "if this persists, read the node's log"})
	}
	report(Cause{CauseNode, id + " memory"}, node.Memory)
	report(disk[0], node.Disk)
	s.reportSlowDisk(node)
	report(disk[1], node.DiskFault)
	if node.Missing > 0 {
		s.reportMissingFiles(node)
	}
	for _, what := range s.Reports.Said[id].Failing {
		c, because := causeOfWork(id, s.Reports.Said[id].FailingWork[what], what)
		s.Report(Finding{Cause: c, Of: OfNode(id), Text: fmt.Sprintf("node %s: %s", id, what), Because: because,
			Kafka: s.Reports.Said[id].FailingKafka[what]})
	}
}

// reportMissingFiles reports the replicas whose files a node has lost. Its report does not say which they are.
func (s *Builder) reportMissingFiles(node *api.Node) {
	f := Finding{Cause: Cause{CauseDisk, node.ID}, Of: OfNode(node.ID)}
	f.Text = fmt.Sprintf("node %s lacks the files of %d of its replicas", node.ID, node.Missing)
	onlyHere := func(t *catalog.Tablet) bool {
		return !slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return r.Voter && r.Node != node.ID })
	}
	if slices.ContainsFunc(s.View.Tablets, onlyHere) {
		f.Text += ", and no other node has those of a table with one replica"
		f.Remedy = "if this persists, restore that table from a backup with nyala restore --from DIR --table TABLE --as NEW_NAME"
	} else {
		f.Text += ", and is copying them from other nodes"
	}
	s.Report(f)
}

// noteMixedReleases warns if the nodes are known to run more than one version.
func (s *Builder) noteMixedReleases() {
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
		s.Warn("the nodes run different releases (%s): finish the upgrade", strings.Join(parts, "; "))
	}
}

// reportBlocked adds a note for each repair that waits. That of a node follows from its loss.
func (s *Builder) reportBlocked(repairs []api.BlockedRepair) {
	for _, r := range repairs {
		f := Finding{Cause: Cause{CauseOther, r.Text}, Severity: api.SeverityOK, Text: r.Text}
		for _, node := range r.Nodes {
			f.Because = append(f.Because, Cause{CauseNodeDown, node})
		}
		if r.NoQuorum {
			f.Because = AnyOf(CauseNoQuorum)
		}
		s.Report(f)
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
	node.DiskState = string(known.Disk)
	if down := node.State == api.StateDown; node.Draining || down == (known.State == catalog.NodeDown) {
		node.Since = time.UnixMicro(int64(known.Since)).UTC()
	}
	if system, ok := view.Tablet(catalog.SystemTablet); ok && node.Catalog == "" {
		if r, ok := system.Replica(known.Member()); ok && r.Voter {
			node.Catalog = api.CatalogVotes
		}
	}
}
