package status

import (
	"slices"
	"strings"
	"testing"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/store/schema"
)

// A node that lost its disk is back as a new incarnation, which already votes. The old incarnation
// also votes until it is removed. Four votes, of which one is never cast, tolerate no further
// failure, so the cluster is not healthy yet.
func TestStatusWhileAReplacedReplicaVotes(t *testing.T) {
	for name, tablet := range map[string]catalog.TabletID{"tablet 7": 7, "system group": catalog.SystemTablet} {
		replicas := func(leaving bool) (out []catalog.Replica) {
			for _, m := range []catalog.Member{{Node: "n1", Incarnation: "a"}, {Node: "n2", Incarnation: "new"},
				{Node: "n3", Incarnation: "c"}} {
				out = append(out, catalog.Replica{Member: m, Voter: true})
			}
			if leaving {
				out = append(out, catalog.Replica{Member: catalog.Member{Node: "n2", Incarnation: "old"}, Voter: true, Leaving: true})
			}
			return out
		}
		for _, leaving := range []bool{false, true} {
			table := &catalog.Table{TableSpec: catalog.TableSpec{Name: "events", Replicas: 3, Schema: &schema.Schema{}},
				Partitions: []catalog.Partition{{Tablets: []catalog.TabletID{7}}}}
			view := &catalog.Snapshot{Tables: []*catalog.Table{table}}
			for _, id := range []catalog.TabletID{catalog.SystemTablet, 7} {
				view.Tablets = append(view.Tablets, &catalog.Tablet{ID: id, Replicas: replicas(leaving && id == tablet)})
			}
			locals := map[string]api.Local{}
			for _, node := range []string{"n1", "n2", "n3"} {
				locals[node] = api.Local{Node: api.Node{ID: node, State: api.StateUp}, Replicas: map[string]api.Replica{
					"7": {Node: node, State: api.ReplicaRunning, Leader: node == "n1"},
				}}
			}
			s := Builder{Config: &configs.Config{}, View: view, Reports: control.Nodes{Names: []string{"n1", "n2", "n3"}, Said: locals}}
			s.mergeTables()
			s.conclude()
			if got := slices.ContainsFunc(s.Reasons, func(r string) bool { return strings.HasPrefix(r, name) }); got != leaving ||
				len(s.Reasons) > 1 {
				t.Errorf("%s, leaving %v: reasons %q", name, leaving, s.Reasons)
			}
		}
	}
}

// No replica reports the rows of a woken tablet until it has started. A new tablet has none.
func TestSizeOfAWakingTableIsUnknown(t *testing.T) {
	for _, c := range []struct {
		wakes            uint32
		started, unknown bool
	}{{0, false, false}, {1, false, true}, {1, true, false}} {
		table := &catalog.Table{TableSpec: catalog.TableSpec{Name: "events", Replicas: 1, Schema: &schema.Schema{
			Columns: []schema.Column{{Name: "id", Type: schema.Type{Kind: schema.Int64}}}, Buckets: 1, Range: &schema.Range{Every: 10},
		}}, Partitions: []catalog.Partition{{High: 10, Tablets: []catalog.TabletID{7}}}}
		replicas := []catalog.Replica{{Member: catalog.Member{Node: "n1"}, Voter: true}}
		view := &catalog.Snapshot{Tables: []*catalog.Table{table}, Nodes: []*catalog.Node{{Name: "n1", TabletLimit: 1}},
			Tablets: []*catalog.Tablet{{ID: 7, Replicas: replicas, Wakes: c.wakes}}}
		local := api.Local{Node: api.Node{ID: "n1", State: api.StateUp}}
		if c.started {
			local.Replicas = map[string]api.Replica{"7": {Node: "n1", State: api.ReplicaRunning, Leader: true}}
		}
		nodes := control.Nodes{Names: []string{"n1"}, Said: map[string]api.Local{"n1": local}}
		s := Builder{Config: &configs.Config{}, View: view, Reports: nodes}
		s.mergeTables()
		s.conclude()
		if s.Tables[0].SizeUnknown != c.unknown || len(s.Reasons) > 0 {
			t.Errorf("%+v: got %+v and the reasons %q", c, s.Tables[0], s.Reasons)
		}
	}
}

