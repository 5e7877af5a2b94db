package store

import (
	"testing"

	"nyala/offsets"
	"nyala/store/batch"
	"nyala/store/vfs"
)

// decided is like segment, with a settings version.
func decided(decision uint32, first, next int64) []byte {
	p, err := batch.ParseWrite(segment(0, first, next))
	if err != nil {
		panic(err)
	}
	g := p.Segments[0]
	g.Settings = decision
	w := &batch.Write{Header: batch.Header{Kind: batch.KindWrite}, Batches: []batch.Batch{p.Batch}, Segments: []offsets.Segment{g}}
	for i := range p.Batch.Rows {
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(i)})
		w.Segment, w.Delta = append(w.Segment, 0), append(w.Delta, uint32(i))
	}
	return batch.AppendWrite(nil, w)
}

// A tablet rejects a connector's older settings versions, also after a restart from its manifest.
// Rejected entries do not advance the ledger, and other connectors are unaffected.
func TestFences(t *testing.T) {
	mem := vfs.NewMem()
	s := newSingle(t, mem)
	source := offsets.Source{Connector: "c"}
	if r := s.apply(decided(1, 0, 2), 100); r.Outcome != Applied || r.Rows != 2 {
		t.Fatalf("got %+v", r)
	}
	s.apply(FenceEntry(offsets.SettingsFloor{Connector: "c", Version: 2}), 200)
	s.apply(FenceEntry(offsets.SettingsFloor{Connector: "c", Version: 1}), 300) // a delayed duplicate of an older fence
	s.apply(FenceEntry(offsets.SettingsFloor{Connector: "other", Version: 7}), 300)
	check := func() {
		t.Helper()
		if r := s.apply(decided(1, 2, 4), 400); r.Outcome != Stale || s.Ledger().Next(source) != 2 {
			t.Fatalf("got %+v, ledger at %d", r, s.Ledger().Next(source))
		}
		if r := s.apply(decided(1, 0, 2), 400); r.Outcome != Stale {
			t.Fatalf("an old copy: got %+v", r)
		}
	}
	check()
	s.flush(0)
	s = newSingle(t, mem)
	check()
	if r := s.apply(decided(2, 0, 4), 500); r.Outcome != Applied || r.Rows != 2 || r.Dropped != 2 {
		t.Fatalf("got %+v", r)
	}
	s.want(0, "0=0 1=1 2=2 3=3 ")
}

// A tablet that is created after a fence rejects entries that were decided before it.
func TestNewTabletInheritsFences(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	m := emptyManifest(Spec{ID: 3, Schema: pairSchema(), Fences: []offsets.SettingsFloor{{Connector: "c", Version: 2}}})
	state, err := s.stateOf(m)
	if err != nil {
		t.Fatal(err)
	}
	if got := state.ledger.Floors(); len(got) != 1 || got[0] != (offsets.SettingsFloor{Connector: "c", Version: 2}) {
		t.Errorf("got %+v", got)
	}
}

// Rows without source offsets are never deduplicated. Their segments still advance the ledger, and
// an old settings version is rejected.
func TestNotedRowsAreNotDeduplicated(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	noted := func(decision uint32, key, next int64) []byte {
		b := batch.NewBuilder(pairSchema().Columns, 1)
		b.Columns[0].AppendInt(key)
		b.Columns[1].AppendInt(key)
		return batch.AppendWrite(nil, &batch.Write{
			Header: batch.Header{Kind: batch.KindWrite}, Batches: []batch.Batch{b.View()}, Refs: []batch.Ref{{}}, Op: batch.Insert,
			Noted: true, Segments: []offsets.Segment{{Source: offsets.Source{Connector: "c"}, Settings: decision,
				Range: offsets.Range{Next: next}}},
		})
	}
	for _, key := range []int64{7, 3, 7} { // out of order, with a repeat
		if r := s.apply(noted(1, key, key+1), 100); r.Outcome != Applied || r.Dropped != 0 {
			t.Fatalf("got %+v", r)
		}
	}
	s.want(0, "3=3 7=7 ")
	if got := s.Ledger().Next(offsets.Source{Connector: "c"}); got != 8 {
		t.Errorf("ledger at %d, want 8", got)
	}
	s.apply(FenceEntry(offsets.SettingsFloor{Connector: "c", Version: 2}), 200)
	if r := s.apply(noted(1, 9, 10), 300); r.Outcome != Stale || s.Ledger().Next(offsets.Source{Connector: "c"}) != 8 {
		t.Errorf("got %+v", r)
	}
}

// A NoteEntry advances the ledger to a checkpoint, and does not count as write activity.
func TestNoteEntry(t *testing.T) {
	s := newSingle(t, vfs.NewMem())
	source := offsets.Source{Connector: "c"}
	note := func(decision uint32, at int64) []byte {
		return NoteEntry([]offsets.Segment{{Source: source, Start: at, Settings: decision, Range: offsets.Range{First: at, Next: at}}})
	}
	s.apply(decided(2, 0, 2), 100)
	s.apply(FenceEntry(offsets.SettingsFloor{Connector: "c", Version: 2}), 200)
	quiet := s.quiet
	if r := s.apply(note(2, 9), 300); r.Outcome != Applied || s.Ledger().Next(source) != 9 || s.quiet != quiet {
		t.Errorf("got %+v, ledger at %d", r, s.Ledger().Next(source))
	}
	if r := s.apply(note(1, 12), 400); r.Outcome != Stale || s.Ledger().Next(source) != 9 {
		t.Errorf("an old one: got %+v, ledger at %d", r, s.Ledger().Next(source))
	}
	s.want(0, "0=0 1=1 ")
}

// A tablet rejects all entries of a dropped connector, and accepts a new connector of that name
// from the first offset. A delayed duplicate of the command does not affect the new one.
func TestForgetResetsDroppedConnector(t *testing.T) {
	mem := vfs.NewMem()
	s := newSingle(t, mem)
	source, other := offsets.Source{Connector: "c"}, offsets.SettingsFloor{Connector: "other", Version: 2}
	s.apply(decided(1, 0, 5), 100)
	s.apply(ForgetEntry(other), 150)
	if got := s.Ledger().Next(source); got != 5 {
		t.Errorf("another connector was dropped: ledger at %d, want 5", got)
	}
	gone := offsets.SettingsFloor{Connector: "c", Version: 3}
	s.apply(ForgetEntry(gone), 200)
	if r := s.apply(decided(2, 5, 6), 300); r.Outcome != Stale || s.Ledger().Next(source) != 0 {
		t.Errorf("got %+v, ledger at %d", r, s.Ledger().Next(source))
	}
	s.flush(0)
	s = newSingle(t, mem)
	if r := s.apply(decided(3, 0, 2), 400); r.Outcome != Applied || r.Rows != 2 {
		t.Errorf("the next connector: got %+v", r)
	}
	s.apply(ForgetEntry(gone), 500)
	if got := s.Ledger().Next(source); got != 2 {
		t.Errorf("after a late copy the ledger is at %d, want 2", got)
	}
}
