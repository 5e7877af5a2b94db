package store

import (
	"math"
	"math/rand/v2"
	"testing"

	"nyala/store/batch"
	"nyala/store/rowset"
	"nyala/store/schema"
	"nyala/store/vfs"
)

// lifetimes is a tablet whose rows have an id and a time.
type lifetimes struct {
	single
	tb    *testing.T
	reads *readCounter
}

func newLifetimes(t *testing.T) *lifetimes {
	reads := &readCounter{FS: vfs.NewMem()}
	m, err := NewManager(ManagerOptions{FS: reads, Dir: "d"})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { m.cancel(); <-m.done })
	tablet, err := m.load(Spec{ID: 1, Schema: &schema.Schema{Version: 1, Key: []int{0}, Buckets: 1, Columns: []schema.Column{
		{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}},
		{ID: 2, Name: "ends", Type: schema.Type{Kind: schema.Timestamp}, Nullable: true},
	}}}, 0)
	if err != nil {
		t.Fatal(err)
	}
	return &lifetimes{single{Tablet: tablet}, t, reads}
}

// set writes rows. A negative time is null.
func (l *lifetimes) set(ids []int, time func(id int) int64) {
	b, w := batch.NewBuilder(l.Schema().Columns, len(ids)), &batch.Write{Header: batch.Header{Kind: batch.KindWrite}}
	for i, id := range ids {
		at := time(id)
		b.Columns[0].AppendInt(int64(id))
		b.Columns[1].AppendValue(schema.Value{Int: at, Null: at < 0})
		w.Refs = append(w.Refs, batch.Ref{Row: uint32(i)})
	}
	w.Op, w.Batches = batch.Upsert, []batch.Batch{b.View()}
	applyNow(l.tb, l.Tablet, batch.AppendWrite(nil, w))
}

// search counts the rows below a bound, and those without a time.
func (l *lifetimes) search(o ScanOptions, bound int64) (counts [2]int) {
	for i, p := range []rowset.Predicate{{Op: rowset.Less, Values: []schema.Value{{Int: bound}}}, {Op: rowset.IsNull}} {
		p.Column = 2
		o.Columns, o.Where = []schema.ColumnID{1, 2}, []rowset.Predicate{p}
		var err error
		if counts[i], err = l.count(o); err != nil {
			l.tb.Fatal(err)
		}
	}
	return counts
}

func TestRecurringScanSkipsPagesWhoseMatchesAreDead(t *testing.T) {
	const rows = 30_000
	l, recurring := newLifetimes(t), ScanOptions{Recurring: true}
	l.set(ids(0, rows, 1), func(id int) int64 { return int64(id%500) - 1 })
	flushNow(t, l.Tablet)
	for first := range 2 { // the nulls, and the times of 0
		l.set(ids(first, rows, 500), func(int) int64 { return math.MaxInt32 })
		flushNow(t, l.Tablet)
	}
	l.search(recurring, 1)
	l.set([]int{rows}, func(int) int64 { return 0 })
	read, cache := l.reads.bytes.Load(), l.manager.budget.Cache()
	got := l.search(recurring, 1)
	read = l.reads.bytes.Load() - read
	if got != [2]int{1, 0} || read != 0 || l.manager.budget.Cache().Hits != cache.Hits {
		t.Errorf("got %d rows after reading %d bytes, want only the new row, without using a page", got, read)
	}
}

func TestRecurringScanFindsTheSameRowsAtAnyTime(t *testing.T) {
	const rows, span = 4500, 100_000
	l, r := newLifetimes(t), rand.New(rand.NewPCG(1, 2))
	rare := ids(0, rows, 409) // only these ever match, so that the floor of a block often changes
	l.set(ids(0, rows, 1), func(int) int64 { return span })
	for step := range 60 {
		l.set(rare[r.IntN(len(rare)):], func(int) int64 { return r.Int64N(span) - span/10 })
		if step%7 == 3 {
			flushNow(t, l.Tablet)
		}
		for range 4 {
			at, bound := max(1, l.LastTimestamp()-r.Int64N(8)), r.Int64N(span)
			if got, want := l.search(ScanOptions{At: at, Recurring: true}, bound), l.search(ScanOptions{At: at}, bound); got != want {
				t.Fatalf("step %d: got %d rows below %d as of %d, want %d", step, got, bound, at, want)
			}
		}
	}
}
