package status

// Links between nodes in the status and the metrics, and the nodes that have given up their work.

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/api"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/links"
	"nyala/internal/codes"
)

const checkNetwork = "check the network, the firewall and DNS between the nodes, and their `peer` addresses"

const checkPackets = "check the cables, the interfaces and the load of the network between the nodes"

// reportLinks adds this node's verdict on itself, and the nodes that it has not reached for a while.
func (n *Local) reportLinks(out *api.Local) {
	view := n.Links.View()
	if own := view.Own(); own.Level != links.Working {
		out.Node.Withdrawn = &api.Withdrawal{Code: own.Code, Reason: own.Text, Quarantined: own.Quarantined()}
	}
	out.Node.DiskSlow = describeSlowDisk(view)
	out.Unreached = map[string]string{}
	for _, node := range view.Unreached() {
		out.Unreached[node] = "no response"
		if err := n.Log.Peer(node).Err; err != nil {
			out.Unreached[node] = err.Error()
		}
	}
	out.CutOffFrom, out.Lossy = n.CutOffFrom(), view.Lossy()
}

// mergeLinks lists the broken links between nodes that are known to run.
func (s *Builder) mergeLinks() {
	for _, from := range s.Reports.Names {
		unreached := s.Reports.Said[from].Unreached
		for _, to := range slices.Sorted(maps.Keys(unreached)) {
			if s.responds(to) {
				s.BrokenLinks = append(s.BrokenLinks, api.Link{From: from, To: to, Reason: unreached[to]})
				s.Report(Finding{Cause: Cause{CauseLink, min(from, to) + " " + max(from, to)}, Of: OfNode(from), Code: codes.BrokenLink,
					Text: fmt.Sprintf("node %s cannot reach %s: %s", from, to, unreached[to]), Remedy: checkNetwork,
					Because: []Cause{{CauseLink, from}, {CauseLink, to}, {CauseNodeStarting, from}, {CauseNodeStarting, to}}})
			}
		}
	}
}

// reportLossyLinks also covers those for which no node is quarantined, as when all links are lossy.
func (s *Builder) reportLossyLinks() {
	for _, from := range s.Reports.Names {
		for _, to := range s.Reports.Said[from].Lossy {
			s.Report(Finding{Cause: Cause{CauseLink, min(from, to) + " " + max(from, to)}, Of: OfNode(from), Code: codes.LossyLink,
				Text: fmt.Sprintf("the link from node %s to %s loses or delays packets", from, to), Remedy: checkPackets,
				Because: []Cause{{CauseLink, from}, {CauseLink, to}}})
		}
	}
}

func (s *Builder) responds(node string) bool {
	l, queried := s.Reports.Said[node]
	return queried && l.Node.State != api.StateDown
}

// reportWithdrawal reports a node that leaves its leaderships and partitions to the others.
func (s *Builder) reportWithdrawal(id string, w *api.Withdrawal) {
	f := Finding{Of: OfNode(id), Code: w.Code, Text: fmt.Sprintf("node %s leaves its work to the others, because %s", id, w.Reason)}
	if w.Quarantined {
		f.Text = fmt.Sprintf("node %s is quarantined, because %s: it is not ready, and leaves its work to the others", id, w.Reason)
	}
	switch w.Code {
	case codes.BrokenLink:
		f.Cause, f.Remedy = Cause{CauseLink, id}, checkNetwork+"; do not stop another node"
	case codes.LossyLink:
		f.Cause, f.Remedy = Cause{CauseLink, id}, checkPackets+"; do not stop another node"
	case codes.LostBroker:
		f.Cause, f.Remedy = Cause{CauseKafka, id}, "check the network, the firewall and DNS between that node and the broker"
	case codes.HungDisk:
		f.Cause, f.Remedy = Cause{CauseDisk, id}, "check the disk; if this persists, remove it from `disks` and restart the node"
	case codes.FullDisk:
		f.Cause, f.Because = Cause{CauseDiskFull, id + " work"}, []Cause{{CauseDiskFull, id}}
	case codes.SlowDisk:
		f.Cause, f.Because = Cause{CauseDiskSlow, id + " work"}, []Cause{{CauseDiskSlow, id}}
	default:
		f.Cause, f.Severity = Cause{CauseProbation, id}, api.SeverityOK
		f.Text = fmt.Sprintf("node %s is on probation, because %s: it leaves its leaderships and partitions to the others", id, w.Reason)
		f.Remedy = "read its log, and check its network; this ends after up to 8 minutes without a failure, or a restart by SIGTERM"
	}
	s.Report(f)
}

