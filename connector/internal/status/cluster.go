package status

// Queries all nodes for their state, and shares the result among HTTP requests.

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/export"
	"nyala/connector/internal/cluster/clocks"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/links"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/read"
	"nyala/connector/web"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/schema"
)

// Timeout is how long a node may take to report its status before it counts as down.
const Timeout = 2 * time.Second

// tabletsPerTimeout is how many awake tablets extend Timeout by itself, because a report lists them all.
const tabletsPerTimeout = 1500

// ClusterOptions are the dependencies of a Cluster.
type ClusterOptions struct {
	Node       string
	Version    string
	Directory  *directory.Directory
	Definition *definition.Keeper
	Catalog    *catalog.Catalog
	System     *system.Group
	Log        *raftlog.Log
	Links      *links.Monitor
	Peers      *peer.Client
	Clocks     *clocks.Keeper
	Own        func(describe func(*store.Tablet) store.Status) api.Local // as Local.Report
}

// Cluster reports the state of the entire cluster.
type Cluster struct {
	ClusterOptions
	Features  Sources // set by the node before the first request, because the features need the Cluster
	gathering wait.Shared[[]clusterGauge]
	recent    atomic.Pointer[recentGauges] // set by answerGauges
}

// NewCluster returns a Cluster.
func NewCluster(o ClusterOptions) *Cluster { return &Cluster{ClusterOptions: o} }

var (
	// gaugesMethod returns the cluster's metrics.
	gaugesMethod = peer.Method[peer.None, []clusterGauge]{Number: 9, Name: "gauges"}
	// relayStatusMethod returns the report of a node that the caller cannot reach.
	relayStatusMethod = peer.Method[relayRequest, api.Local]{Number: 11, Name: "relay status"}
)

// PeerCalls returns the handlers with which this node helps others to build the status and the metrics.
func (n *Cluster) PeerCalls() []peer.Handler {
	return []peer.Handler{
		gaugesMethod.Handle(n.answerGauges),
		relayStatusMethod.Handle(func(ctx context.Context, q relayRequest) (api.Local, error) { return n.query(ctx, q.Node, q.Brief) }),
	}
}

// Nodes queries the status of every node. One that does not respond, or cannot follow the catalog, is
// reported as down. The replicas have no hashes.
func (n *Cluster) Nodes(ctx context.Context) control.Nodes {
	return withUnlinkedDown(n.nodes(ctx, true))
}

// nodes omits the replicas' hashes if brief is set.
func (n *Cluster) nodes(ctx context.Context, brief bool) control.Nodes {
	var names []string
	nodes := map[string]configs.ClusterNode{}
	for _, c := range n.Directory.All() {
		names, nodes[c.ID] = append(names, c.ID), c
	}
	view := n.Catalog.Snapshot()
	timeout := Timeout * time.Duration(min(1+view.CountAwake()/tabletsPerTimeout, 3))
	reports, failed := peer.QueryEach(ctx, names, timeout, func(ctx context.Context, name string) (api.Local, error) {
		return n.queryAround(ctx, name, brief)
	})
	out := control.Nodes{Names: names, Said: reports}
	for name, err := range failed {
		c := nodes[name]
		reports[name] = api.Local{
			Node: api.Node{ID: name, State: api.StateDown, Reason: err.Error(), HTTP: c.HTTP, Peer: c.Peer, Rack: c.Rack},
		}
		if _, joined := view.Node(name); !joined && len(view.Nodes) > 0 {
			out.Awaited++
		}
	}
	return out
}

// query returns one node's report.
func (n *Cluster) query(ctx context.Context, name string, brief bool) (l api.Local, _ error) {
	describe, query := (*store.Tablet).Status, url.Values{}
	if brief {
		describe, query = (*store.Tablet).Brief, url.Values{"brief": {""}}
	}
	if name == n.Node {
		return n.Own(describe), nil
	}
	c, known := n.Directory.Node(name)
	if !known {
		return l, fmt.Errorf("node %s is unknown to %s", name, n.Node)
	}
	if err := n.Peers.Query(ctx, name, c.HTTP, "/internal/v1/local", query, &l); err != nil {
		return l, err
	}
	if l.Node.ID != name { // the http address has no handshake, and IP addresses are reused
		return l, fmt.Errorf("node %s answers at its address %s", l.Node.ID, c.ClientAddress())
	}
	return l, nil
}

// Status queries all nodes, and merges their responses into the cluster's status.
func (n *Cluster) Status(ctx context.Context) api.Status { return n.status(ctx, false) }

func (n *Cluster) status(ctx context.Context, brief bool) api.Status {
	view := n.Catalog.Snapshot()
	running := n.Definition.At(view)
	d, wanted := running.Definition, running.Wanted
	if len(view.Definition.Revisions) == 0 { // the file says what the cluster still lacks
		d, wanted = running.File, running.File.WantedAt(view)
	}
	s := Builder{Config: d.Config, Wanted: wanted, View: view, self: n.Node, features: n.Features}
	s.Reports, s.checkpoints = n.nodes(ctx, brief), n.Catalog.Checkpoints()
	s.Version, s.Times = n.Version, n.Clocks.Times()
	s.merge()
	s.mergeClocks(n.Clocks)
	s.mergeDeadRows()
	s.noteHolds()
	s.mergeRetention(n.Clocks.OverdueFor)
	s.mergeExpiry()
	s.mergeOffsetFlaws()
	s.conclude()
	return s.Status
}

