package catalog

import (
	"slices"
	"testing"
	"time"

	"nyala/store/vfs"
)

func TestExpiryCommands(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	spec := events("events", 1, 1)
	e := Expiry{spec.Schema.Columns[spec.Schema.Range.Column].ID, time.Microsecond}
	spec.Expire = e
	r.want(Done, RaiseFormat{7})
	for _, c := range []Command{CreateTable{spec}, SetExpiry{}, NoteExpiry{}} {
		r.want(NotReady, c)
	}
	r.want(Done, RaiseFormat{NewestFormat})
	id := r.want(Done, CreateTable{spec}).Table
	for _, invalid := range []Expiry{{e.Column, 0}, {e.Column, -1}, {spec.Schema.Columns[0].ID, 1}, {99, 1}} {
		r.want(Malformed, SetExpiry{id, invalid})
	}
	r.want(Done, NoteExpiry{Table: id, Expire: e, AsOf: 10})
	r.want(Unchanged, NoteExpiry{Table: id, Expire: e, AsOf: 5})
	r.want(Done, NoteExpiry{Table: id, Expire: e, AsOf: 20})
	if table, _ := r.Snapshot().TableByID(id); !slices.Equal(table.Expired, []Cutoff{{e.Column, 19}}) {
		t.Errorf("got the cutoffs %v, want the latest that was announced", table.Expired)
	}

	longer := Expiry{e.Column, time.Hour}
	r.want(Done, SetExpiry{id, longer})
	if table, _ := r.Snapshot().TableByID(id); table.Expired[0] != e.CutoffAt(r.Clock()) {
		t.Errorf("got the cutoffs %v, want that of the last write under the earlier rule", table.Expired)
	}
	r.want(Stale, NoteExpiry{Table: id, Expire: e, AsOf: 30})
	r.want(Done, SetConnector{Name: "app", Table: "events", Settings: "{}", Desired: Running})
	r.want(Stale, NoteExpiry{Table: id, Expire: longer, AsOf: 30})

	r.want(Done, SetExpiry{id, e})
	system, _ := r.Snapshot().Tablet(SystemTablet)
	r.want(Done, Recover{Tablets: []Survivor{{SystemTablet, system.Replicas[0].Member}}})
	if table, _ := r.Snapshot().TableByID(id); table.Expired[0] != e.CutoffAt(r.Clock()) {
		t.Errorf("got the cutoffs %v after the catalog has lost entries, want that of now", table.Expired)
	}
}
