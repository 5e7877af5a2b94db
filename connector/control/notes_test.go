package control

import (
	"slices"
	"testing"

	"nyala/connector/catalog"
	"nyala/offsets"
	"nyala/store/schema"
)

// TestPlanNote: a note lists the tablet's sources whose checkpoints are ahead of its ledger.
func TestPlanNote(t *testing.T) {
	source := func(connector string, partition int32) offsets.Source {
		return offsets.Source{Connector: connector, Partition: partition}
	}
	versions := []catalog.SettingsVersion{{Version: 1}, {Version: 3}}
	view := &catalog.Snapshot{
		Tables: []*catalog.Table{
			{ID: 1, TableSpec: catalog.TableSpec{Name: "events"}}, {ID: 2, TableSpec: catalog.TableSpec{Name: schema.DeadLettersTable}},
			{ID: 3, TableSpec: catalog.TableSpec{Name: schema.ReplaysTable}},
		},
		Connectors: []*catalog.Connector{
			{Name: "app", Table: "events", Versions: versions},
			{Name: "changing", Table: "events", Versions: versions, Coming: &catalog.ComingSettings{Version: 4}},
			{Name: "other", Table: "others", Versions: versions},
		},
	}
	checkpoints := []catalog.Checkpoint{{Source: source("app", 0), Next: 10}, {Source: source("app", 1), Next: 20},
		{Source: source("changing", 0), Next: 30}, {Source: source("gone", 0), Next: 40}, {Source: source("other", 0), Next: 50}}
	ledger := &offsets.Ledger{}
	ledger.Advance(offsets.Segment{Source: source("app", 1), Range: offsets.Range{Next: 20}})
	for table, want := range map[catalog.TableID][]catalog.Checkpoint{
		1: checkpoints[:1],
		2: {checkpoints[0], checkpoints[4]},
		3: nil,
	} {
		note := planNote(view, &catalog.Tablet{Table: table}, ledger, checkpoints)
		var got []catalog.Checkpoint
		for _, g := range note {
			if g.Settings != 3 || g.Start != g.Next {
				t.Errorf("table %d: got %+v, want settings version 3, and the checkpoint as start and end", table, g)
			}
			got = append(got, catalog.Checkpoint{Source: g.Source, Next: g.Next})
		}
		if !slices.Equal(got, want) {
			t.Errorf("table %d: got %v, want %v", table, got, want)
		}
	}
}
