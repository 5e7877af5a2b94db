package recovery

// Plans a recovery from permanent quorum loss.

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync/atomic"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/status"
	"nyala/connector/read"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/schema"
)

// Recoverer determines what was lost with permanently failed machines, and lets the remaining nodes
// continue.
//
// Each step may be interrupted and repeated. If the system group lost its quorum, the node with its
// newest log continues alone (ForceCatalogLeader). A single catalog command (catalog.Recover) then
// does the rest: each node applies it to its replicas (package replicas). Only the tablets that come from a
// backup are left to a restore.
type Recoverer struct {
	*feature.Host
	recovering atomic.Bool // ForceCatalogLeader is running
}

// New returns a Recoverer.
func New(h *feature.Host) *Recoverer { return &Recoverer{Host: h} }

// replicaState is the state of a node's replica of a group.
type replicaState struct {
	Index  uint64                  `json:"index"` // of its last log entry
	Term   uint64                  `json:"term"`
	Ledger []catalog.Checkpoint    `json:"ledger,omitempty"` // of a tablet, which has all its records below these offsets
	Floors []offsets.SettingsFloor `json:"floors,omitempty"`
	Last   catalog.Micros          `json:"last,omitempty"` // a tablet has all rows up to this timestamp

	Members []catalog.Replica `json:"members,omitempty"` // as its log has them; nil if it is stopped
}

// nodeState is a node's response to replicaStateMethod.
type nodeState struct {
	Member  catalog.Member                    `json:"member"` // the responding node
	System  replicaState                      `json:"system"`
	Tablets map[catalog.TabletID]replicaState `json:"tablets"` // those that run on the node, or missed a sleep
	Next    catalog.TabletID                  `json:"next"`    // higher than every tablet that the node has data of
	Hears   []catalog.Member                  `json:"hears"`

	// Unopened are the other tablets of which it has a log. They sleep, are starting, or are damaged.
	Unopened map[catalog.TabletID]bool `json:"unopened,omitempty"`
}

// ServeReplicaState handles replicaStateMethod.
func (r *Recoverer) ServeReplicaState(_ context.Context, ids []catalog.TabletID) (nodeState, error) {
	system := r.System.Member()
	if system == nil {
		return nodeState{}, fmt.Errorf("connector: node %s has not opened its catalog yet", r.System.Self.Node)
	}
	out := nodeState{Member: r.System.Self, Tablets: map[catalog.TabletID]replicaState{}, Hears: r.heardMembers()}
	out.Unopened = map[catalog.TabletID]bool{}
	out.System.Index, out.System.Term = system.Last()
	for _, id := range r.Raft.Stored() {
		out.Next = max(out.Next, catalog.TabletID(id)+1)
	}
	for _, id := range ids {
		tablet, has := r.openReplica(id)
		if tablet == nil || tablet.Err() != nil {
			if r.Raft.Next(raftlog.GroupID(id)) > 1 {
				out.Unopened[id] = true
			}
			continue
		}
		ledger := tablet.Ledger()
		has.Floors, has.Last = ledger.Floors(), catalog.Micros(tablet.LastTimestamp())
		for s, next := range ledger.All() {
			has.Ledger = append(has.Ledger, catalog.Checkpoint{Source: s, Next: next})
		}
		if has.Index > 0 {
			out.Tablets[id] = has
		}
	}
	return out, nil
}

// openReplica returns a replica that runs or missed a sleep, and the end of its log, or else nil. The
// term and the ledger of a stopped one are those of its files, which are lower bounds.
func (r *Recoverer) openReplica(id catalog.TabletID) (_ *store.Tablet, has replicaState) {
	if running := r.Replicas.Get(id); running != nil {
		has.Index, has.Term = running.Group.Last()
		has.Members = membersOf(running.Group)
		return running.Tablet, has
	}
	tablet, err := r.Replicas.Behind(id)
	if tablet == nil || err != nil {
		return nil, has
	}
	return tablet, replicaState{Index: max(r.Raft.Next(raftlog.GroupID(id)), 1) - 1, Term: tablet.Durable().Term}
}

