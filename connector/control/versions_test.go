package control

import (
	"reflect"
	"testing"

	"nyala/connector/catalog"
	"nyala/offsets"
)

// connector returns a connector with the given active version, and a pending one if pending is set.
func connector(name, table string, version uint32, pending bool) *catalog.Connector {
	c := &catalog.Connector{Name: name, Table: table}
	for v := uint32(1); v <= version; v++ {
		c.Versions = append(c.Versions, catalog.SettingsVersion{Version: v})
	}
	if pending {
		c.Coming = &catalog.ComingSettings{Version: version + 1}
	}
	return c
}

func TestPendingVersions(t *testing.T) {
	table := func(name string, next int) *catalog.Table {
		t := &catalog.Table{TableSpec: catalog.TableSpec{Name: name, Schema: columns(1)}}
		if next > 0 {
			t.Change = &catalog.TableChange{Schema: columns(next)}
		}
		return t
	}
	a, b, other := connector("a", "events", 1, true), connector("b", "events", 4, true), connector("c", "users", 2, true)
	still := connector("d", "users", 2, false)
	for name, c := range map[string]struct {
		view *catalog.Snapshot
		want []pendingVersion
	}{
		"nothing changes": {&catalog.Snapshot{Tables: []*catalog.Table{table("users", 0)}, Connectors: []*catalog.Connector{still}}, nil},
		"settings change": {&catalog.Snapshot{Tables: []*catalog.Table{table("users", 0)}, Connectors: []*catalog.Connector{other, still}},
			[]pendingVersion{{name: "settings of c", version: 3, table: "users", connectors: []*catalog.Connector{other}}}},
		"columns change, and with them the settings of all connectors of the table": {
			&catalog.Snapshot{Tables: []*catalog.Table{table("events", 2), table("users", 0)},
				Connectors: []*catalog.Connector{a, b, other}},
			[]pendingVersion{
				{name: "columns of events", version: 2, table: "events", columns: columns(2), connectors: []*catalog.Connector{a, b}},
				{name: "settings of c", version: 3, table: "users", connectors: []*catalog.Connector{other}},
			}},
	} {
		if got := pendingVersions(c.view); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestVersionStartsAfterStoredRecords(t *testing.T) {
	a, b := connector("a", "events", 1, true), connector("b", "events", 4, true)
	held := map[offsets.Source]int64{{Connector: "a", Partition: 3}: 70, {Connector: "other", Partition: 3}: 90}
	settings := pendingVersion{version: 2, table: "events", connectors: []*catalog.Connector{a}}
	wantA := catalog.SettleSettings{Connector: "a", Version: 2, From: []catalog.Position{{Partition: 3, Next: 70}}}
	if got := settings.activation(held); !reflect.DeepEqual(got, wantA) {
		t.Errorf("settings: got %+v, want %+v", got, wantA)
	}
	wantB := catalog.SettleSettings{Connector: "b", Version: 5, From: []catalog.Position{}}
	table := pendingVersion{version: 2, table: "events", columns: columns(2), connectors: []*catalog.Connector{a, b}}
	want := catalog.SettleTable{Table: "events", Version: 2, Connectors: []catalog.SettleSettings{wantA, wantB}}
	if got := table.activation(held); !reflect.DeepEqual(got, want) {
		t.Errorf("columns: got %+v, want %+v", got, want)
	}
}

func TestPlanForget(t *testing.T) {
	source := offsets.Source{Connector: "a"}
	undecided := connector("a", "events", 5, false)
	undecided.Versions[2].From = []catalog.Position{{Next: 100}} // version 3 begins at 100
	for name, c := range map[string]struct {
		of         *catalog.Connector
		checkpoint int64
		want       []catalog.Command
	}{
		"few versions":        {connector("a", "events", 3, false), 0, nil},
		"a version is coming": {connector("a", "events", 5, true), 0, nil},
		"two too many": {connector("a", "events", 5, false), 0,
			[]catalog.Command{catalog.ForgetSettings{Connector: "a", Below: 3}}},
		"an old one that decides on no record": {undecided, 100, []catalog.Command{catalog.ForgetSettings{Connector: "a", Below: 3}}},
	} {
		checkpoint := func(s offsets.Source) (int64, bool) { return c.checkpoint, s == source }
		if got := planForget(&catalog.Snapshot{Connectors: []*catalog.Connector{c.of}}, checkpoint, 3); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
	for i := range undecided.Versions[2:] {
		undecided.Versions[i+2].From = []catalog.Position{{Next: 100}}
	}
	if got := planForget(&catalog.Snapshot{Connectors: []*catalog.Connector{undecided}}, func(offsets.Source) (int64, bool) {
		return 99,
			true
	}, 3); !reflect.DeepEqual(got, []catalog.Command{catalog.ForgetSettings{Connector: "a", Below: 2}}) {
		t.Errorf("version 2 still decides on records: got %v", got)
	}
}
