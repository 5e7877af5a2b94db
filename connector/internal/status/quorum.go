package status

// Lost quorums: as one node sees them, and in the cluster's status.

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
	"nyala/internal/codes"
)

// NoQuorum returns the error no_quorum if this node can reach no leader of the catalog, or of a
// tablet that needed selects. It sends no request, and cannot tell a lost quorum from an election.
func (n *Local) NoQuorum(needed func(*catalog.Tablet) bool) *web.Error {
	view, what := n.catalog.Snapshot().WithoutDropped(), "the catalog"
	if view.Cluster.ID == "" {
		return nil
	}
	if n.knowsCatalogLeader() {
		i := slices.IndexFunc(view.Tablets, func(t *catalog.Tablet) bool { return needed(t) && !n.reachesQuorum(t) })
		if i < 0 {
			return nil
		}
		what = "tablet " + TabletID(view.Tablets[i].ID)
		if view.HasLostAllReplicas(view.Tablets[i]) {
			return &web.Error{Status: http.StatusServiceUnavailable, Code: CauseNoQuorum, Text: fmt.Sprintf(
				"%s has no replica left: see nyala status (%s)", what, ReplacedRunbook)}
		}
	}
	return &web.Error{Status: http.StatusServiceUnavailable, Code: CauseNoQuorum, Text: fmt.Sprintf(
		"node %s reaches no quorum of %s: start or reconnect the nodes that nyala status lists (%s)",
		n.Self.ID, what, runbooks[CauseNoQuorum])}
}

func (n *Local) knowsCatalogLeader() bool {
	g := n.System.Member()
	if g == nil {
		return false
	}
	_, known := g.Leader()
	return known
}

func (n *Local) reachesQuorum(t *catalog.Tablet) bool {
	if g := n.Replicas.Group(t.ID); g != nil && t.Asleep == nil {
		_, known := g.Leader()
		return known
	}
	return hasQuorum(t, func(m catalog.Member) bool { return m.Node == n.Self.ID || n.Log.Connected(m.Node) })
}

// hasQuorum reports whether enough of a tablet's voters work. A sleeping tablet needs only one.
func hasQuorum(t *catalog.Tablet, works func(catalog.Member) bool) bool {
	if t.Asleep != nil {
		return slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return r.Voter && !t.IsBehind(r.Member) && works(r.Member) })
	}
	return t.HasQuorum(works)
}

// promoted returns a tablet in which the joining replicas vote. Without a leader, the catalog does not
// learn whether they already do.
func promoted(t *catalog.Tablet) *catalog.Tablet {
	out := *t
	out.Replicas = slices.Clone(t.Replicas)
	for i := range out.Replicas {
		out.Replicas[i].Voter = true
	}
	return &out
}

// catalogIsLed reports whether any node that responds knows a leader of the catalog.
func (s *Builder) catalogIsLed() bool {
	return slices.ContainsFunc(s.Reports.Names, func(name string) bool {
		n := s.Reports.Said[name].Node
		return n.State == api.StateUp && n.Code != codes.Quarantined || n.Catalog == api.CatalogLeads
	})
}

// lacksQuorum reports whether the catalog or one of a table's tablets has no quorum.
func (s *Builder) lacksQuorum(table string) bool {
	return !s.catalogIsLed() || slices.Contains(s.lost, table) || slices.Contains(s.tablesOf(s.stranded), table)
}

// needsRecovery reports whether no election or repair can give a tablet a quorum again.
func (s *Builder) needsRecovery(t *catalog.Tablet) bool {
	return s.View.HasLostAllReplicas(t) || (s.View.NeedsRecovery(t) && t.Asleep == nil && s.View.NeedsRecovery(promoted(t)))
}

