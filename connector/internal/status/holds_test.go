package status

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
)

func TestNoteNamesAReaderThatKeepsMuchSpace(t *testing.T) {
	const hour = catalog.Micros(time.Hour / time.Microsecond)
	for _, c := range []struct {
		hold catalog.HoldTable
		dead int64
		want string
	}{
		{catalog.HoldTable{Table: 1, At: hour, Reader: "a scan by ann"}, 400e6,
			"table events: a scan by ann on node n1 holds its history since 1970-01-01T01:00:00Z, which keeps about 300 MB"},
		{catalog.HoldTable{Table: 1, At: hour, Job: "export-1"}, 400e6, "nyala job cancel export-1"},
		{catalog.HoldTable{Table: 1, At: hour, Paused: true}, 400e6, "10 minutes to continue"},
		{catalog.HoldTable{Table: 1, At: hour}, 40e6, ""},
		{catalog.HoldTable{Table: 1, At: 4 * hour}, 400e6, ""}, // the history keeps as much
		{catalog.HoldTable{Table: 2, At: hour}, 400e6, ""},
	} {
		c.hold.Node, c.hold.Until = "n1", 6*hour
		table := &catalog.Table{ID: 1, TableSpec: catalog.TableSpec{Name: "events", History: time.Hour}}
		s := Builder{
			View:    &catalog.Snapshot{Tables: []*catalog.Table{table}, TableHolds: []catalog.HoldTable{c.hold}},
			Reports: control.Nodes{Said: map[string]api.Local{"n1": {Node: api.Node{State: api.StateUp}}}},
			Times:   catalog.Times{Timestamp: 5 * hour},
		}
		s.Tablets = []api.Tablet{{Table: "events", Replicas: []api.Replica{{Bytes: 500e6, DeadBytes: c.dead, OldestDead: int64(hour)}}}}
		s.noteHolds()
		if got := fmt.Sprintf("%#v", s.notes); !strings.Contains(got, c.want) || c.want == "" && s.notes != nil {
			t.Errorf("%+v: got %s, want %q", c.hold, got, c.want)
		}
	}
}

func TestDeadRowsInColdStorageKeepNoDiskSpace(t *testing.T) {
	if got := localDeadBytes(api.Replica{Bytes: 110, WarmBytes: 100, ColdBytes: 900, DeadBytes: 500}); got != 50 {
		t.Errorf("got %v local dead bytes, want 50", got)
	}
}
