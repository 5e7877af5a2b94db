package catalog

import (
	"testing"
	"time"

	"nyala/store/vfs"
)

// BenchmarkHeal plans for a healthy cluster with 10,000 tablets.
func BenchmarkHeal(b *testing.B) {
	r := newReplica(b, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{4})
	spec := events("ranged", 100, 1)
	spec.RangesMax = 1000
	r.want(Done, CreateTable{spec})
	for d := range 100 {
		r.propose(EnsureRange{Table: "ranged", Value: day(d)})
	}
	view := r.Snapshot()
	for b.Loop() {
		if h := Heal(view, Presence{RepairAfter: time.Hour}); len(h.Commands) > 0 {
			b.Fatal(h.Commands)
		}
	}
}

// BenchmarkHealNewNode plans the first moves of 10,000 sleeping tablets to a new node.
func BenchmarkHealNewNode(b *testing.B) {
	r := newReplica(b, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{NewestFormat})
	spec := events("ranged", 100, 1)
	spec.RangesMax = 1000
	r.want(Done, CreateTable{spec})
	for d := range 100 {
		r.propose(EnsureRange{Table: "ranged", Value: day(d)})
	}
	r.want(Done, register(4, 4))
	view := r.Snapshot().edit()
	for i, t := range view.Tablets[1:] {
		asleep := *t
		asleep.Asleep = &Content{Closed: 9, Bytes: 2000}
		view.Tablets[i+1] = &asleep
	}
	for b.Loop() {
		if h := Heal(view, Presence{RepairAfter: time.Hour}); len(h.Commands) != movingMax {
			b.Fatal(len(h.Commands))
		}
	}
}
