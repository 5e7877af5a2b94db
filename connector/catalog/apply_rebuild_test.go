package catalog

import (
	"testing"

	"nyala/offsets"
	"nyala/store/vfs"
)

func TestRebuildCommands(t *testing.T) {
	r, source := newReplica(t, vfs.NewMem()), offsets.Source{Connector: "app"}
	r.initialise(3)
	r.want(Done, RaiseFormat{5})
	r.want(Done, CreateTable{events("events", 1, 1)})
	r.want(Done, SetConnector{"app", "events", "a", Running})
	r.want(Done, CreateCheckpoints{[]Checkpoint{{source, 0}}})
	r.want(Done, BeginWrite{Table: 1, Writer: "w"})
	begin := BeginRebuild{Old: 1, New: 2, Spec: events("events", 2, 0), Sources: make([]ColumnSource, 5),
		Revision: Revision{Number: 1, Text: "a"}}
	begin.Spec.Schema.Version = 2
	r.want(NotReady, begin)
	r.want(Done, RaiseFormat{6})
	r.want(Done, begin)
	r.want(Unchanged, begin)
	r.want(Done, Recover{})
	r.want(Stale, begin)
	begin.New++
	r.want(Done, begin)
	r.want(Stale, CancelRebuild{2})

	cut, final := Pass{Number: 1, At: 5, Cut: true}, Pass{Number: 2, Since: 5, At: 6, Cut: true, Final: true}
	r.want(Done, AdvanceRebuild{New: 3, To: cut})
	r.want(Stale, AdvanceRebuild{New: 3, Error: "from a replaced leader"})
	for _, c := range []Command{BeginWrite{Table: 1, Writer: "v"}, FinishWrite{Table: 1, Writer: "w"},
		DropRanges{Table: "events", Below: 0},
		ChangeTable{Table: "events"}, DropTable{Table: "events"}, SetConnector{"more", "events", "a", Running},
		CreateTable{events("events_before_1", 1, 0)}, Seek{Connector: "app"}} {
		r.want(Conflict, c)
	}
	r.want(Done, SettleSettings{"app", 2, []Position{{Next: 9}}})
	r.want(Conflict, AdvanceRebuild{New: 3, From: cut, To: final})
	r.want(Done, RaiseCheckpoints{[]Checkpoint{{source, 9}}})
	r.want(Done, AdvanceRebuild{New: 3, From: cut, To: final})
	if held := r.Snapshot().Held(1 << 60); held != final.Since {
		t.Errorf("the history is held from %d on, want %d", held, final.Since)
	}
	checked := final
	checked.Checked = 7
	r.want(Done, AdvanceRebuild{New: 3, From: final, To: checked})
	r.want(ConnectorNotFound, RaiseCheckpoints{[]Checkpoint{{source, 10}}})
	r.want(Conflict, BeginWrite{Table: 1, Writer: "v"})
}
