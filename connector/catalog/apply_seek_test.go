package catalog

import (
	"testing"

	"nyala/offsets"
	"nyala/store/vfs"
)

func TestSeekNeedsACompleteCut(t *testing.T) {
	r, source := newReplica(t, vfs.NewMem()), offsets.Source{Connector: "app"}
	seek := func(version uint32, to int64, force bool) Seek {
		return Seek{Connector: "app", Version: version, To: []Move{{Position{Next: to}, "topic"}}, Force: force}
	}
	r.initialise(3)
	r.want(Done, CreateTable{events("events", 1, 1)})
	r.want(Done, SetConnector{"app", "events", "a", Running})
	r.want(Done, CreateCheckpoints{[]Checkpoint{{source, 0}}})
	r.want(NotReady, SetDesired{"app", Paused})
	r.want(Done, RaiseFormat{6})
	r.want(Conflict, seek(1, 3, true))
	r.want(Done, SetDesired{"app", Paused})
	r.want(Stale, seek(1, 3, true))
	r.want(Done, SettleSettings{"app", 2, []Position{{Next: 9}}})
	r.want(Conflict, seek(2, 3, false))
	r.want(Done, RaiseCheckpoints{[]Checkpoint{{source, 9}}})
	r.want(Malformed, seek(2, -1, false))
	r.want(Done, seek(2, 3, false))
	r.want(Unchanged, seek(2, 3, false))
	r.want(Stale, seek(2, 4, false))
}