// mergeClocks adds the problems with the cluster's time. Wrong clocks show in every table.
func (s *Builder) mergeClocks(keeper *clocks.Keeper) {
	problems := keeper.Problems(s.View)
	slices.SortStableFunc(problems, worstFirst)
	for _, p := range problems {
		s.Report(Finding{Cause: Cause{Kind: CauseClock}, Severity: p.Severity, Of: p.Subject, Text: p.Text})
	}
	if text := s.Reports.ClocksApart(); text != "" {
		s.Report(Finding{Cause: Cause{Kind: CauseClock}, Severity: api.SeverityOK, Text: text})
	}
	for _, t := range s.View.Tables {
		if names := keeper.HoldingRetention(s.View, t); names != nil {
			s.WarnOf(OfTable(t.Name), "table %s: retention is held, because connector %s has not read what Kafka had when a range "+
				"expired: %s", t.Name, strings.Join(names, ", "), catchUp)
		}
	}
}

// TabletID formats a tablet's id for the status.
func TabletID(id catalog.TabletID) string { return strconv.FormatUint(uint64(id), 10) }

// RangeText formats the bounds of a range. It returns "" for a table without ranges.
func RangeText(s *schema.Schema, p catalog.Partition) string {
	if s.Range == nil {
		return ""
	}
	t := s.Columns[s.Range.Column].Type
	low := schema.AppendText([]byte("["), t, schema.Value{Int: p.Low})
	return string(append(schema.AppendText(append(low, ", "...), t, schema.Value{Int: p.High}), ')'))
}

// Offsets lists the position of every source, except in deleted topics. The checkpoint comes from the catalog, and the rest
// from the node that reads the source.
func (n *Cluster) Offsets(ctx context.Context) []api.Offset {
	type place struct {
		connector, topic string
		partition        int32
	}
	live := map[place]api.Partition{}
	for _, l := range n.Nodes(ctx).Said {
		for name, c := range l.Connectors {
			if c.State == api.ConnectorSuspended {
				c.Partitions = c.Unread
			}
			for _, p := range c.Partitions {
				live[place{name, p.TopicID, p.Partition}] = p
			}
		}
	}
	kafkaOf := map[string]string{}
	for _, k := range n.Definition.Connectors() {
		kafkaOf[k.Name] = k.Kafka
	}
	view := n.Catalog.Snapshot()
	out := []api.Offset{}
	for _, c := range n.Catalog.Checkpoints() {
		if k, ok := view.Connector(c.Source.Connector); ok && k.Topic(c.Source.Topic).Deleted && !k.Topic(c.Source.Topic).Moved {
			continue
		}
		id := read.TopicID(c.Source.Topic)
		o := api.Offset{Connector: c.Source.Connector, TopicID: id, Partition: c.Source.Partition, Checkpoint: c.Next, Watermark: c.Next}
		p, ok := live[place{o.Connector, id, o.Partition}]
		o.Kafka, o.LagUnknown = kafkaOf[o.Connector], !ok || p.LagUnknown
		if ok {
			o.Topic, o.Node, o.State, o.Reason = p.Topic, p.Node, p.State, p.Reason
			o.Position, o.End, o.Watermark = p.Position, p.End, max(p.Watermark, c.Next)
		}
		out = append(out, o)
	}
	return out
}

// TableDetail describes a table for GET /api/v1/tables/{t}, without its ColdSizes.
func TableDetail(t *catalog.Table) api.TableDetail {
	out := api.TableDetail{Name: t.Name, Schema: export.Schema(t.Schema), Replicas: t.Replicas, Buckets: t.Buckets(),
		History: t.History.String(), VersionColumn: t.Schema.VersionColumnName(), CellVersions: t.Schema.CellVersionsColumnName()}
	for _, h := range t.Schema.Hash {
		out.Hash = append(out.Hash, t.Schema.Columns[h].Name)
	}
	for _, r := range t.Schema.Rules {
		rule := api.HashRule{Buckets: r.Buckets}
		for _, h := range t.Schema.Hashed(r) {
			rule.Hash = append(rule.Hash, t.Schema.Columns[h].Name)
		}
		out.MoreHashes = append(out.MoreHashes, rule)
	}
	for _, p := range t.Partitions {
		d := api.PartitionDetail{Range: RangeText(t.Schema, p), Low: p.Low, High: p.High}
		for _, id := range p.Tablets {
			d.Tablets = append(d.Tablets, TabletID(id))
		}
		out.Partitions = append(out.Partitions, d)
	}
	if t.Schema.Range != nil {
		out.RangeColumn, out.KeptFrom = t.Schema.Columns[t.Schema.Range.Column].Name, t.KeptFrom()
	}
	if t.Retain > 0 {
		out.Retain = t.RetainText(t.Retain)
	}
	out.Expire, out.Cold = describeExpiry(t), describeCold(t.Cold)
	return out
}

// Shared is a Cluster whose concurrent callers share their queries and results, so that the work
// does not grow with the number of clients. The results are read-only.
type Shared struct {
	*Cluster
	statuses wait.Shared[api.Status]
	briefs   wait.Shared[api.Status]
	reports  wait.Shared[control.Nodes]
	offsets  wait.Shared[[]api.Offset]
}

// Status is Cluster.Status.
func (s *Shared) Status(ctx context.Context) api.Status { return s.statuses.Do(ctx, s.Cluster.Status) }

// Nodes is Cluster.Nodes.
func (s *Shared) Nodes(ctx context.Context) control.Nodes { return s.reports.Do(ctx, s.Cluster.Nodes) }

// Offsets is Cluster.Offsets.
func (s *Shared) Offsets(ctx context.Context) []api.Offset {
	return s.offsets.Do(ctx, s.Cluster.Offsets)
}

// NoTablet returns the error for a request that names an unknown tablet.
func NoTablet(id string) error {
	return web.Errorf(http.StatusNotFound, "tablet_not_found", "there is no tablet %q; GET /api/v1/status lists the tablets", id)
}