// cutOffFrom lists the nodes that a node without a leader cannot reach, although they run.
func (s *Builder) cutOffFrom(id string) []string {
	l := s.Reports.Said[id]
	if l.Node.Code != codes.NoLeader {
		return nil
	}
	running := slices.Clone(l.CutOffFrom)
	for node := range l.Unreached {
		if s.responds(node) && !slices.Contains(running, node) {
			running = append(running, node)
		}
	}
	slices.Sort(running)
	return running
}

// withUnlinkedDown returns the reports, with each node down whose link to the catalog's leader is broken.
// It may still respond to others or over HTTP, but no change may wait for it.
func withUnlinkedDown(nodes control.Nodes) control.Nodes {
	out := nodes
	out.Said = maps.Clone(nodes.Said)
	for _, leader := range nodes.Said {
		if leader.Node.Catalog != api.CatalogLeads {
			continue
		}
		for id, l := range nodes.Said {
			if n := l.Node; n.State != api.StateDown && (leader.Unreached[id] != "" || l.Unreached[leader.Node.ID] != "") {
				why := "its link to " + leader.Node.ID + " is broken"
				out.Said[id] = api.Local{Node: api.Node{ID: id, State: api.StateDown, Reason: why, HTTP: n.HTTP, Peer: n.Peer, Rack: n.Rack,
					Withdrawn: &api.Withdrawal{Code: codes.BrokenLink, Reason: why, Quarantined: true}}}
			}
		}
	}
	return out
}

// relayRequest is the request of relayStatusMethod.
type relayRequest struct {
	Node  string `json:"node"`
	Brief bool   `json:"brief"`
}

// queryAround is query, but goes through a third node if the link is broken.
func (n *Cluster) queryAround(ctx context.Context, node string, brief bool) (api.Local, error) {
	if relay := n.Links.View().Relay(node); relay != "" && !n.Log.Peer(node).Responds {
		if l, err := relayStatusMethod.Call(ctx, n.Log, relay, relayRequest{node, brief}); err == nil {
			return l, nil
		}
	}
	return n.query(ctx, node, brief)
}

var (
	descPeerUp        = Describe("peer_up", "1 if another node responds on this node's connection to it, otherwise 0.", "peer")
	descPeerRoundTrip = Describe("peer_round_trip_seconds", "Round trip of the last ping. Absent while the peer does not respond.", "peer")
	descPeerLossy     = Describe("peer_lossy", "1 while the link to another node loses or delays many packets, otherwise 0.", "peer")
	descPeerLosses    = Describe("peer_connections_lost_total", "Connections to another node that have ended.", "peer")
	descElections     = Describe("raft_elections_total", "Elections that this node started, including leadership transfers to it.")
	descWithdrawn     = Describe("node_withdrawn",
		"1 while this node leaves its work to the others, otherwise 0. "+
			"The causes are broken_link, lossy_link, cut_off, lost_broker, hung_disk, full_disk, slow_disk and probation.", "cause")
)

func (c *collector) collectLinks(ch chan<- prometheus.Metric, gauge func(*prometheus.Desc, float64, ...string)) {
	n := c.node
	for _, node := range n.Nodes.Others() {
		p := n.Log.Peer(node)
		gauge(descPeerUp, oneIf(p.Responds), node)
		gauge(descPeerLossy, oneIf(slices.Contains(n.Links.View().Lossy(), node)), node)
		if p.Responds && p.RoundTrip > 0 {
			gauge(descPeerRoundTrip, p.RoundTrip.Seconds(), node)
		}
		ch <- prometheus.MustNewConstMetric(descPeerLosses, prometheus.CounterValue, float64(p.Losses), node)
	}
	ch <- prometheus.MustNewConstMetric(descElections, prometheus.CounterValue, float64(n.Log.Stats().Elections))
	gauge(descWithdrawn, oneIf(len(n.CutOffFrom()) > 0), codes.CutOff)
	own := n.Links.View().Own()
	causes := []string{codes.BrokenLink, codes.LossyLink, codes.LostBroker, codes.HungDisk, codes.FullDisk, codes.SlowDisk, codes.Probation}
	for _, code := range causes {
		gauge(descWithdrawn, oneIf(own.Code == code), code)
	}
}
