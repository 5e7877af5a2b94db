package connector

// What this node says of itself, and what it asks of the others.

import (
	"context"
	"encoding/hex"
	"fmt"
	"slices"
	"strconv"
	"time"

	"golang.org/x/sync/errgroup"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/export"
	"nyala/connector/internal/replicas"
	"nyala/connector/read"
	"nyala/store"
	"nyala/store/schema"
)

// statusLimit is how long a node may take to say how it is before it counts as down.
const statusLimit = 2 * time.Second

// notReady says why this node does not serve yet, "" if it does.
func (n *Node) notReady() string {
	select {
	case <-n.ready:
	default:
		if p := n.phase.Load(); p != nil {
			return *p
		}
		return "starting"
	}
	view := n.catalog.Snapshot()
	for _, spec := range n.wanted.Tables {
		if _, ok := view.Table(spec.Name); !ok {
			return fmt.Sprintf("table %s is not made yet", spec.Name)
		}
	}
	for _, t := range view.ReplicasOn(n.member()) {
		if t.Asleep != nil {
			continue
		}
		g := n.replicas.Group(t.ID)
		if g == nil {
			what := replicas.Fault(t.ID)
			if reason := n.faults.Get(what); reason != "" {
				return what + ": " + reason
			}
			return what + " is not open yet"
		}
		if s := g.Status(); s.Leader == "" {
			return fmt.Sprintf("tablet %d has no leader yet", t.ID)
		} else if s.Handled < s.Commit {
			return fmt.Sprintf("tablet %d has applied %d of %d entries", t.ID, s.Handled, s.Commit)
		} else if g.Replaying() { // it may not have been told yet that they are committed
			return fmt.Sprintf("tablet %d has applied %d of %d entries", t.ID, s.Applied, s.Last)
		}
		if !g.Arrived() && slices.ContainsFunc(t.Replicas, func(r catalog.Replica) bool { return r.Voter && r.Member == n.member() }) {
			return fmt.Sprintf("tablet %d gets what was written while it was away", t.ID)
		}
	}
	for what, reason := range n.faults.All() {
		return what + ": " + reason
	}
	return ""
}

// local is what this node knows of itself. describe is Status or Brief of a tablet.
func (n *Node) local(describe func(*store.Tablet) store.Status) api.Local {
	out := api.Local{Replicas: map[string]api.Replica{}, Connectors: n.connectorStatus(), Failures: n.faults.All(), Settings: map[string]string{}, Tables: map[string]string{}, Retain: map[string]int64{}, Copies: map[string]int{}, Rules: int(n.rules()), Format: n.format(), Clock: n.clocks.Own().UnixMicro(), Awake: n.sleepers.Awake()}
	for _, c := range n.wanted.Connectors {
		out.Settings[c.Name] = control.Fingerprint(c.Settings)
	}
	for _, t := range n.wanted.Tables {
		out.Tables[t.Name], out.Copies[t.Name] = n.definitionOf(t), t.Replicas
		if t.Retain > 0 {
			out.Retain[t.Name] = t.Retain
		}
	}
	if h := n.healer.Status(); h != nil {
		out.Healing = &api.Healing{Changing: h.Changing, Waits: h.Waits}
	}
	out.Node = api.Node{ID: n.options.Node, State: api.StateUp, HTTP: n.self.HTTP, Peer: n.self.Peer, Rack: n.self.Rack}
	if reason := n.notReady(); reason != "" {
		out.Node.State, out.Node.Reason = api.StateStarting, reason
	}
	out.Node.Disk = n.disks.reason()
	if n.raft.Slow() && out.Node.Reason == "" && out.Node.Disk == "" { // a log that waits for room is slow, too
		out.Node.Reason = "the disk of its log is slow: it leads nothing until writes take less than a second again"
	}
	out.Exports, out.Failing, out.Config = n.scheduler.Status(), n.failures.reasons(), n.configParts
	out.Node.Reads = n.reader.Waiting()
	if n.system.Leads() {
		out.Node.Catalog = api.CatalogLeads
	}
	for _, d := range n.disks.disks() {
		if d.name != walDir {
			out.Node.DiskFree += d.Free
			out.Node.DiskSize += d.Total
		}
	}
	out.Node.DiskFault, out.Node.Missing = n.replicas.Disks.Fault(), n.replicas.Missing()
	for _, id := range n.tablets.Spares() {
		out.Spare = append(out.Spare, uint64(id))
	}
	budget := n.tablets.Budget()
	out.Node.MemoryUsed, out.Node.MemoryLimit = budget.Used(), budget.Limit()
	if u := budget.Usage(); u.Crowded {
		out.Node.Memory = fmt.Sprintf("filters and indexes of its rows on disk take %d MiB of memory, node.memory of %d MiB leaves %d MiB for them: give it more, or add nodes",
			u.Resident/mib, n.options.Config.Node.MemoryBytes/mib, budget.Limit()*3/4/mib)
	}
	if excess := memoryExcess(n.options.Machine, n.options.Config.Node.MemoryBytes); excess != "" {
		out.Node.Memory = excess
	}
	for id, damaged := range n.replicas.Damaged() {
		out.Replicas[tabletID(id)] = damaged
	}
	out.Applied = map[uint64]int64{}
	for _, r := range n.replicas.All() {
		out.Applied[uint64(r.ID)] = r.Applied.Load()
		s := replicaStatus(r, n.options.Node, describe(r.Tablet))
		out.Replicas[tabletID(r.ID)] = s
		out.Node.Replicas++
		if s.Leader {
			out.Node.Leaders++
		}
	}
	return out
}

