package catalog

import (
	"testing"

	"nyala/store/vfs"
)

func TestReservedTimesOutlastARestart(t *testing.T) {
	const until = 3600_000_000
	fsys := vfs.NewMem()
	r := newReplica(t, fsys)
	r.initialise(3)
	r.want(NotReady, Reserve{until})
	r.want(Done, RaiseFormat{7})
	r.want(Unchanged, Reserve{until})
	if r.Clock() >= until || !r.Promise(1, until) || r.Promise(1, until+1) || r.Promise(2, 0) {
		t.Errorf("at %d, want promises only up to the end of the reservation, and only in its term", r.Clock())
	}
	if err := r.Save(t.Context()); err != nil {
		t.Fatal(err)
	}
	r = newReplica(t, fsys)
	barrier, _ := Encode(0, Barrier(Member{}))
	r.Apply([]Entry{{Index: 99, Term: 2, Data: barrier}})
	if r.Clock() != until {
		t.Errorf("got time %d in a later term, want the end of the reservation", r.Clock())
	}
}
