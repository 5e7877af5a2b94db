package status

import (
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/store/schema"
)

func TestOverdueRetentionNamesItsCause(t *testing.T) {
	const day = 24 * 3600 * 1_000_000
	var s *clusterStatus
	var table *catalog.Table
	var tablet *catalog.Tablet
	for want, arrange := range map[string]func(){
		"not in the definition": func() { s.wanted.Tables = nil },
		"cancel-rebuild":        func() { s.view.Rebuild = &catalog.Rebuild{}; s.view.Rebuild.Spec.Name = "t" },
		"clock confirm":         func() { s.times.Retention = day },
		"connector app has not": func() { s.view.Connectors = []*catalog.Connector{{Name: "app", Table: "t"}} },
		"has no leader":         func() { s.nodes.Said = nil },
		"its replica on n2": func() {
			tablet.Replicas = append(tablet.Replicas, catalog.Replica{Member: catalog.Member{Node: "n2"}})
		},
		"on n1: disk full":     func() { s.nodes.Said["n1"].Replicas["2"] = api.Replica{Node: "n1", Leader: true, Reason: "disk full"} },
		"finish a purge":       func() { s.view.Nodes = []*catalog.Node{{Name: "n1", PurgeDue: 1}} },
		"still receives rows":  func() {},
		"may have rows beyond": func() { tablet.Asleep, table.SleepLedger = &catalog.Content{}, &catalog.SleepLedger{} },
		"has not dropped it":   func() { tablet.Asleep = &catalog.Content{} },
	} {
		table = &catalog.Table{ID: 1, Partitions: []catalog.Partition{{High: day, Tablets: []catalog.TabletID{2}}}}
		table.Name, table.Retain = "t", day
		table.Schema = &schema.Schema{Columns: []schema.Column{{Type: schema.Type{Kind: schema.Timestamp}}}}
		table.Schema.Range = &schema.Range{Every: day}
		tablet = &catalog.Tablet{ID: 2, Table: 1, Replicas: []catalog.Replica{{Member: catalog.Member{Node: "n1"}, Voter: true}}}
		s = &clusterStatus{view: &catalog.Snapshot{}, times: catalog.TimesAt(5 * day)}
		s.view.Format = catalog.NewestFormat
		s.view.Tables, s.view.Tablets = []*catalog.Table{table}, []*catalog.Tablet{tablet}
		s.Tables, s.wanted.Tables = []api.Table{{Name: "t"}}, []catalog.TableSpec{{Name: "t"}}
		s.nodes.Said = map[string]api.Local{"n1": {Replicas: map[string]api.Replica{"2": {State: api.ReplicaRunning, Leader: true}}}}
		arrange()
		s.mergeRetention(func(*catalog.Table) time.Duration { return time.Hour })
		s.conclude()
		if s.Healthy || !strings.Contains(s.Reasons[0], want) {
			t.Errorf("got %q, want %q", s.Reasons, want)
		}
	}
}
