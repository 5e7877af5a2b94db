package catalog

import (
	"slices"
	"testing"
	"time"

	"nyala/store/vfs"
)

// putToSleep lets all tablets of a table sleep.
func (r *replica) putToSleep(table string) {
	r.t.Helper()
	t, _ := r.Snapshot().Table(table)
	for _, tablet := range r.Snapshot().Tablets {
		if tablet.Table == t.ID {
			r.want(Done, Sleep{Tablet: tablet.ID, Wakes: tablet.Wakes, Content: Content{Closed: 9}})
		}
	}
}

// putToSleepWithoutAVoter leaves one voter of each tablet behind, so that a move has to wake it.
func (r *replica) putToSleepWithoutAVoter(table string) {
	r.want(Done, RaiseFormat{NewestFormat})
	t, _ := r.Snapshot().Table(table)
	for _, tablet := range r.Snapshot().Tablets {
		if tablet.Table == t.ID {
			rested := []Member{tablet.Replicas[0].Member, tablet.Replicas[1].Member}
			r.want(Done, Sleep{Tablet: tablet.ID, Wakes: tablet.Wakes, Rested: rested, Content: Content{Closed: 9}})
		}
	}
}

func TestSleepAndWake(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, CreateTable{events("events", 1, 1)})
	id := r.want(Done, EnsureRange{Table: "events", Value: day(1)}).Tablets[0]
	tablet := func() *Tablet { t, _ := r.Snapshot().Tablet(id); return t }

	r.want(TabletNotFound, Sleep{Tablet: SystemTablet})
	r.want(TabletNotFound, Wake{Tablet: id + 1})
	r.want(Stale, Sleep{Tablet: id, Wakes: 1})
	r.want(Done, Sleep{Tablet: id, Content: Content{Closed: 7, Rows: 3}})
	r.want(Unchanged, Sleep{Tablet: id, Content: Content{Closed: 8}})
	if got := tablet().Asleep; got == nil || got.Closed != 7 || got.Rows != 3 {
		t.Fatalf("asleep: got %+v", got)
	}
	if list := r.Snapshot().TabletsHolding("events"); len(list) != 0 {
		t.Errorf("a change of settings would wait for tablets that sleep: %v", list)
	}

	r.want(Done, Wake{Tablet: id})
	woken := r.Clock()
	r.want(Unchanged, Wake{Tablet: id}) // by another node, for the same reason
	if got := tablet(); got.Asleep != nil || got.Wakes != 1 || got.Woken != woken {
		t.Fatalf("awake: got %+v, clock %d", got, woken)
	}
	r.want(Stale, Sleep{Tablet: id, Content: Content{Closed: 7}}) // decided before the Wake
	r.want(Done, Wake{Tablet: id, Wakes: 1})                      // closed, and a row came before it slept
	r.want(Done, Sleep{Tablet: id, Wakes: 2, Content: Content{Closed: 20}})
}

func TestSleepingTabletIsWokenForNewMembers(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(4)
	r.want(Done, CreateTable{events("events", 1, 1)})
	for d := range 40 {
		r.want(Done, EnsureRange{Table: "events", Value: day(d), Scheduled: true})
	}
	r.putToSleepWithoutAVoter("events")
	r.want(Done, register(2, 0x22))
	for _, c := range Replacements(r.Snapshot()) {
		if c.Kind() != KindWake { // the system group's
			r.want(Done, c)
		}
	}
	woken := Replacements(r.Snapshot())
	if len(woken) != changedAtOnce || slices.ContainsFunc(woken, func(c Command) bool { return c.Kind() != KindWake }) {
		t.Fatalf("got %d commands %v, want %d times Wake", len(woken), woken, changedAtOnce)
	}
	for _, c := range woken {
		r.want(Done, c)
	}
	for _, c := range Replacements(r.Snapshot()) {
		r.want(Done, c)
		if change, ok := c.(ReplaceReplica); ok {
			r.want(Conflict, Sleep{Tablet: change.Tablet, Wakes: 1})
		}
	}
	if n := len(Replacements(r.Snapshot())); n != 0 {
		t.Errorf("got %d commands while %d tablets get new members, want none", n, changedAtOnce)
	}
}

// TestDroppedRangesDoNotBlockRepair: dropped ranges stay asleep until their history has passed.
// When a node has lost its data, the retained ranges still get its new replicas.
func TestDroppedRangesDoNotBlockRepair(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(4)
	r.want(Done, CreateTable{events("events", 1, 1)})
	for d := range 2 * changedAtOnce {
		r.want(Done, EnsureRange{Table: "events", Value: day(d), Scheduled: true})
	}
	r.putToSleepWithoutAVoter("events")
	r.want(Done, DropRanges{Table: "events", Below: day(changedAtOnce) / microsPerDay * microsPerDay})
	r.want(Done, register(2, 0x22))
	woken := 0
	for _, c := range Replacements(r.Snapshot()) {
		r.want(Done, c)
		if c.Kind() == KindWake {
			woken++
		}
	}
	if woken == 0 {
		t.Error("no tablet is woken to get a new replica")
	}
}

// TestDeadRowsAreCleaned: a tablet that went to sleep with many dead rows is woken when their
// history has ended, and only then.
func TestDeadRowsAreCleaned(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{NewestFormat})
	spec := events("events", 1, 1)
	spec.Ahead, spec.History = 0, time.Hour
	r.want(Done, CreateTable{spec})
	dead := map[TabletID]int64{}
	for d, n := range []int64{0, 3, 9} {
		id := r.want(Done, EnsureRange{Table: "events", Value: day(d)}).Tablets[0]
		content := Content{Closed: 7, Last: Micros(day(5)), Rows: 10, Dead: n, OldestDead: Micros(day(5))}
		r.want(Done, Sleep{Tablet: id, Wakes: 0, Content: content})
		dead[id] = n
	}
	wanted := Wanted{Tables: []TableSpec{spec}}
	if got := r.reconcile(wanted, Micros(day(5))+Micros(time.Hour.Microseconds())); len(got) != 0 {
		t.Errorf("while readers may need the dead rows: got %s", got)
	}
	r.reconcile(wanted, Micros(day(5))+Micros(2*time.Hour.Microseconds()))
	for id, n := range dead {
		if tablet, _ := r.Snapshot().Tablet(id); (tablet.Asleep == nil) != (n == 9) {
			t.Errorf("with %d dead rows for 10 others: got asleep %v", n, tablet.Asleep)
		}
	}
}

// TestDroppedRangesDoNotBlockNodeRemoval: a node is drained and removed while it has replicas of
// dropped ranges that are kept for historical reads.
func TestDroppedRangesDoNotBlockNodeRemoval(t *testing.T) {
	h := newHealed(t, 4, 0, 2, 3)
	h.converge()
	for _, t := range h.Snapshot().Tablets {
		h.follow(t)
	}
	h.putToSleep("ranged")
	h.want(Done, DropRanges{Table: "ranged", Below: day(4) / microsPerDay * microsPerDay})
	h.want(Done, SetNodeState{"n2", member(2).Incarnation, NodeDraining, ""})
	if waits := h.converge(); len(waits) > 0 {
		t.Errorf("n2 is drained: got %q", waits)
	}
	h.want(Done, RemoveNode{"n2", member(2).Incarnation})
	if errs := h.Snapshot().Check(); len(errs) > 0 {
		t.Error(errs)
	}
	if waits := h.converge(); len(waits) > 0 {
		t.Errorf("n2 was removed: got %q", waits)
	}
}
