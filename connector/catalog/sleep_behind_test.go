package catalog

import (
	"slices"
	"testing"
	"time"

	"nyala/store/vfs"
)

func TestSleepOnAQuorum(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, CreateTable{events("events", 1, 1)})
	id := r.want(Done, EnsureRange{Table: "events", Value: day(1)}).Tablets[0]
	tablet := func() *Tablet { t, _ := r.Snapshot().Tablet(id); return t }
	m := tablet().Bootstrap
	r.want(NotReady, Sleep{Tablet: id, Rested: m[:2]})
	r.want(NotReady, Sleep{Tablet: id, Content: Content{Uncompacted: true}})
	r.want(Done, RaiseFormat{featureQuorumSleep.Format()})
	r.want(Conflict, Sleep{Tablet: id, Rested: m[:1]})
	r.want(Done, Sleep{Tablet: id, Rested: m[:2]})
	if under, _ := r.Snapshot().ReplicaTotals(); under != 1 || !tablet().IsBehind(m[2]) || tablet().IsBehind(m[0]) {
		t.Fatalf("%s is not behind, or not alone: %+v", m[2], tablet().Missed)
	}
	wakes := func(silent map[string]time.Duration, today int) bool {
		h := Heal(r.Snapshot(), Presence{Silent: silent, RepairAfter: time.Hour, Times: TimesAt(Micros(day(today)))})
		return slices.ContainsFunc(h.Commands, func(c Command) bool { return c.Kind() == KindWake })
	}
	r.want(Done, SetRetain{"events", 10 * microsPerDay})
	if wakes(map[string]time.Duration{m[2].Node: time.Minute}, 5) || wakes(nil, 20) || !wakes(nil, 5) {
		t.Fatal("want a wake exactly if the node responds and the range has not expired")
	}
	r.want(Done, Wake{Tablet: id})
	r.want(Done, Sleep{Tablet: id, Wakes: 1})
	if tablet().Missed != nil {
		t.Errorf("after a sleep with all replicas: got %+v", tablet().Missed)
	}
}

func TestUncompactedTabletIsWokenWhenNothingWaits(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{featureQuorumSleep.Format()})
	spec := events("events", 1, 1)
	spec.Retain = 10 * microsPerDay
	r.want(Done, CreateTable{spec})
	id := r.want(Done, EnsureRange{Table: "events", Value: day(1)}).Tablets[0]
	r.want(Done, Sleep{Tablet: id, Content: Content{Last: Micros(day(5)), Uncompacted: true}})
	for _, c := range []struct{ today, limit, wakes int }{{5, 100, 0}, {6, 100, 1}, {6, 2, 0}, {20, 100, 0}} {
		r.propose(SetTabletLimit{"n1", c.limit})
		table, _ := r.Snapshot().Table("events")
		if got := r.Snapshot().planCleaning(table, TimesAt(Micros(day(c.today)))); len(got) != c.wakes {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
