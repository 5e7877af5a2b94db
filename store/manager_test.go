package store

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/batch"
	"nyala/store/vfs"
)

// group is three replicas of tablet 3 on three nodes. A log that commits immediately stands in for
// raftlog.
type group struct {
	tb       testing.TB
	managers [3]*Manager
	tablets  [3]*Tablet
	turn     chan struct{} // guards the following fields
	leader   int
	hang     chan struct{}             // proposals wait for it, if not nil
	edit     func(entry []byte) []byte // replaces each proposal, if not nil
	log      []Entry
	durable  [3]int // calls of Durable
	points   [3][Restored + 1]atomic.Int32
}

// newGroup returns a group without background compactions, because a test of flushes counts files.
func newGroup(tb testing.TB, o ManagerOptions) *group {
	tb.Helper()
	o.ManualCompactions = true
	return newCompactingGroup(tb, o)
}

func newCompactingGroup(tb testing.TB, o ManagerOptions) *group {
	tb.Helper()
	g := &group{tb: tb, turn: make(chan struct{}, 1)}
	for i := range g.managers {
		o := o
		o.FS, o.Dir, o.Replica = vfs.NewMem(), "d", fmt.Sprint("n", i)
		o.Propose = func(ctx context.Context, _ ID, entry []byte) ([]byte, error) { return g.propose(ctx, i, entry) }
		o.IsLeader = func(ID) bool { return g.leads(i) }
		o.Reached = func(p Point) { g.points[i][p].Add(1) }
		o.Durable = func(ID) {
			g.turn <- struct{}{}
			g.durable[i]++
			<-g.turn
		}
		o.Fetch = func(_ context.Context, id ID, name string, off int64) (io.ReadCloser, error) {
			var errs []error
			for _, m := range g.managers {
				f, err := m.OpenFile(id, name, off)
				if err == nil {
					return f, nil
				}
				errs = append(errs, err)
			}
			return nil, errors.Join(errs...)
		}
		var err error
		if g.managers[i], err = NewManager(o); err != nil {
			tb.Fatal(err)
		}
		if g.tablets[i], err = g.managers[i].Open(Spec{ID: 3, Table: "t", Schema: pairSchema(), History: time.Hour}); err != nil {
			tb.Fatal(err)
		}
	}
	return g
}

// checked reports whether a follower would encode the flush of the next entry.
func (g *group) checked() bool {
	next := uint64(len(g.log) + 1)
	return g.tablets[1].checks(next) || g.tablets[2].checks(next)
}

func (g *group) close() {
	for _, m := range g.managers {
		if err := m.Close(); err != nil {
			g.tb.Error(err)
		}
	}
}

func (g *group) leads(i int) bool {
	g.turn <- struct{}{}
	defer func() { <-g.turn }()
	return g.leader == i
}

func (g *group) propose(ctx context.Context, from int, entry []byte) (result []byte, err error) {
	g.turn <- struct{}{}
	hang := g.hang
	<-g.turn
	if hang != nil {
		select {
		case <-hang:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	g.turn <- struct{}{}
	defer func() { <-g.turn }()
	if g.edit != nil {
		entry = g.edit(entry)
	}
	g.tablets[g.leader].Stamp(entry)
	e := Entry{Index: uint64(len(g.log) + 1), Term: 1, Data: entry}
	g.log = append(g.log, e)
	for i, t := range g.tablets {
		r := t.Apply([]Entry{e})[0]
		if i == from {
			result = r
		}
	}
	return result, nil
}

func (g *group) write(values ...int64) Result {
	g.tb.Helper()
	b, err := g.propose(context.Background(), 0, pairs(batch.Upsert, values...))
	if err != nil {
		g.tb.Fatal(err)
	}
	r, err := ParseResult(b)
	if err != nil || r.Outcome != Applied {
		g.tb.Fatalf("got %+v %v", r, err)
	}
	return r
}

// equal waits until all replicas have committed this many rowsets, and compares them.
func (g *group) equal(rowsets int) {
	g.tb.Helper()
	time.Sleep(time.Second) // backoff of copies that started too early
	synctest.Wait()
	first := g.tablets[0].Status()
	g.turn <- struct{}{}
	defer func() { <-g.turn }()
	for i, t := range g.tablets {
		s := t.Status()
		if s.Hash != first.Hash || s.Durable != first.Durable || s.Rows != first.Rows || s.RowSets != rowsets || s.Frozen != 0 ||
			s.Fault != nil {
			g.tb.Fatalf("replica %d: %+v\nreplica 0: %+v", i, s, first)
		}
		if g.durable[i] < rowsets { // idle tablets report it too
			g.tb.Fatalf("replica %d told %d times how far it is durable, want %d", i, g.durable[i], rowsets)
		}
	}
}

func TestFlushBySizeAndAge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushBytes: 20_000, FlushAge: time.Minute, MemoryBytes: 1 << 30})
		defer g.close()
		var values []int64
		for i := range int64(1500) {
			values = append(values, i, i)
		}
		g.write(values...)
		g.equal(1)
		g.write(1, 5)
		time.Sleep(50 * time.Second)
		g.equal(1)
		time.Sleep(20 * time.Second)
		g.equal(2)
		time.Sleep(2 * time.Hour) // an idle tablet is left alone
		g.equal(2)
		if used := g.managers[1].Budget().Used(); used > 100<<10 {
			t.Fatalf("%d bytes in use", used)
		}
	})
}