func replicaStatus(r *replicas.Replica, node string, t store.Status) api.Replica {
	g := r.Group.Status()
	out := api.Replica{
		Node: node, State: api.ReplicaRunning, Leader: g.State == "Leader",
		AppliedIndex: g.Applied, DurableIndex: t.Durable, CommittedIndex: t.Committed, Hash: hex.EncodeToString(t.Hash[:]),
		Rows: t.Rows, Bytes: t.Bytes, DiskRowSets: t.RowSets, Height: t.Height, DeadRows: t.Deleted, DeadBytes: t.DeadBytes, MergesBehind: t.Behind,
	}
	switch {
	case t.Failed != nil:
		out.State, out.Reason = api.ReplicaFailed, t.Failed.Error()
	case t.Damage != nil:
		out.State, out.Reason = api.ReplicaDamaged, "a file is copied from another replica: "+t.Damage.Error()
	case t.Fault != nil:
		out.Reason = t.Fault.Error()
	case t.Differs != nil:
		out.Reason = t.Differs.Error()
	}
	return out
}

// nodes asks every node of the configuration how it is; one that does not answer is down. One that was
// removed from the cluster is none.
func (n *Node) nodes(ctx context.Context) control.Nodes {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	view := n.catalog.Snapshot()
	nodes := slices.DeleteFunc(slices.Clone(n.options.Config.Cluster.Nodes), func(c configs.ClusterNode) bool { return view.WasRemoved(c.ID) })
	answers := make([]api.Local, len(nodes))
	var g errgroup.Group
	for i, c := range nodes {
		g.Go(func() error {
			if c.ID == n.options.Node {
				answers[i] = n.local((*store.Tablet).Status)
				return nil
			}
			if err := n.peers.Get(ctx, c.ID, c.HTTP, "/internal/v1/local", &answers[i]); err != nil {
				answers[i].Node = api.Node{ID: c.ID, State: api.StateDown, Reason: err.Error(), HTTP: c.HTTP, Peer: c.Peer, Rack: c.Rack}
			}
			return nil
		})
	}
	g.Wait()
	out := control.Nodes{Said: map[string]api.Local{}}
	for i, c := range nodes {
		out.Names = append(out.Names, c.ID)
		out.Said[c.ID] = answers[i]
	}
	return out
}

// status asks all nodes how they are, and merges that into the status of the cluster.
func (n *Node) status(ctx context.Context) api.Status {
	s := clusterStatus{
		config: n.options.Config, wanted: n.wanted.Tables, view: n.catalog.Snapshot(), nodes: n.nodes(ctx), checkpoints: n.catalog.Checkpoints(),
	}
	s.Version = n.options.Version
	s.merge()
	n.clocks.AddToStatus(&s.Status, s.view)
	return s.Status
}

// tabletID is a tablet's id as the status has it.
func tabletID(id catalog.TabletID) string { return strconv.FormatUint(uint64(id), 10) }

func rangeText(s *schema.Schema, p catalog.Partition) string {
	if s.Range == nil {
		return ""
	}
	t := s.Columns[s.Range.Column].Type
	low := schema.AppendText([]byte("["), t, schema.Value{Int: p.Low})
	return string(append(schema.AppendText(append(low, ", "...), t, schema.Value{Int: p.High}), ')'))
}

// offsets lists where every source stands: its checkpoint from the catalog, the rest from the node
// that reads it.
func (n *Node) offsets(ctx context.Context) []api.Offset {
	type place struct {
		connector, topic string
		partition        int32
	}
	live := map[place]api.Partition{}
	for _, l := range n.nodes(ctx).Said {
		for name, c := range l.Connectors {
			for _, p := range c.Partitions {
				live[place{name, p.TopicID, p.Partition}] = p
			}
		}
	}
	out := []api.Offset{}
	for _, c := range n.catalog.Checkpoints() {
		id := read.TopicID(c.Source.Topic)
		o := api.Offset{Connector: c.Source.Connector, TopicID: id, Partition: c.Source.Partition, Checkpoint: c.Next, Watermark: c.Next}
		if p, ok := live[place{o.Connector, id, o.Partition}]; ok {
			o.Topic, o.Node, o.State, o.Reason = p.Topic, p.Node, p.State, p.Reason
			o.Position, o.End, o.Watermark = p.Position, p.End, max(p.Watermark, c.Next)
		}
		out = append(out, o)
	}
	return out
}

// tableDetail is a table as GET /api/v1/tables/{t} shows it.
func tableDetail(t *catalog.Table) api.TableDetail {
	out := api.TableDetail{Name: t.Name, Schema: export.Schema(t.Schema), Replicas: t.Replicas, Buckets: t.Schema.Buckets, History: t.History.String()}
	for _, h := range t.Schema.Hash {
		out.Hash = append(out.Hash, t.Schema.Columns[h].Name)
	}
	for _, p := range t.Partitions {
		d := api.PartitionDetail{Range: rangeText(t.Schema, p), Low: p.Low, High: p.High}
		for _, id := range p.Tablets {
			d.Tablets = append(d.Tablets, tabletID(id))
		}
		out.Partitions = append(out.Partitions, d)
	}
	if t.Schema.Range != nil {
		out.RangeColumn, out.KeptFrom = t.Schema.Columns[t.Schema.Range.Column].Name, t.KeptFrom()
	}
	if t.Retain > 0 {
		out.Retain = t.RetainText(t.Retain)
	}
	return out
}
