package catalog

import (
	"testing"
	"time"

	"nyala/store/vfs"
)

// TestRetention simulates two weeks. Each day the oldest range is dropped as soon as it sleeps, and
// historical reads still see it for the table's history.
func TestRetention(t *testing.T) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{3})
	spec := events("events", 2, 1)
	spec.Ahead, spec.Retain, spec.History = 1, 3*microsPerDay, time.Hour
	wanted := Wanted{Tables: []TableSpec{spec}}
	table := func() *Table { t, _ := r.Snapshot().Table("events"); return t }
	r.reconcile(wanted, Micros(day(10)))
	r.reconcile(wanted, Micros(day(10)))
	for d := 11; d < 24; d++ {
		floor := int64(d-3) * microsPerDay
		r.reconcile(wanted, Micros(day(d)))
		if got := table().Floor; d > 13 && got != floor-microsPerDay {
			t.Fatalf("day %d: the floor is %s while the oldest range is awake", d, table().bound(got))
		}
		for _, p := range table().Partitions {
			for _, id := range p.Tablets {
				if p.Low < floor {
					r.want(Done, Sleep{Tablet: id})
				}
			}
		}
		before, held := r.Clock(), len(table().Partitions)
		r.reconcile(wanted, Micros(day(d)))
		if got := table().Floor; got != floor {
			t.Fatalf("day %d: got floor %s", d, table().bound(got))
		}
		if n := len(table().AsOf(int64(before)).Partitions); n != held {
			t.Errorf("day %d: a read of before the drop finds %d ranges, want %d", d, n, held)
		}
		r.now = Micros(day(d)) + 2*Micros(time.Hour/time.Microsecond)
		if n := len(table().AsOf(int64(r.now)).Partitions); n != len(table().Partitions) || n > 5 {
			t.Errorf("day %d: a read of now finds %d ranges, want %d", d, n, len(table().Partitions))
		}
		r.reconcile(wanted, r.now)
		if n := len(table().Dropped); n != 0 {
			t.Errorf("day %d: %d dropped ranges are still there after their history", d, n)
		}
	}
	r.want(BelowFloor, EnsureRange{Table: "events", Value: day(12)})
}