// Tablets that start filling together flush at different times, and stay staggered.
func TestFlushesAreStaggered(t *testing.T) {
	const most = 1 << 20
	for _, n := range []int{4, 16, 64} {
		var at []int64
		for id := range n {
			at = append(at, firstFlush(ID(id+5), most))
		}
		slices.Sort(at)
		for i, a := range at {
			next := at[0] + most
			if i+1 < n {
				next = at[i+1]
			}
			if a < most/8 || a > most || next-a < most/int64(4*n) {
				t.Errorf("of %d tablets one is full at %d of %d bytes, and the next at %d", n, a, most, next)
			}
		}
	}
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushBytes: 20_000, FlushAge: time.Hour, MemoryBytes: 1 << 30})
		defer g.close()
		first, key := firstFlush(3, 20_000), int64(0)
		write := func(rowsets int) {
			t.Helper()
			for g.tablets[0].Status().RowSets < rowsets {
				key++
				if key > 10_000 {
					t.Fatalf("no rowset %d", rowsets)
				}
				g.write(key, key)
				synctest.Wait()
			}
			g.equal(rowsets)
		}
		want := func(what string, size int64) {
			t.Helper()
			for i, tb := range g.tablets {
				if got := tb.mu.mem.flushAt; got != size {
					t.Errorf("replica %d, %s: full at %d bytes, want %d", i, what, got, size)
				}
			}
		}
		want("new", first)
		write(1)
		want("after a flush for its size", 20_000)
		write(2)
		want("after another", 20_000)
		g.write(0, 0)
		if err := g.managers[1].Flush(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		want("after a checkpoint", first)
		g.equal(3)
		write(4)
		want("after a flush for its size", 20_000)
		g.write(0, 0)
		time.Sleep(2 * time.Hour)
		g.equal(5)
		want("after a flush for its age", first)
	})
}

func TestFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{})
		defer g.close()
		r := g.write(1, 1)
		if err := g.managers[2].Flush(t.Context(), 3); err != nil { // on a follower
			t.Fatal(err)
		}
		if d := g.tablets[2].Durable(); d.Index <= r.Index {
			t.Fatalf("durable %d", d.Index)
		}
		g.equal(1)
		if err := g.managers[0].Flush(t.Context(), 4); err == nil {
			t.Fatal("checkpoint of a tablet that is not there")
		}
	})
}

// The next leader commits a Freeze whose leader was lost. A duplicate Commit has no effect.
func TestNewLeaderCommitsPendingFlush(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: time.Hour})
		defer g.close()
		g.write(1, 1)
		freeze := freezeCommand{}.entry()
		hang := make(chan struct{})
		g.turn <- struct{}{}
		g.hang = hang
		<-g.turn
		e := Entry{Index: uint64(len(g.log) + 1), Term: 1, Data: freeze}
		batch.Stamp(freeze, 5)
		g.log = append(g.log, e)
		for _, tb := range g.tablets {
			tb.Apply([]Entry{e})
		}
		synctest.Wait() // node 0 hangs in its proposal
		g.turn <- struct{}{}
		g.leader, g.hang = 1, nil
		<-g.turn
		time.Sleep(2 * time.Second) // the tick of node 1
		g.equal(1)
		close(hang) // the old leader's proposal finally arrives
		g.equal(1)
	})
}

