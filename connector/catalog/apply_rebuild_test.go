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
	if held := r.Snapshot().held(1 << 60); held != final.Since {
		t.Errorf("the history is held from %d on, want %d", held, final.Since)
	}
	checked := final
	checked.Checked = 7
	r.want(Done, AdvanceRebuild{New: 3, From: final, To: checked})
	r.want(ConnectorNotFound, RaiseCheckpoints{[]Checkpoint{{source, 10}}})
	r.want(Conflict, BeginWrite{Table: 1, Writer: "v"})
}

func TestPauseOfDirectWrites(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{featureRebuildWrites.Format() - 1})
	r.want(Done, CreateTable{events("events", 1, 1)})
	begin := BeginRebuild{Old: 1, New: 2, Spec: events("events", 2, 0), Sources: make([]ColumnSource, 5),
		Revision: Revision{Number: 1, Text: "a"}}
	begin.Spec.Schema.Version = 2
	r.want(Done, begin)
	r.want(NotReady, ResumeWrites{New: 2})

	// That rebuild has fenced the puts before its first pass, and will not do so again.
	r.want(Done, RaiseFormat{featureRebuildWrites.Format()})
	r.want(Conflict, BeginWrite{Table: 1, Writer: "w"})
	r.want(Done, CancelRebuild{2})
	begin.New++
	r.want(Done, begin)
	r.want(Done, BeginWrite{Table: 1, Writer: "w"})

	cut := Pass{Number: 1, At: 5, Checked: 6, Cut: true}
	paused := cut
	paused.Writes.Paused = true
	final := Pass{Number: 2, Since: 5, At: 7, Cut: true, Final: true, Writes: paused.Writes}
	r.want(Done, AdvanceRebuild{New: 3, To: cut})
	r.want(Done, FinishWrite{Table: 1, Writer: "w"})
	r.want(Conflict, AdvanceRebuild{New: 3, From: cut, To: final})
	r.want(Done, BeginWrite{Table: 1, Writer: "w", Sequence: 1})
	admitted := r.Snapshot().PutFloor()
	r.want(Done, AdvanceRebuild{New: 3, From: cut, To: paused})
	if floor := r.Snapshot().PutFloor(); floor.Version <= admitted.Version {
		t.Errorf("the floor %v does not fence the puts of %v", floor, admitted)
	}
	r.want(Conflict, BeginWrite{Table: 1, Writer: "v"})
	r.want(Conflict, AdvanceRebuild{New: 3, From: paused, To: final})
	r.want(Done, FinishWrite{Table: 1, Writer: "w", Sequence: 1})
	r.want(Done, AdvanceRebuild{New: 3, From: paused, To: final})

	// A leader that has missed the end of the pause cannot swap, and a duplicate does not end the next pause.
	r.want(Done, ResumeWrites{New: 3})
	checked := final
	checked.Checked = 8
	r.want(Stale, AdvanceRebuild{New: 3, From: final, To: checked})
	resumed := r.Snapshot().Rebuild.Pass
	paused = resumed
	paused.Writes.Paused = true
	r.want(Done, AdvanceRebuild{New: 3, From: resumed, To: paused})
	r.want(Unchanged, ResumeWrites{New: 3})
	if resumed.Final || !r.Snapshot().PausesWrites(1) {
		t.Errorf("got %+v after the first pause, and then %+v", resumed, r.Snapshot().Rebuild.Pass)
	}
}