// tablesOf returns the sorted names of the tables of some tablets.
func (s *Builder) tablesOf(tablets []*catalog.Tablet) (names []string) {
	for _, t := range tablets {
		table, _ := s.View.TableByID(t.Table)
		names = append(names, table.Name)
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

// reportStranded reports the tablets whose replicas were on nodes that have been declared lost.
func (s *Builder) reportStranded() {
	if len(s.stranded) == 0 {
		return
	}
	var nodes []string
	lacks, isRestoring := "no replica left", true
	for _, t := range s.stranded {
		for _, r := range t.Replicas {
			if r.Voter && s.View.IsGone(r.Member) {
				nodes = append(nodes, r.Node)
			}
		}
		if !s.View.HasLostAllReplicas(t) {
			lacks = "too few replicas left for a quorum"
		}
		isRestoring = isRestoring && s.View.IsBeingReplaced(t.ID)
	}

	// The command must name each node that was declared lost and has not returned.
	for _, n := range s.View.Nodes {
		if s.View.IsGone(n.Member()) {
			nodes = append(nodes, n.Name)
		}
	}
	slices.Sort(nodes)
	f := Finding{Cause: Cause{CauseNoQuorum, "lost"}, Severity: api.SeverityDown, Runbook: ReplacedRunbook,
		Remedy: "the lost nodes cannot return, so run nyala unsafe recover " + strings.Join(slices.Compact(nodes), " ")}
	f.Text = fmt.Sprintf("%s of %s %s %s", english.Plural(len(s.stranded), "tablet", ""), shorten(s.tablesOf(s.stranded)),
		english.PluralWord(len(s.stranded), "has", "have"), lacks)
	if isRestoring {
		f.Remedy = "wait until the replacements have been copied from backup " + s.View.Restore.Backup
	}
	s.Report(f)
}

// reportQuorum reports that the catalog or some tablets have no quorum. The text includes the
// reasons of the nodes that are down, which may have remedies of their own.
func (s *Builder) reportQuorum() {
	s.reportStranded()
	f := Finding{Cause: Cause{Kind: CauseNoQuorum}, Severity: api.SeverityDown, Text: "the cluster has no quorum",
		Remedy: "an election takes 2 s; if this persists, check the nodes' disks, and the network between their `peer` addresses"}
	switch {
	case s.View.Cluster.ID == "", s.catalogIsLed() && len(s.lost) == 0:
		return
	case s.catalogIsLed():
		f.Text = fmt.Sprintf("%s of %s %s no quorum", english.Plural(len(s.lost), "tablet", ""), shorten(slices.Compact(s.lost)),
			english.PluralWord(len(s.lost), "has", "have"))
	default:
		f.Code = codes.CatalogQuorum
	}
	var down, why []string
	for _, n := range s.Nodes {
		f.Because = append(f.Because, Cause{CauseDisk, n.ID})
		if _, joined := s.View.Node(n.ID); joined && n.State == api.StateDown {
			down, why = append(down, n.ID), append(why, fmt.Sprintf("node %s is down: %s", n.ID, n.Reason))
		} else if n.State == api.StateStarting && n.Code != codes.NoLeader {
			f.Because = append(f.Because, Cause{CauseNodeStarting, n.ID})
		}
	}
	if len(down) > 0 {
		f.Text += ": " + strings.Join(why[:min(len(why), namedMost)], "; ")
		f.Remedy, f.Because = "start or reconnect "+shorten(down)+"; after a permanent loss, run nyala unsafe recover", nil
	}
	if 2*len(down) >= len(s.View.Nodes) {
		s.qualifyOwnView(&f)
	}
	s.Report(f)
}

// qualifyOwnView rewords a lost quorum for a node that reaches no majority. It cannot speak for the
// cluster, and must not propose a recovery while it knows that others run.
func (s *Builder) qualifyOwnView(f *Finding) {
	running := s.Reports.Said[s.self].CutOffFrom
	if len(running) == 0 {
		f.Remedy = fmt.Sprintf("this is the view of %s, which may be cut off: first query the other nodes; then %s", s.self, f.Remedy)
		return
	}
	f.Code, f.Of = codes.CutOff, OfNode(s.self)
	f.Text = fmt.Sprintf("node %s is cut off from %s, and has no quorum: they still read Kafka, so the cluster may work without it",
		s.self, shorten(running))
	f.Remedy = "query one of them for the cluster's status; " + checkNetwork
}