// A blocked request for memory triggers a flush of the largest MemRowSet, and waits for it.
func TestBackPressure(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{MemoryBytes: 400_000, FlushBytes: 1 << 30, FlushAge: time.Hour})
		defer g.close()
		b := g.managers[0].Budget()
		if err := b.Acquire(t.Context(), 100_000); err != nil {
			t.Fatal(err)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := b.Acquire(ctx, 350_000); !errors.Is(err, context.DeadlineExceeded) && err != nil {
			t.Fatal(err)
		} else if err == nil {
			b.Release(350_000)
		}
		var values []int64
		for i := range int64(12_000) {
			values = append(values, i, i)
		}
		g.write(values...)
		if err := b.Acquire(t.Context(), 90_000); err != nil {
			t.Fatal(err)
		}
		g.equal(1)
		b.Release(190_000)
		if b.Used() > 100<<10 {
			t.Fatalf("%d bytes in use", b.Used())
		}
	})
}

// Closing waits for neither a leader nor a scan. Dropping leaves no files.
func TestCloseDuringWork(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: time.Second})
		g.write(1, 1)
		g.turn <- struct{}{}
		g.hang = make(chan struct{})
		<-g.turn
		time.Sleep(3 * time.Second)
		sc, err := g.tablets[0].Scan(ScanOptions{})
		if err != nil {
			t.Fatal(err)
		}
		g.close()
		if b, err := sc.Next(); err != nil || b.Rows != 1 {
			t.Fatal(b, err)
		}
		if err := sc.Close(); err != nil {
			t.Fatal(err)
		}
		for _, m := range g.managers {
			if used := m.Budget().Used(); used != 0 {
				t.Errorf("%d bytes in use after Close", used)
			}
			if _, err := m.Open(Spec{ID: 3, Schema: pairSchema()}); err == nil {
				t.Error("opened a tablet of a closed store")
			}
		}
	})
}

func TestDrop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{})
		defer g.close()
		g.write(1, 1)
		if err := g.managers[0].Flush(t.Context(), 3); err != nil {
			t.Fatal(err)
		}
		m := g.managers[0]
		if _, err := m.Open(Spec{ID: 3, Schema: pairSchema()}); err == nil {
			t.Fatal("opened twice")
		}
		if err := m.Drop(3); err != nil {
			t.Fatal(err)
		}
		if names, err := m.options.FS.List("d"); err != nil || len(names) != 0 {
			t.Fatal(names, err)
		}
		if err := errors.Join(m.Drop(3), m.CloseTablet(3)); err != nil {
			t.Fatal(err)
		}
		again, err := m.Open(Spec{ID: 3, Schema: pairSchema()})
		if err != nil || again.Durable().Index != 0 {
			t.Fatal(again, err)
		}
	})
}

// A tablet whose disk hangs commits no flush, but keeps applying entries and serving reads.
func TestOneNodeHangs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		mem := vfs.NewMem()
		faulty := vfs.NewFaulty(mem)
		m, err := NewManager(ManagerOptions{FS: faulty, Dir: "d"})
		if err != nil {
			t.Fatal(err)
		}
		tab, err := m.Open(Spec{ID: 3, Schema: pairSchema()})
		if err != nil {
			t.Fatal(err)
		}
		free := make(chan struct{})
		faulty.Add(vfs.Rule{Op: vfs.OpSync, Hang: free, Count: 1})
		for i, data := range [][]byte{pairs(batch.Upsert, 1, 1), freezeCommand{}.entry(), pairs(batch.Upsert, 1, 2, 2, 2)} {
			tab.Apply([]Entry{{Index: uint64(i + 1), Term: 1, Data: data}})
		}
		synctest.Wait()
		s := &single{tab, t}
		if got := s.rows(ScanOptions{Ordered: true}); got != "1=2 2=2 " {
			t.Fatal(got)
		}
		if st := tab.Status(); st.Frozen != 1 || st.Rows != 2 {
			t.Fatalf("%+v", st)
		}
		close(free)
		if err := m.Close(); err != nil {
			t.Fatal(err)
		}
	})
}

// Memory pressure lasts while a Freeze is proposed. That must not flush the next MemRowSet too.
func TestPressureFlushesAMemRowSetOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g := newGroup(t, ManagerOptions{FlushAge: time.Hour})
		defer g.close()
		g.write(1, 1)
		hang := make(chan struct{})
		g.hang = hang
		for range 2 {
			g.managers[0].relievePressure()
			synctest.Wait()
		}
		close(hang)
		g.equal(1)
		g.write(2, 2)
		time.Sleep(time.Minute)
		g.equal(1)
	})
}