// merged merges a connector's status from three nodes, as the cluster status does.
func merged(feeds ...api.NodeConnector) *mergedConnector {
	m := &mergedConnector{Connector: api.Connector{Name: "app", Table: "events", State: api.ConnectorRunning}, group: "nyala-app",
		absent: map[string]string{}}
	for i, f := range feeds {
		if slices.Index(api.ConnectorStates, f.State) > slices.Index(api.ConnectorStates, m.State) {
			m.State, m.Reason = f.State, f.Reason
		}
		m.add([]string{"n1", "n2", "n3"}[i], f)
	}
	return m
}

func (m *mergedConnector) reasons() (list []string) {
	for _, p := range fold(m.findings()) {
		list = append(list, p.String())
	}
	return list
}

// No node reports a partition: the connector has failed, or its reader is down and the rest stand by.
func TestLagWithoutPartitionsIsUnknown(t *testing.T) {
	for want, feed := range map[string]api.NodeConnector{
		"is failed: no client": {State: api.ConnectorFailed, Reason: "no client"},
		"its lag is unknown":   {State: api.ConnectorRunning, PartitionCount: 1},
	} {
		m := merged(feed)
		m.sum()
		if !m.LagUnknown || m.LagRecords == 0 {
			t.Errorf("got %+v", m.Connector)
		}
		oneLine(t, m.reasons(), want)
	}
}

func TestRejectedRecordsInTheStatus(t *testing.T) {
	feed := func(records int64, rejected ...int64) api.NodeConnector {
		f := api.NodeConnector{State: api.ConnectorRunning, Recent: api.Recent{Records: records}}
		for i, n := range rejected {
			f.Recent.Refused += n
			f.Recent.Refusals = append(f.Recent.Refusals, api.Refusal{Stage: "decode", Reason: []string{"bad_type", "bad_syntax"}[i],
				Records: n, Example: []string{"bad_type: column a", "bad_syntax"}[i]})
		}
		return f
	}
	for _, c := range []struct {
		feeds     []api.NodeConnector
		unhealthy bool
		want      string
	}{
		{[]api.NodeConnector{feed(1000), feed(500)}, false, ""},
		{[]api.NodeConnector{feed(1000, 1), feed(500)}, false,
			"1 of 1500 records of the last 5 minutes was rejected for bad_type: column a. To see them: nyala dead-letters list"},
		{[]api.NodeConnector{feed(10, 1)}, false, "1 of 10 records"},
		{[]api.NodeConnector{feed(1, 1)}, true, "1 of 1 records"},
		{[]api.NodeConnector{feed(100, 1), feed(100, 4, 9)}, true,
			"14 of 200 records of the last 5 minutes were rejected, 9 of them for bad_syntax."},
		{[]api.NodeConnector{feed(100, 2), feed(100, 8)}, false,
			"10 of 200 records of the last 5 minutes were rejected for bad_type: column a."},
	} {
		var s Builder
		s.reportConnector(merged(c.feeds...))
		s.conclude()
		reasons, hints := s.Reasons, s.Warnings
		if c.unhealthy {
			reasons, hints = hints, reasons
		}
		if len(reasons) != 0 {
			t.Errorf("%s: got %q as well", c.want, reasons)
		}
		if c.want == "" {
			continue
		}
		oneLine(t, hints, c.want)
	}
}