// recoveryPlan describes what a recovery will do.
type recoveryPlan struct {
	api.Recovery
	command   catalog.Recover
	left      []leftTablet
	emptied   []*emptied           // the tablets that are replaced
	restore   catalog.BeginRestore // of those that a backup has, if there are any
	ofTablets []string             // those of Losses that are about tablets without a replica
	responded []string             // the nodes that did, with or without their data
	stale     bool                 // the catalog that will be kept is newer than this node's

	completeUntil map[catalog.TableID]catalog.Micros // only of the tables that may lack writes
}

// leftTablet is a surviving replica of a tablet that may lack records.
type leftTablet struct {
	table   string
	created catalog.Micros
	ledger  map[offsets.Source]int64
	floors  []offsets.SettingsFloor
}

// holds reports whether the tablet stores a connector's rows, dead letters or gaps.
func (t *leftTablet) holds(k *catalog.Connector) bool {
	return t.table == k.Table || t.table == schema.DeadLettersTable || t.table == schema.GapsTable
}

// request has the parameters of a recovery.
type request struct {
	Lost   []string `json:"lost"`   // nil means the unresponsive nodes
	From   string   `json:"from"`   // the location of the backups; "" means those of the definition
	Backup string   `json:"backup"` // an id there; "" means the newest
}

// plan determines what was lost with some nodes.
func (r *Recoverer) plan(ctx context.Context, q request) (*recoveryPlan, error) {
	clock := r.Catalog.Clock()
	view := r.Catalog.Snapshot()
	if !view.Supports(catalog.FeatureRecovery) { // without a quorum, the format of an old directory cannot be raised
		return nil, web.Errorf(http.StatusConflict, "not_ready",
			"recovery is unavailable: the cluster has not recorded that every node was upgraded to data format 4")
	}
	reports, silent := r.queryAll(ctx, view)
	lost, err := checkLost(view, reports, silent, q.Lost)
	if err != nil {
		return nil, err
	}
	p := &recoveryPlan{Recovery: api.Recovery{Lost: lost, Tablets: []api.LostTablet{}, Records: []api.MissingRecord{}}}
	p.responded = slices.Sorted(maps.Keys(reports))
	p.completeUntil = map[catalog.TableID]catalog.Micros{}
	for _, node := range view.Nodes {
		if !runs(reports, node.Member()) && !view.IsGone(node.Member()) {
			p.command.Lost = append(p.command.Lost, node.Member())
		}
	}
	for _, s := range reports {
		p.command.NextTablet = max(p.command.NextTablet, s.Next)
	}
	running := func(m catalog.Member) bool { return runs(reports, m) }
	group := catalog.Tablet{Replicas: membersOf(r.System.Member())}
	if !group.HasQuorum(running) {
		for _, name := range r.Directory.IDs() {
			if s, ok := reports[name]; ok && (p.Catalog == "" || s.System.newer(reports[p.Catalog].System)) {
				p.Catalog = name
			}
		}
		p.stale = reports[p.Catalog].System.newer(reports[r.System.Self.Node].System)
	}
	for _, t := range view.Tablets {
		if t.ID != catalog.SystemTablet && !(t.HasQuorum(running) && asLogged(t, reports).HasQuorum(running)) {
			p.add(view, t, reports)
		}
	}
	if err := r.planReplacements(ctx, p, view, q); err != nil {
		return nil, err
	}
	r.warnOfWrites(p, view, clock)
	r.planRewinds(ctx, p, view)
	p.Report = reportID(p.Tablets)
	return p, nil
}

