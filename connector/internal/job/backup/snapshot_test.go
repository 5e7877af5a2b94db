package backup

import (
	"fmt"
	"strings"
	"testing"

	"nyala/connector/catalog"
	"nyala/store/schema"
)

func TestSnapshotExplainsOnlyWhatKeepsItsVerdicts(t *testing.T) {
	newSnapshot := func() *snapshot {
		table := &catalog.Table{ID: 1, TableSpec: catalog.TableSpec{Name: "t", Schema: &schema.Schema{Version: 1}}}
		k := catalog.Connector{Name: "k", Versions: []catalog.SettingsVersion{{Version: 1}}}
		return &snapshot{
			view:       &catalog.Snapshot{Tables: []*catalog.Table{table}},
			connectors: []catalog.SavedConnector{{Connector: k, Read: []catalog.Span{{}}}},
		}
	}
	for name, c := range map[string]struct {
		change func(*catalog.Table, *catalog.SavedConnector)
		want   string
	}{
		"checkpoints rise": {func(_ *catalog.Table, k *catalog.SavedConnector) { k.Read[0].Next++ }, "<nil>"},
		"a new range":      {func(t *catalog.Table, _ *catalog.SavedConnector) { t.Partitions = make([]catalog.Partition, 1) }, "<nil>"},
		"a rename":         {func(t *catalog.Table, _ *catalog.SavedConnector) { t.Name = "u" }, "<nil>"},
		"new settings":     {func(_ *catalog.Table, k *catalog.SavedConnector) { k.Versions[0].Version++ }, "settings"},
		"pending settings": {func(_ *catalog.Table, k *catalog.SavedConnector) { k.Coming = &catalog.ComingSettings{} }, "settings"},
		"a new partition":  {func(_ *catalog.Table, k *catalog.SavedConnector) { k.Read = make([]catalog.Span, 2) }, "partitions"},
		"a dropped table":  {func(t *catalog.Table, _ *catalog.SavedConnector) { t.ID++ }, "ranges"},
		"a dropped range":  {func(t *catalog.Table, _ *catalog.SavedConnector) { t.Floor++ }, "ranges"},
		"a rejected range": {func(t *catalog.Table, _ *catalog.SavedConnector) { t.Refused = []int64{0} }, "ranges"},
		"new columns":      {func(t *catalog.Table, _ *catalog.SavedConnector) { t.Schema.Version++ }, "columns"},
		"a first put":      {func(t *catalog.Table, _ *catalog.SavedConnector) { t.Provenance.Puts = catalog.Written }, "direct writes"},
		"a direct write":   {func(t *catalog.Table, _ *catalog.SavedConnector) { t.Writers = make([]catalog.Writer, 1) }, "direct writes"},
	} {
		later := newSnapshot()
		c.change(later.view.Tables[0], &later.connectors[0])
		if got := fmt.Sprint(newSnapshot().explains(later)); !strings.Contains(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
	upgraded := newSnapshot()
	upgraded.view.Format++
	if got := fmt.Sprint(newSnapshot().explains(upgraded)); !strings.Contains(got, "data format") {
		t.Errorf("a raised format: got %s", got)
	}
}
