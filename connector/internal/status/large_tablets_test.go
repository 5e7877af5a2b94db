package status

import (
	"strings"
	"testing"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/store/schema"
)

func TestNoteOfLargeTablets(t *testing.T) {
	columns := []schema.Column{{Name: "id", Type: schema.Type{Kind: schema.Int64}}}
	for _, c := range []struct {
		table     string
		gigabytes []int64
		ranges    *schema.Range
		remedy    string
	}{
		{"events", []int64{49, 49}, nil, ""},
		{"events", []int64{50, 49}, nil, "raise hash.buckets"},
		{"events", []int64{1, 60, 1}, nil, "hash.columns"},
		{"events", []int64{60}, &schema.Range{Every: 10}, ""},
		{schema.DeadLettersTable, []int64{60}, nil, "dead_letters.retain"},
	} {
		table := &catalog.Table{Partitions: make([]catalog.Partition, 1), TableSpec: catalog.TableSpec{Name: c.table, Replicas: 1,
			Schema: &schema.Schema{Columns: columns, Buckets: len(c.gigabytes), Range: c.ranges}}}
		view := &catalog.Snapshot{Tables: []*catalog.Table{table}}
		local := api.Local{Node: api.Node{ID: "n1", State: api.StateUp}, Replicas: map[string]api.Replica{}}
		for i, size := range c.gigabytes {
			tablet := &catalog.Tablet{ID: catalog.TabletID(7 + i)}
			tablet.Replicas = []catalog.Replica{{Member: catalog.Member{Node: "n1"}, Voter: true}}
			view.Tablets, table.Partitions[0].Tablets = append(view.Tablets, tablet), append(table.Partitions[0].Tablets, tablet.ID)
			local.Replicas[TabletID(tablet.ID)] = api.Replica{Node: "n1", State: api.ReplicaRunning, Leader: true, Bytes: size * gigabyte}
		}
		nodes := control.Nodes{Names: []string{"n1"}, Said: map[string]api.Local{"n1": local}}
		s := Builder{Config: &configs.Config{}, View: view, Reports: nodes}
		s.mergeTables()
		s.conclude()
		if got := strings.Join(s.Warnings, "\n"); !s.Healthy || (got == "") != (c.remedy == "") || !strings.Contains(got, c.remedy) {
			t.Errorf("%+v: got the notes %q and the reasons %q", c, got, s.Reasons)
		}
	}
}
