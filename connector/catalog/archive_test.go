package catalog

import (
	"math"
	"testing"

	"nyala/store/vfs"
)

// The first floor makes older history late, unless an archive is to have it.
func TestNewTableWithAnArchiveGetsNoFloor(t *testing.T) {
	for _, archives := range []map[string][]string{nil, {"events": {"/lake/events"}}} {
		r := newReplica(t, vfs.NewMem())
		r.initialise(3)
		r.want(Done, RaiseFormat{7})
		spec := events("events", 1, 1)
		spec.Retain = 3 * spec.Schema.Range.Every
		w := Wanted{Tables: []TableSpec{spec}, Archives: archives}
		for range 4 {
			commands, _ := Plan(w, r.Snapshot(), TimesAt(Micros(100*spec.Schema.Range.Every)))
			for _, c := range commands {
				r.want(Done, c)
			}
		}
		if table, _ := r.Snapshot().Table("events"); (table.Floor == math.MinInt64) != (archives != nil) {
			t.Errorf("archives %v: got the floor %d", archives, table.Floor)
		}
	}
}

func TestArchiveOfFormat6IsKnownAfterAnUpgrade(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{6})
	id := r.want(Done, CreateTable{events("events", 1, 1)}).Table
	r.want(Done, NoteArchive{id, Archive{"/lake/events", 5}})
	r.want(Done, RaiseFormat{7})
	table, _ := r.Snapshot().TableByID(id)
	want := Export{Table: id, Location: "/lake/events", At: 5, Below: math.MinInt64, Archive: true}
	if got := r.Snapshot().ExportsOf(table); len(got) != 1 || got[0] != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
	r.want(Done, NoteExport{Table: id, Location: "/lake/events", UUID: "a", At: 6, Archive: true})
	r.want(Conflict, NoteExport{Table: id, Location: "/lake/events", UUID: "b", At: 7, Archive: true})
}

func TestCommitWithoutARecordedStartIsAhead(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{7})
	id := r.want(Done, CreateTable{events("events", 1, 1)}).Table
	r.want(Done, NoteExport{Table: id, Location: "/a", UUID: "a", At: 1})
	r.want(Done, NoteExport{Table: id, Location: "/b", UUID: "b", At: 1})

	for _, step := range []struct {
		what, location, uuid     string
		continues, starts, ahead Micros
	}{
		{"the first start", "/a", "a", 0, 10, 0},
		{"its successor", "/a", "a", 10, 20, 0},
		{"another spelling", "${A}", "a", 20, 30, 0},
		{"a start of another export does not count", "/b", "b", 15, 40, 15},
		{"the attempt has failed", "/b", "b", 15, 50, 15},
		{"another spelling does not hide that", "${B}", "b", 15, 60, 15},
	} {
		r.want(Done, NoteExport{Table: id, Location: step.location, UUID: step.uuid, Starts: step.starts, Continues: step.continues})
		table, _ := r.Snapshot().TableByID(id)
		if e, _ := r.Snapshot().ExportAt(table, step.location); e.Started != step.starts || e.Ahead != step.ahead {
			t.Errorf("%s: got %+v", step.what, e)
		}
	}
}
