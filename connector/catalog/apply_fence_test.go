package catalog

import (
	"strings"
	"testing"

	"nyala/store/vfs"
)

func TestFencedCommandsNeedTheStateThatTheyWerePlannedFrom(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	create := func(name string) Command { return CreateTable{events(name, 1, 1)} }
	revise := func(n uint64) Command { return Revise{Revision: Revision{Number: n, Text: "a"}} }
	r.want(Done, RaiseFormat{6})
	r.want(Done, revise(1))
	r.want(NotReady, Fenced{Revision: 1, Command: create("a")})
	r.want(Done, create("a"))
	r.want(Done, RaiseFormat{7})

	validated := r.Snapshot().Layout()
	r.want(Done, Fenced{Revision: 1, Command: create("b")})
	r.want(Stale, Fenced{Layout: validated, Command: revise(2)})
	r.want(Done, Fenced{Layout: r.Snapshot().Layout(), Command: revise(2)})
	r.want(Stale, Fenced{Revision: 1, Command: create("c")})
	r.want(Done, Fenced{Command: create("c")})
}

func TestDumpOfAFencedRevisionOmitsItsText(t *testing.T) {
	data, err := Encode(1, Fenced{Layout: 7, Command: Revise{Revision: Revision{Number: 1, Text: "hash_secret: swordfish"}}})
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if err := DumpCommand(data, &out); err != nil || strings.Contains(out.String(), "swordfish") {
		t.Errorf("got %q, %v", out.String(), err)
	}
}
