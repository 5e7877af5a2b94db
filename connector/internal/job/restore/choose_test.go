package restore

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/job/vault"
	"nyala/store"
	"nyala/store/schema"
)

func TestChooseFollowsTablesByID(t *testing.T) {
	cluster := catalog.Cluster{ID: "aaaaaaaa"}
	table := func(id, origin catalog.TableID, name, former string) catalog.Table {
		return catalog.Table{ID: id, TableSpec: catalog.TableSpec{Name: name}, FormerName: former, Rebuilt: catalog.Rebuilt{Origin: origin}}
	}
	id := func(second int64) vault.ID { return vault.NewID(cluster, time.Unix(second, 0)) }
	backup := func(second int64, tables ...catalog.Table) *vault.Manifest {
		return &vault.Manifest{ID: id(second), Cluster: cluster, SavedState: catalog.SavedState{Tables: tables}}
	}
	all := []*vault.Manifest{ // the first is dated in the future
		backup(9, table(1, 0, "a", ""), table(2, 0, "dropped", ""), table(3, 0, "x", "")),
		backup(2, table(1, 0, "b", "a"), table(3, 0, "z", "y")),
	}
	view := &catalog.Snapshot{Cluster: cluster, Tables: []*catalog.Table{new(table(4, 1, "c", "b"))}}
	for _, c := range []struct {
		table  string
		unread vault.ID
		want   string
	}{
		{"", "", string(id(2))},
		{"c", "", string(id(2)) + " b"},
		{"b", "", string(id(2)) + " b"},
		{"a", "", string(id(2)) + " b"},
		{"dropped", "", string(id(9)) + " dropped"},
		{"x", "", "is named z in the newer backup"},
		{"", id(1), string(id(2))},
		{"", id(3), "it may be the newest"},
	} {
		unread := map[vault.ID]error{}
		if c.unread != "" {
			unread[c.unread] = errors.New("damaged")
		}
		chosen, err := newestOf(all, unread, api.RestoreRequest{Table: c.table}, view)
		got := fmt.Sprint(err)
		for _, m := range all {
			if found := findTable(m, c.table, view); m.ID == chosen && err == nil && found != nil {
				got = string(m.ID) + " " + found.Name
			} else if m.ID == chosen && err == nil {
				got = string(m.ID)
			}
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("table %q, unread %q: got %s, want %s", c.table, c.unread, got, c.want)
		}
	}
}

func TestHarmfulRestoresAreRejected(t *testing.T) {
	hour := time.Hour.Microseconds()
	for i, c := range []struct {
		change func(*plan)
		want   string
	}{
		{func(*plan) {}, "<nil>"},
		{func(p *plan) { p.Format++ }, "finish the upgrade"},
		{func(p *plan) { p.Tablets[0].Image = store.Image{Last: hour} }, "1h0m0s ahead"},
		{func(p *plan) { p.Tablets[0].Image, p.request.AcceptTimestamps = store.Image{Last: hour}, true }, "<nil>"},
		{func(p *plan) { p.definition.Tables[0].DroppedColumns = []string{"gone"} }, "<nil>"},
		{func(p *plan) { p.definition.Tables[0].DroppedColumns = []string{"text"} }, "drop column text"},
		{func(p *plan) { p.definition.Tables[0].Range.Retain-- }, "shorten the retention"},
		{func(p *plan) { p.Tables[0].Retain = 0 }, "shorten the retention"},
		{func(p *plan) { p.Tables[0].Retain = 0; p.retainAll() }, "<nil>"},
	} {
		spec := catalog.TableSpec{Name: "t", Retain: hour, Schema: &schema.Schema{Columns: []schema.Column{{Name: "text"}}}}
		saved := catalog.SavedState{Tables: []catalog.Table{{TableSpec: spec}}, Tablets: make([]catalog.SavedTablet, 1)}
		p := &plan{Manifest: &vault.Manifest{SavedState: saved}}
		p.definition = &configs.Config{Tables: []configs.Table{{Name: "t", Range: &configs.Range{Retain: hour}}}}
		c.change(p)
		if got := fmt.Sprint(p.check(&catalog.Snapshot{}, catalog.Times{})); !strings.Contains(got, c.want) {
			t.Errorf("case %d: got %s, want %s", i, got, c.want)
		}
	}
}
