package catalog

import (
	"slices"
	"strings"
	"testing"

	"nyala/offsets"
	"nyala/store/vfs"
)

// TestDropTable: a table is dropped with its connectors and their checkpoints, and the names can be
// reused. Nothing that the old connector sends affects the new one.
func TestDropTable(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{3})
	for _, spec := range append(SystemTables(3), events("events", 2, 0), events("other", 2, 0)) {
		r.want(Done, CreateTable{spec})
	}
	app := SetConnector{Name: "app", Table: "events", Settings: "a", Desired: Running}
	r.want(Done, app)
	r.want(Done, SetConnector{Name: "else", Table: "other", Settings: "a", Desired: Running})
	r.want(Done, ChangeSettings{"app", 2, "b"})
	r.want(Done, SettleSettings{Connector: "app", Version: 2})
	r.want(Done, ChangeSettings{"app", 3, "c"}) // it is never activated, but tablets may already reject older versions
	source := func(connector string) offsets.Source {
		return offsets.Source{Connector: connector, Topic: offsets.TopicID{7}}
	}
	at := func(s offsets.Source, next int64) []Checkpoint { return []Checkpoint{{s, next}} }
	r.want(Done, CreateCheckpoints{at(source("app"), 5)})
	r.want(Done, CreateCheckpoints{at(source("else"), 6)})

	r.want(TableInUse, DropTable{Table: "nyala.gaps"})
	r.want(TableNotFound, DropTable{Table: "none"})
	r.want(Done, DropTable{Table: "events"})
	r.want(TableNotFound, DropTable{Table: "events"})
	if _, ok := r.Snapshot().Connector("app"); ok || len(r.Snapshot().Tablets) != 1+3+2 {
		t.Errorf("left: %+v", r.Snapshot())
	}
	if got := r.Checkpoints(); len(got) != 1 || got[0].Source != source("else") {
		t.Errorf("checkpoints left: %+v", got)
	}
	r.want(ConnectorNotFound, RaiseCheckpoints{at(source("app"), 9)})
	r.want(ConnectorNotFound, CreateCheckpoints{at(source("app"), 9)})
	r.want(Done, RaiseCheckpoints{at(source("else"), 7)})

	var text strings.Builder
	if err := r.Snapshot().Dump(&text); err != nil || !strings.Contains(text.String(), "\ndropped connector") {
		t.Errorf("got %v\n%s", err, text.String())
	}

	// Neither name can be reused until the connector has been cleaned up.
	r.want(Conflict, CreateTable{events("events", 2, 0)})
	r.want(Conflict, SetConnector{Name: "app", Table: "other", Settings: "a", Desired: Running})
	r.want(Done, DropTable{Table: "events", Cleared: true})
	r.want(Unchanged, DropTable{Table: "events", Cleared: true})

	r.want(Done, CreateTable{events("events", 2, 0)})
	table, _ := r.Snapshot().Table("events")
	tablet, _ := r.Snapshot().Tablet(table.Partitions[0].Tablets[0])
	if want := (offsets.SettingsFloor{Connector: "app", Version: 4}); !slices.Contains(tablet.Fences, want) {
		t.Errorf("a new tablet has the floors %v, want %v among them", tablet.Fences, want)
	}
	r.want(Done, app)
	k := r.connector("app")
	if k.Life != 4 || k.InForce().Version != 4 {
		t.Errorf("the new connector: %+v", k)
	}
	r.want(ConnectorNotFound, CreateCheckpoints{at(source("app"), 9)})
	if got := r.want(Done, CreateCheckpoints{at(WithLife(source("app"), k.Life), 0)}); got.Values[0] != 0 {
		t.Errorf("the new connector begins at %v, want 0", got.Values)
	}
	r.want(ConnectorNotFound, RaiseCheckpoints{at(source("app"), 9)})
	r.want(Done, RaiseCheckpoints{at(WithLife(source("app"), k.Life), 3)})
	if next, _ := r.Checkpoint(source("app")); next != 3 {
		t.Errorf("the checkpoint is %d, want 3", next)
	}

	// Again: the second connector is fenced like the first.
	r.want(Done, DropTable{Table: "events"})
	r.want(Done, DropTable{Table: "events", Cleared: true})
	app.Table = "other"
	r.want(Done, app)
	if got := r.connector("app").Life; got != 5 {
		t.Errorf("the third connector has life %d, want 5", got)
	}
	r.want(ConnectorNotFound, RaiseCheckpoints{at(WithLife(source("app"), 4), 9)})
}