// planRewinds adds the connectors that must read records again.
func (r *Recoverer) planRewinds(ctx context.Context, p *recoveryPlan, view *catalog.Snapshot) {
	checkpoints := r.Catalog.Checkpoints()
	for _, k := range view.Connectors {
		table, _ := view.Table(k.Table)
		var needSeek []ingest.RereadSource
		rewind := p.rewindOf(k, table, checkpoints)
		if rewind != nil {
			if table.Schema.SumColumn() != nil {
				p.limitToSums(view, k, rewind)
			} else {
				needSeek = p.beforeSeeks(k)
			}
			p.checkReread(k, table, rewind)
		}

		// A tablet from a backup gets its records only when it has been copied.
		var later *catalog.Fallen
		for _, e := range p.emptied {
			if e.saved == nil {
				rewind = lower(rewind, e.rewinds[k.Name])
			} else {
				later = lower(later, e.rewinds[k.Name])
			}
		}
		if rewind != nil {
			p.command.Connectors = append(p.command.Connectors, *rewind)
		}
		if later != nil {
			p.restore.Replaces.Connectors = append(p.restore.Replaces.Connectors, *later)
		}

		if both := lower(rewind, later); both != nil {
			p.Records = append(p.Records, r.missing(ctx, view, k, both.From)...)
		}
		for _, m := range r.describe(ctx, view, k, needSeek) {
			m.NeedsSeek = true
			p.Records = append(p.Records, m)
		}
	}
}

// membersOf returns the members in a group's log, which may be newer than the catalog.
func membersOf(g *raftlog.Group) (members []catalog.Replica) {
	for _, m := range g.Members() {
		members = append(members, catalog.Replica{Member: catalog.Member{Node: m.Node, Incarnation: m.Incarnation}, Voter: m.Voter})
	}
	return members
}

// asLogged returns a tablet with the members in the newest log of its replicas. A group that loses its
// quorum while it promotes a replica has no leader to tell the catalog.
func asLogged(t *catalog.Tablet, reports map[string]nodeState) *catalog.Tablet {
	var newest replicaState
	for _, r := range t.Replicas {
		if has := reports[r.Node].Tablets[t.ID]; runs(reports, r.Member) && has.newer(newest) {
			newest = has
		}
	}
	if newest.Members == nil || t.Recovered != nil { // a recovered replica may not have restarted yet
		return t
	}
	return &catalog.Tablet{Replicas: newest.Members}
}

// newer reports whether a replica's log is more up to date than another's.
func (m replicaState) newer(o replicaState) bool {
	return cmp.Or(cmp.Compare(m.Term, o.Term), cmp.Compare(m.Index, o.Index)) > 0
}

// queryAll queries all nodes for the state of their replicas. silent holds the errors of those that
// did not respond.
func (r *Recoverer) queryAll(ctx context.Context, view *catalog.Snapshot) (reports map[string]nodeState, silent map[string]error) {
	ids := []catalog.TabletID{}
	for _, t := range view.Tablets {
		ids = append(ids, t.ID)
	}
	return peer.QueryEach(ctx, r.Directory.IDs(), peer.CallLimit, func(ctx context.Context, node string) (nodeState, error) {
		return replicaStateMethod.Call(ctx, r.Raft, node, ids)
	})
}

// checkLost returns the lost nodes: those that do not respond or have lost their data. That includes
// one that has rejoined, if a tablet still needs its former data. If any are named, all others must
// respond.
func checkLost(view *catalog.Snapshot, reports map[string]nodeState, silent map[string]error, named []string) (lost []string, err error) {
	for _, node := range view.Nodes {
		if !runs(reports, node.Member()) || isMissed(view, node) {
			lost = append(lost, node.Name)
		}
	}
	if len(named) == 0 {
		return lost, nil
	}
	for _, name := range named {
		if _, ok := view.Node(name); !ok {
			return nil, web.Errorf(http.StatusNotFound, "node_not_found", "there is no node %q", name)
		}
		if !slices.Contains(lost, name) {
			return nil, web.Errorf(http.StatusConflict, "node_up", "node %s answers and has its data: it is not lost", name)
		}
	}
	for _, name := range lost {
		if node, _ := view.Node(name); !slices.Contains(named, name) && !runs(reports, node.Member()) {
			return nil, web.Errorf(http.StatusConflict, "node_down",
				"node %s does not answer: start it, since it may have data that the others lost, or name it as lost too (%v)",
				name, silent[name])
		}
	}
	return lost, nil
}

