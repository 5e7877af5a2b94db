package catalog

import (
	"testing"

	"nyala/store/vfs"
)

// A replaced leader may propose its statements long after it has found them.
func TestLateStatementsDoNotLowerCompleteness(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, CreateTable{events("events", 1, 1)})
	r.want(Done, RaiseFormat{NewestFormat})
	r.want(Done, SetConnector{Name: "a", Table: "events", Settings: "{}", Desired: Paused})
	table, _ := r.Snapshot().Table("events")
	note := func(in Input, through Micros) { r.want(Done, NoteComplete{[]Completeness{{in, through}}}) }
	want := func(when string, in Input, through Micros) {
		t.Helper()
		if got := in.CompleteThrough(r.Completeness()); got != through {
			t.Errorf("%s: got %d, want %d", when, got, through)
		}
	}

	first, view := Input{Connector: "a", Table: table.ID}, r.Snapshot()
	note(first, 20)
	note(first, 10)
	note(Input{Connector: "a", Table: table.ID + 1}, 30)
	want("after an earlier time, and another table", first, 20)
	if r.Snapshot() != view {
		t.Error("the view was replaced")
	}

	r.want(Done, Seek{Connector: "a", Version: 1})
	second := Input{Connector: "a", Table: table.ID, Incarnation: 2}
	want("after a seek", second, 0)
	note(second, 15)
	note(first, 40)
	want("after an earlier incarnation", second, 15)
	note(second, 0)
	want("withdrawn", second, 0)
}