// Nodes query Kafka at different times, and a partition moves in between. The node that reads it
// takes precedence.
func TestUnreadPartitionsInTheStatus(t *testing.T) {
	own := func(p int32) api.Partition {
		return api.Partition{Topic: "app", TopicID: "t", Partition: p, State: api.ConnectorRunning, LagRecords: 5, LagSeconds: 2, End: 10}
	}
	lost := func(p int32, end int64, reader string) api.Partition {
		u := unreadPartition("app", "t", p, 4, end)
		u.LagRecords, u.LagSeconds, u.Reader = end-4, 60, reader
		return u
	}
	console := "client console-consumer at 10.0.0.9"
	m := merged(
		api.NodeConnector{State: api.ConnectorRunning, Partitions: []api.Partition{own(0)},
			Unread: []api.Partition{lost(1, 10, ""), lost(2, 10, console), lost(3, 10, console)}},
		api.NodeConnector{State: api.ConnectorRunning, Partitions: []api.Partition{own(1)}, Unread: []api.Partition{lost(2, 20, console),
			lost(3, 10, console)}},
	)
	m.addUnread(nil)
	m.sum()
	if m.LagRecords != 5+5+16+6 || m.LagSeconds != 60 || m.LagUnknown || len(m.Partitions) != 4 {
		t.Errorf("got %+v", m.Connector)
	}
	oneLine(t, m.reasons(), "partitions 2, 3 of app are read by another consumer of its group nyala-app, "+console, "stop that consumer")

	m = merged(api.NodeConnector{State: api.ConnectorRunning, Partitions: []api.Partition{own(0)}})
	m.addUnread([]api.Partition{unreadPartition("", "t", 0, 3, -1), unreadPartition("", "t", 1, 3, -1),
		unreadPartition("", "deleted", 0, 3, -1)})
	m.sum()
	if len(m.Partitions) != 2 || !m.LagUnknown || m.LagRecords != 6 {
		t.Errorf("got %+v", m.Connector)
	}
	oneLine(t, m.reasons(), "partition 1 of app is currently read by no node")
}

func oneLine(t *testing.T, list []string, want ...string) {
	t.Helper()
	if len(list) != 1 {
		t.Errorf("got %q, want one that has %q", list, want)
		return
	}
	for _, w := range want {
		if !strings.Contains(list[0], w) {
			t.Errorf("got %q, want %q", list[0], w)
		}
	}
}

// TestCompactionBacklogInTheStatus: only the leader's report counts, and each table is reported
// once.
func TestCompactionBacklogInTheStatus(t *testing.T) {
	var b compactionBacklog
	add := func(id, leaderReports string) {
		b.add(&api.Tablet{ID: id, Replicas: []api.Replica{{Node: "n1", MergesBehind: "it waits for files"},
			{Node: "n2", Leader: true, MergesBehind: leaderReports}}})
	}
	add("4", "")
	if got := b.text(); got != "" {
		t.Errorf("got %q, want nothing", got)
	}
	add("5", "the disk is full")
	add("6", "so is this one")
	if got, want := b.text(), "compaction is behind in tablet 5 on n2: the disk is full; and in 1 more"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestVersionOfEachNode(t *testing.T) {
	up := func(version string, format int) api.Local {
		return api.Local{Node: api.Node{State: api.StateUp, Version: version}, Format: format}
	}
	down := api.Local{Node: api.Node{State: api.StateDown}}
	for _, c := range []struct {
		other         api.Local
		want, warning string
	}{
		{up("0.4.0", 7), "0.4.0", ""},
		{down, "", ""},
		{up("0.3.0", 6), "0.3.0", "the nodes run different releases (0.3.0 on n2; 0.4.0 on n1, n3): finish the upgrade"},
	} {
		var s Builder
		for i, l := range []api.Local{up("0.4.0", 7), c.other, up("0.4.0", 7)} {
			s.Nodes = append(s.Nodes, api.Node{ID: []string{"n1", "n2", "n3"}[i], Version: l.Node.Version})
		}
		s.noteMixedReleases()
		s.conclude()
		if s.Nodes[1].Version != c.want || strings.Join(s.Warnings, "") != c.warning {
			t.Errorf("%+v: got %q and the warnings %q", c.other.Node, s.Nodes[1].Version, s.Warnings)
		}
	}
}