// isMissed reports whether a tablet has no quorum without a former data directory of a node.
func isMissed(view *catalog.Snapshot, node *catalog.Node) bool {
	wasThere := func(r catalog.Replica) bool { return r.Voter && r.Node == node.Name && view.IsGone(r.Member) }
	return len(node.Past) > 0 && slices.ContainsFunc(view.Tablets, func(t *catalog.Tablet) bool {
		return slices.ContainsFunc(t.Replicas, wasThere) && view.NeedsRecovery(t)
	})
}

// runs reports whether a member responded. A node that lost its data is a different member.
func runs(reports map[string]nodeState, m catalog.Member) bool { return reports[m.Node].Member == m }

// add plans the recovery of a tablet that lost its quorum. A sleeping tablet lacks nothing, unless
// all surviving replicas missed the sleep. That does not matter if its range was dropped.
func (p *recoveryPlan) add(view *catalog.Snapshot, t *catalog.Tablet, reports map[string]nodeState) {
	table, _ := view.TableByID(t.Table)
	partition, _ := table.PartitionOf(t)
	complete := slices.ContainsFunc(t.Replicas, func(m catalog.Replica) bool { return runs(reports, m.Member) && !t.IsBehind(m.Member) })
	out := api.LostTablet{ID: status.TabletID(t.ID), Table: table.Name, Range: status.RangeText(table.Schema, partition), Bucket: t.Bucket,
		Whole: t.Asleep != nil && (complete || t.Missed == nil || view.IsDropped(t))}
	var best replicaState
	var from catalog.Member
	for _, m := range t.Replicas {
		if complete && t.IsBehind(m.Member) {
			continue
		}
		has, open := reports[m.Node].Tablets[t.ID]
		eligible := runs(reports, m.Member) && (open || out.Whole && m.Voter)
		if eligible && (out.Node == "" || has.newer(best)) {
			out.Node, best, from = m.Node, has, m.Member
		}
	}
	if out.Node == "" {
		p.addWithoutReplica(view, t, out, reports)
		return
	}

	if !view.IsDropped(t) && !out.Whole {
		p.noteIncomplete(table.ID, max(best.Last, partition.Created))
		if isCopy(t, from, best) && !catalog.IsHidden(table.Name) && view.Supports(catalog.FeatureReplacedTablets) {
			out.Gap = true
			p.command.Copies = append(p.command.Copies, catalog.Loss{Tablet: t.ID, Part: partOf(&out)})
			p.warnOfTablets("table %s may lose rows of tablets of which only the unfinished copy of a move is left, which nyala gaps "+
				"will list", table.Name)
		}
	}
	p.Tablets = append(p.Tablets, out)
	p.command.Tablets = append(p.command.Tablets, catalog.Survivor{Tablet: t.ID, Member: from})
	if !out.Whole {
		left := leftTablet{table.Name, partition.Created, map[offsets.Source]int64{}, best.Floors}
		for _, l := range best.Ledger {
			left.ledger[l.Source] = l.Next
		}
		p.left = append(p.left, left)
		p.checkCopy(table, &left, &out)
	}
}

// isCopy reports whether a replica was still joining. No write has waited for it, so it may lag by any time. Its
// log may have a promotion that the catalog lacks.
func isCopy(t *catalog.Tablet, m catalog.Member, has replicaState) bool {
	votes := func(r catalog.Replica) bool { return r.Member == m && r.Voter }
	return !slices.ContainsFunc(t.Replicas, votes) && !slices.ContainsFunc(has.Members, votes)
}

// rewindOf returns how far a connector's checkpoints must be rewound, or nil if no tablet can lack
// its records.
func (p *recoveryPlan) rewindOf(k *catalog.Connector, table *catalog.Table, checkpoints []catalog.Checkpoint) *catalog.Fallen {
	var left []leftTablet
	for _, t := range p.left {
		if t.holds(k) {
			left = append(left, t)
		}
	}
	if len(left) == 0 {
		return nil
	}
	f := &catalog.Fallen{Connector: k.Name}
	for _, c := range checkpoints {
		if c.Source.Connector != k.Name {
			continue
		}
		next := c.Next
		for _, t := range left {
			next = min(next, max(t.ledger[c.Source.InRun(k.Run)], t.startsAt(k, table, c.Source)))
		}
		f.From = append(f.From, catalog.Position{Topic: c.Source.Topic, Partition: c.Source.Partition, Next: next})
	}
	return f
}

