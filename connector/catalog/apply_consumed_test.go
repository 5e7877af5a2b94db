package catalog

import (
	"testing"

	"nyala/store/vfs"
)

func TestConsumedIsThatOfTheSlowestConnector(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, CreateTable{events("events", 1, 1)})
	table, _ := r.Snapshot().Table("events")
	want := func(when string, at Micros, held bool) {
		t.Helper()
		if got, ok := r.Snapshot().ConsumedUntil(table.ID); got != at || ok != held {
			t.Errorf("%s: got %d, %t, want %d, %t", when, got, ok, at, held)
		}
	}
	r.want(Done, RaiseFormat{7})
	want("without connectors", 0, false)
	for _, name := range []string{"a", "b"} {
		r.want(Done, SetConnector{Name: name, Table: "events", Settings: "{}", Desired: Paused})
	}
	r.want(Done, NoteConsumed{map[string]Consumed{"a": {Time: 20}}})
	want("one is unknown", 0, true)
	r.want(Done, NoteConsumed{map[string]Consumed{"b": {Time: 10}, "gone": {Time: 5}}})
	want("both are known", 10, true)
	r.want(Done, Seek{Connector: "a", Version: 1})
	r.want(Unchanged, NoteConsumed{map[string]Consumed{"a": {Time: 30}}})
	want("after a seek", 0, true)
}
