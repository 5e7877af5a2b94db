package status

import (
	"slices"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/store/schema"
)

// coldStatus has a table with a range for each tablet. All but the last range are due.
func coldStatus(setting catalog.Cold, reported map[string]api.Replica, tablets ...*catalog.Tablet) *Builder {
	const day = int64(24 * time.Hour / time.Microsecond)
	table := &catalog.Table{TableSpec: catalog.TableSpec{Name: "events", Replicas: 1, Cold: setting, Schema: &schema.Schema{
		Columns: []schema.Column{{Name: "at", Type: schema.Type{Kind: schema.Timestamp}}}, Buckets: 1, Range: &schema.Range{Every: day},
	}}}
	for i, t := range tablets {
		t.ID, t.Low, t.High = catalog.TabletID(i+1), int64(i)*day, int64(i+1)*day
		t.Replicas = []catalog.Replica{{Member: catalog.Member{Node: "n1"}, Voter: true}}
		table.Partitions = append(table.Partitions, catalog.Partition{Low: t.Low, High: t.High, Tablets: []catalog.TabletID{t.ID}})
	}
	local := api.Local{Node: api.Node{ID: "n1", State: api.StateUp}, Replicas: reported}
	s := &Builder{
		Config: &configs.Config{}, Times: catalog.TimesAt(catalog.Micros(int64(len(tablets)+6)*day + 1)),
		View:    &catalog.Snapshot{Tables: []*catalog.Table{table}, Nodes: []*catalog.Node{{Name: "n1"}}, Tablets: tablets},
		Reports: control.Nodes{Names: []string{"n1"}, Said: map[string]api.Local{"n1": local}},
	}
	s.mergeTables()
	return s
}

var afterAWeek = catalog.Cold{After: 7 * 24 * time.Hour, To: "s3://lake/cold", Grace: 90 * time.Minute}

func TestColdAndPendingBytes(t *testing.T) {
	permit := &catalog.OffloadPermit{Index: 1}
	awake := map[string]api.Replica{"3": {Node: "n1", State: api.ReplicaRunning, Leader: true, Bytes: 40, ColdBytes: 2000, WarmBytes: 30}}
	for setting, want := range map[catalog.Cold][]int64{afterAWeek: {0, 5, 30, 500, 0}, {None: true}: {0, 0, 0, 0, 0}} {
		s := coldStatus(setting, awake,
			&catalog.Tablet{Offloaded: permit, Asleep: &catalog.Content{Rows: 1, Bytes: 6, Cold: 1000}},
			&catalog.Tablet{Offloaded: permit, Asleep: &catalog.Content{Rows: 1, Bytes: 11, Cold: 1000, Warm: 5}},
			&catalog.Tablet{Offloaded: permit},
			&catalog.Tablet{Asleep: &catalog.Content{Rows: 1, Bytes: 500}},
			&catalog.Tablet{Asleep: &catalog.Content{Rows: 1, Bytes: 700}})
		var got []int64
		var total int64
		for _, tablet := range s.Tablets {
			got, total = append(got, tablet.PendingBytes), total+tablet.PendingBytes
		}
		if !slices.Equal(got, want) {
			t.Errorf("%+v: got the pending bytes %v, want %v", setting, got, want)
		}
		if sum := s.Tables[0]; sum.Bytes != 1257 || sum.ColdBytes != 4000 || sum.PendingBytes != total || sum.Cold.None != setting.None {
			t.Errorf("%+v: got %+v", setting, sum)
		}
		cold, pending := ColdSizes(s.View, s.View.Tables[0], s.Times.Now, func() map[string]api.Local { return s.Reports.Said })
		if cold != 4000 || pending != total {
			t.Errorf("%+v: the description has %d cold and %d pending bytes", setting, cold, pending)
		}
	}
}

func TestDescriptionOfSleepingColdRangesQueriesNoNode(t *testing.T) {
	s := coldStatus(afterAWeek, nil, &catalog.Tablet{Asleep: &catalog.Content{Rows: 1, Bytes: 500}}, &catalog.Tablet{})
	if _, pending := ColdSizes(s.View, s.View.Tables[0], s.Times.Now, nil); pending != 500 {
		t.Errorf("got %d pending bytes, want 500", pending)
	}
	if got, want := *TableDetail(s.View.Tables[0]).Cold, (api.Cold{After: "7d", To: "s3://lake/cold", Grace: "90m"}); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}
