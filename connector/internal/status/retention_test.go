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
	var s *Builder
	var table *catalog.Table
	var tablet *catalog.Tablet
	for want, arrange := range map[string]func(){
		"not in the definition": func() { s.Wanted.Tables = nil },
		"cancel-rebuild":        func() { s.View.Rebuild = &catalog.Rebuild{}; s.View.Rebuild.Spec.Name = "t" },
		"clock confirm":         func() { s.Times.Retention = day },
		"connector app has not": func() { s.View.Connectors = []*catalog.Connector{{Name: "app", Table: "t"}} },
		"has no leader":         func() { s.Reports.Said = nil },
		"its replica on n2": func() {
			tablet.Replicas = append(tablet.Replicas, catalog.Replica{Member: catalog.Member{Node: "n2"}})
		},
		"on n1: disk full": func() {
			s.Reports.Said["n1"].Replicas["2"] = api.Replica{Node: "n1", Leader: true, Reason: "disk full"}
		},
		"finish a purge":       func() { s.View.Nodes = []*catalog.Node{{Name: "n1", PurgeDue: 1}} },
		"still receives rows":  func() {},
		"may have rows beyond": func() { tablet.Asleep, table.SleepLedger = &catalog.Content{}, &catalog.SleepLedger{} },
		"has not dropped it":   func() { tablet.Asleep = &catalog.Content{} },
	} {
		table = &catalog.Table{ID: 1, Partitions: []catalog.Partition{{High: day, Tablets: []catalog.TabletID{2}}}}
		table.Name, table.Retain = "t", day
		table.Schema = &schema.Schema{Columns: []schema.Column{{Type: schema.Type{Kind: schema.Timestamp}}}}
		table.Schema.Range = &schema.Range{Every: day}
		tablet = &catalog.Tablet{ID: 2, Table: 1, Replicas: []catalog.Replica{{Member: catalog.Member{Node: "n1"}, Voter: true}}}
		s = &Builder{View: &catalog.Snapshot{}, Times: catalog.TimesAt(5 * day)}
		s.View.Format = catalog.NewestFormat
		s.View.Tables, s.View.Tablets = []*catalog.Table{table}, []*catalog.Tablet{tablet}
		s.Tables, s.Wanted.Tables = []api.Table{{Name: "t"}}, []catalog.TableSpec{{Name: "t"}}
		s.Reports.Said = map[string]api.Local{"n1": {Replicas: map[string]api.Replica{"2": {State: api.ReplicaRunning, Leader: true}}}}
		arrange()
		s.mergeRetention(func(*catalog.Table) time.Duration { return time.Hour })
		s.conclude()
		if s.Healthy || !strings.Contains(s.Reasons[0], want) {
			t.Errorf("got %q, want %q", s.Reasons, want)
		}
	}
}