// missing lists the records of a connector that some tablets may lack, and checks which of them
// Kafka still has.
func (r *Recoverer) missing(ctx context.Context, view *catalog.Snapshot, k *catalog.Connector,
	from []catalog.Position) []api.MissingRecord {
	var sources []ingest.RereadSource
	for _, p := range from {
		source := offsets.Source{Connector: k.Name, Topic: p.Topic, Partition: p.Partition}
		checkpoint, _ := r.Catalog.Checkpoint(source)
		begun, _ := r.Catalog.Begun(source)
		if first := max(p.Next, begun); first < checkpoint {
			sources = append(sources, ingest.RereadSource{Source: source, Wanted: offsets.Range{First: first, Next: checkpoint}})
		}
	}
	return r.describe(ctx, view, k, sources)
}

// beforeSeeks lists the records of ended runs that some tablets may lack. A replica that has the
// fence of a seek has all rows before it. These records are not read again automatically, because
// that would undo the seek.
func (p *recoveryPlan) beforeSeeks(k *catalog.Connector) (sources []ingest.RereadSource) {
	for _, run := range k.Ended {
		fenced := func(f offsets.SettingsFloor) bool { return f.Connector == k.Name && f.Version >= run.Until }
		for _, span := range run.Read {
			source, first := span.Source(k.Name), span.Next
			for _, t := range p.left {
				if t.holds(k) && t.table != schema.GapsTable && !slices.ContainsFunc(t.floors, fenced) {
					first = min(first, max(span.First, t.ledger[source.InRun(run.Run)]))
				}
			}
			if first < span.Next {
				sources = append(sources, ingest.RereadSource{Source: source, Wanted: offsets.Range{First: first, Next: span.Next}})
			}
		}
	}
	return sources
}

// describe adds to ranges of missing records what Kafka has of them.
func (r *Recoverer) describe(ctx context.Context, view *catalog.Snapshot, k *catalog.Connector,
	sources []ingest.RereadSource) []api.MissingRecord {
	if len(sources) == 0 {
		return nil
	}
	found, err := r.queryKafka(ctx, view, k, sources)
	var out []api.MissingRecord
	for i, s := range sources {
		m := api.MissingRecord{
			Connector: k.Name, TopicID: read.TopicID(s.Source.Topic), Partition: s.Source.Partition, First: s.Wanted.First,
			Next: s.Wanted.Next, Kept: s.Wanted.First,
		}
		if err != nil {
			m.Unknown = err.Error()
		} else {
			m.Topic = found[i].Topic
			if m.Topic == "" {
				m.Kept = m.Next
			} else {
				m.Kept = min(max(found[i].Found.First, m.First), m.Next)
			}
		}
		out = append(out, m)
	}
	return out
}

// queryKafka fills in the offsets that Kafka still has for a connector's sources.
func (r *Recoverer) queryKafka(ctx context.Context, view *catalog.Snapshot, k *catalog.Connector,
	sources []ingest.RereadSource) ([]ingest.RereadSource, error) {
	configured := r.Definition.Connectors()
	i := slices.IndexFunc(configured, func(c configs.Connector) bool { return c.Name == k.Name })
	table, ok := view.Table(k.Table)
	if i < 0 || !ok {
		return nil, fmt.Errorf("connector %s is not in the configuration file", k.Name)
	}
	options, err := r.OptionsOf(configured[i])
	if err != nil {
		return nil, err
	}
	kafka, err := ingest.OpenReread(ctx, ingest.RereadOptions{Connector: options, Schema: table.Schema, Sources: sources})
	if err != nil {
		return nil, err
	}
	defer kafka.Close()
	return kafka.Sources(), nil
}
