package catalog

import (
	"slices"
	"testing"

	"nyala/offsets"
	"nyala/store/vfs"
)

// limitedCatalog has the tables events and other, and a limit of 4 tablets on one node.
func limitedCatalog(t *testing.T) *replica {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{7})
	r.want(Done, CreateTable{events("events", 1, 1)})
	r.want(Done, CreateTable{events("other", 1, 1)})
	r.want(Done, SetTabletLimit{"n2", 4})
	return r
}

func TestTabletLimitHoldsBackOldRanges(t *testing.T) {
	r, now := limitedCatalog(t), Micros(day(100))
	ensure := func(code Code, table string, d int) Result {
		t.Helper()
		return r.want(code, EnsureRange{Table: table, Value: day(d), Scheduled: true, Bounded: now})
	}
	first := ensure(Done, "events", 1).Tablets[0]
	r.want(Done, Sleep{Tablet: first})
	second := ensure(Done, "events", 2).Tablets[0]
	ensure(Done, "events", 3)
	ensure(Done, "events", 4) // the system group is the fourth
	ensure(Conflict, "events", 5)
	if code := r.ask(day(5), 100); code != RangesFull {
		t.Errorf("a record at the limit: got %s, want it to wait", code)
	}
	r.want(Conflict, Wake{Tablet: first, Bounded: now})
	r.want(Done, Sleep{Tablet: second})
	r.want(Done, Wake{Tablet: first, Bounded: now})

	ensure(Done, "events", 100) // a current range
	ensure(Done, "other", 1)    // a table's only old range
	ensure(Conflict, "other", 2)
	r.want(Done, Wake{Tablet: second}) // for a repair
}

func TestEarlySleepCountsUntilTheCheckpointPasses(t *testing.T) {
	r, source := limitedCatalog(t), offsets.Source{Connector: "app"}
	r.want(Done, SetConnector{Name: "app", Table: "events", Settings: "a", Desired: Running})
	r.want(Done, CreateCheckpoints{[]Checkpoint{{source, 3}}})
	for d, next := range []int64{3, 9, 7} {
		id := r.want(Done, EnsureRange{Table: "events", Value: day(d), Scheduled: true}).Tablets[0]
		r.want(Done, Sleep{Tablet: id, Ahead: []Checkpoint{{source, next}}})
	}
	r.want(Done, ChangeSettings{"app", 2, "b"})
	r.want(Done, SettleSettings{Connector: "app", Version: 2})
	if k, _ := r.Snapshot().Connector("app"); !slices.Equal(k.InForce().From, []Position{{Next: 9}}) {
		t.Errorf("the new settings start at %v, want 9, after the stored records", k.InForce().From)
	}
	table, _ := r.Snapshot().Table("events")
	drop := func(code Code, ranges int) {
		t.Helper()
		r.want(code, DropRanges{Table: "events", Below: table.Partitions[ranges-1].High})
	}
	drop(Done, 1)
	r.want(Done, RaiseCheckpoints{[]Checkpoint{{source, 8}}})
	drop(TableInUse, 2)
	r.want(Done, RaiseCheckpoints{[]Checkpoint{{source, 9}}})
	drop(Done, 3)
}
