package read

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/read/query"
	"nyala/store"
	"nyala/store/schema"
	"nyala/store/vfs"
)

const (
	commitTime = 4 * time.Millisecond // latency of a proposal
	day        = 24 * int64(time.Hour/time.Microsecond)
)

// logs is the node that reads see: a catalog, and each tablet's leader and local replica. It counts
// proposals. Settling a timestamp does not call the unimplemented methods.
type logs struct {
	Node
	t        *testing.T
	catalog  *catalog.Catalog
	commands sync.Mutex // one command at a time
	entries  uint64     // of the catalog; guarded by commands

	mu         sync.Mutex
	told       int                      // how often a timestamp was written to the catalog's log
	proposed   map[catalog.TabletID]int // entries that reads proposed
	leaders    map[catalog.TabletID]*store.Tablet
	here       map[catalog.TabletID]*store.Tablet
	leaderless map[catalog.TabletID]bool // has no leader
	late       map[catalog.TabletID]bool // the local replica applies no new entries
	elsewhere  map[catalog.TabletID]bool // it has no local replica
	close      func()                    // stops the node's goroutines for reads
}

// newLogs creates a Reader and a table with 2 tablets, or 2 for each day.
func newLogs(t *testing.T, ranges bool) (*logs, *Reader) {
	var tablets [2]*store.Manager
	for i := range tablets {
		m, err := store.NewManager(store.ManagerOptions{FS: vfs.NewMem(), Dir: "d"})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { m.Close() })
		tablets[i] = m
	}
	c, err := catalog.Open(catalog.Options{FS: vfs.NewMem(), Dir: "c"})
	if err != nil {
		t.Fatal(err)
	}
	l := &logs{t: t, catalog: c, proposed: map[catalog.TabletID]int{}, leaders: map[catalog.TabletID]*store.Tablet{},
		here: map[catalog.TabletID]*store.Tablet{}, leaderless: map[catalog.TabletID]bool{}, late: map[catalog.TabletID]bool{},
		elsewhere: map[catalog.TabletID]bool{}}
	now := time.Now().UnixMicro()
	l.command(now, catalog.InitCluster{Name: "c", ID: "1", System: []catalog.Member{{Node: "n1", Incarnation: "1"}}})
	l.command(now, catalog.RegisterNode{Name: "n1", Incarnation: "1", Cluster: "1", Peer: "p:1", HTTP: "h:1"})
	s := &schema.Schema{Version: 1, Key: []int{0, 1}, Hash: []int{0}, Buckets: 2, Columns: []schema.Column{
		{ID: 1, Name: "id", Type: schema.Type{Kind: schema.Int64}}, {ID: 2, Name: "at", Type: schema.Type{Kind: schema.Timestamp}}}}
	if ranges {
		s.Range = &schema.Range{Column: 1, Every: day}
	}
	l.command(now, catalog.CreateTable{Spec: catalog.TableSpec{Name: "events", Schema: s, Replicas: 1}.WithDefaults()})
	if ranges {
		l.command(now, catalog.EnsureRange{Table: "events", Value: 0})
	}
	table, _ := c.Snapshot().Table("events")
	for _, id := range AllTablets(table) {
		for i, m := range tablets {
			tablet, err := m.Open(store.Spec{ID: store.ID(id), Table: "events", Schema: s, Begin: int64(table.Created)})
			if err != nil {
				t.Fatal(err)
			}
			[]map[catalog.TabletID]*store.Tablet{l.leaders, l.here}[i][id] = tablet
		}
	}
	time.Sleep(time.Second) // nothing is as old as the table
	ctx, cancel := context.WithCancel(context.Background())
	l.close = cancel
	var work sync.WaitGroup
	t.Cleanup(work.Wait)
	t.Cleanup(cancel)
	return l, New(Options{Node: l, Budget: tablets[0].Budget(), Now: time.Now, Logger: slog.New(slog.DiscardHandler),
		Go: func(f func(context.Context)) { work.Go(func() { f(ctx) }) }})
}

// Asleep implements Node.
func (l *logs) Asleep(catalog.TabletID) (*store.Tablet, error) { return nil, nil }

// command applies a catalog command, stamped with its proposer's clock.
func (l *logs) command(at int64, c catalog.Command) {
	l.commands.Lock()
	defer l.commands.Unlock()
	data, err := catalog.Encode(catalog.Micros(at), c)
	if err != nil {
		l.t.Fatal(err)
	}
	l.entries++
	r, err := catalog.ParseResult(l.catalog.Apply([]catalog.Entry{{Index: l.entries, Term: 1, Data: data}})[0])
	if err == nil {
		err = r.Err()
	}
	if err != nil {
		l.t.Fatal(err)
	}
}

// write makes a tablet acknowledge an entry with that timestamp, and returns the result.
func (l *logs) write(id catalog.TabletID, at int64) []byte {
	return l.apply(id, store.AdvanceEntry(at))
}

func (l *logs) apply(id catalog.TabletID, data []byte) []byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	tablet := l.leaders[id]
	tablet.Stamp(data)
	e := store.Entry{Index: tablet.Status().Applied + 1, Term: 1, Data: data}
	if !l.late[id] {
		l.here[id].Apply([]store.Entry{e})
	}
	return tablet.Apply([]store.Entry{e})[0]
}

func (l *logs) Catalog() *catalog.Snapshot { return l.catalog.Snapshot() }
func (l *logs) Clock() int64               { return int64(l.catalog.Clock()) }

func (l *logs) Barrier(_ context.Context, at int64) (*catalog.Snapshot, error) {
	l.mu.Lock()
	l.told++
	l.command(at, catalog.Barrier(catalog.Member{Node: "n1", Incarnation: "1"}))
	l.mu.Unlock()
	time.Sleep(commitTime)
	return l.catalog.Snapshot(), nil
}

func (l *logs) Replica(id catalog.TabletID) (Replica, bool) {
	return Replica{Tablet: l.here[id]}, !l.elsewhere[id]
}

func (l *logs) Propose(ctx context.Context, id catalog.TabletID, entry []byte) ([]byte, error) {
	l.mu.Lock()
	leaderless := l.leaderless[id]
	if !leaderless {
		l.proposed[id]++
	}
	l.mu.Unlock()
	if leaderless {
		return nil, errors.New("no leader")
	}
	time.Sleep(commitTime / 2) // in each direction
	out := l.apply(id, entry)
	time.Sleep(commitTime / 2)
	return out, nil
}

// isolate removes or reinstates a tablet's leader.
func (l *logs) isolate(id catalog.TabletID, leaderless bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.leaderless[id] = leaderless
}

// settle settles a time, and returns it.
func (l *logs) settle(r *Reader, at int64) *Settled {
	l.t.Helper()
	s, err := r.Settle(l.t.Context(), "events", at, AllTablets)
	if err != nil {
		l.t.Fatal(err)
	}
	return s
}

// spent returns the entries that reads have written since the last call: the catalog's, then each
// tablet's.
func (l *logs) spent() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	table, _ := l.catalog.Snapshot().Table("events")
	out := []int{l.told}
	for _, id := range AllTablets(table) {
		out = append(out, l.proposed[id])
	}
	l.told, l.proposed = 0, map[catalog.TabletID]int{}
	return fmt.Sprint(out)
}

func (l *logs) want(what, spent string) {
	l.t.Helper()
	if got := l.spent(); got != spent {
		l.t.Errorf("%s: left entries %s, want %s", what, got, spent)
	}
}

// tablets returns the table's two initial tablets.
func (l *logs) tablets() (a, b catalog.TabletID) {
	table, _ := l.catalog.Snapshot().Table("events")
	all := AllTablets(table)
	return all[0], all[1]
}

// A final timestamp writes no log entry, however often it is requested.
func TestFinalTimesWriteNoEntries(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, r := newLogs(t, true)
		a, b := l.tablets()
		l.elsewhere[b] = true
		first := l.settle(r, 0)
		l.want("a read of now", "[1 1 1]")
		if now := time.Now().UnixMicro(); first.Timestamp > now || first.Timestamp < now-commitTime.Microseconds() {
			t.Errorf("a read at %d is of %d", now, first.Timestamp)
		}
		for _, at := range []int64{first.Timestamp, first.Timestamp - 1, first.Timestamp} {
			if s := l.settle(r, at); s.Timestamp != at || len(s.Tablets) != 2 {
				t.Errorf("a read of %d returns %+v", at, s)
			}
		}
		l.want("reads of the same time and of an earlier one", "[0 0 0]")

		time.Sleep(time.Second)
		at := first.Timestamp + 1
		l.settle(r, at)
		l.want("a read of a later time", "[1 1 1]")
		l.late[a] = true
		late := l.settle(r, 0).Timestamp
		l.spent()
		l.settle(r, late)
		l.want("a read of a time that the replica here has not reached, although its tablet has", "[0 0 0]")
	})
}

// A range created after a read begins after the read's timestamp, even if all existing tablets had
// already reached it.
func TestLaterRangesBeginLater(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, r := newLogs(t, true)
		a, b := l.tablets()
		begun := time.Now().UnixMicro()
		time.Sleep(time.Minute)
		at := time.Now().UnixMicro() - 1
		l.write(a, at)
		l.write(b, at)
		l.settle(r, at)
		l.command(begun, catalog.EnsureRange{Table: "events", Value: day}) // by a node whose clock is behind
		table, _ := l.catalog.Snapshot().Table("events")
		if p, _ := table.Partition(day); int64(p.Created) < at {
			t.Errorf("a range begins at %d, after a read of %d", p.Created, at)
		}
	})
}

// A read at now sees everything acknowledged before it, whatever the clocks and replicas say.
func TestNowIsAfterAllThatWasAcknowledged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, r := newLogs(t, false)
		a, b := l.tablets()
		ahead := time.Now().Add(10 * time.Second).UnixMicro() // the clock of a leader
		l.write(a, ahead)
		l.late[a] = true // the local replica is ahead of now, and lacks the next entry
		l.write(a, ahead+5)
		s := l.settle(r, 0)
		if s.Timestamp < ahead+5 {
			t.Errorf("a read of %d misses an entry of %d", s.Timestamp, ahead+5)
		}
		if last := l.leaders[b].LastTimestamp(); last < s.Timestamp {
			t.Errorf("a read is of %d, and a tablet may still get rows from %d on", s.Timestamp, last)
		}
		l.want("a read of a table whose tablets differ", "[0 1 2]")
		if _, err := r.Settle(t.Context(), "events", ahead+int64(time.Minute/time.Microsecond), AllTablets); err == nil {
			t.Error("a read of a time that no clock shows was allowed")
		}
	})
}

// A tablet that sleeps when a read queries its last timestamp, and is awake in the next iteration,
// is queried again: it may have rows from a leader whose clock is ahead.
func TestTabletsWokenMeanwhileAreAdvanced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, r := newLogs(t, true)
		a, b := l.tablets()
		ahead := time.Now().Add(10 * time.Second).UnixMicro()
		l.write(a, ahead)
		l.isolate(a, true)
		l.isolate(b, true) // the read waits for this one
		go func() {
			time.Sleep(time.Second)
			l.command(0, catalog.Sleep{Tablet: a, Content: catalog.Content{Closed: 1, Last: catalog.Micros(ahead)}})
			time.Sleep(time.Second)
			l.command(0, catalog.Wake{Tablet: a})
			l.isolate(a, false)
			l.isolate(b, false)
		}()
		if s := l.settle(r, 0); s.Timestamp < ahead {
			t.Errorf("a read of %d misses an entry of %d", s.Timestamp, ahead)
		}
	})
}

// A backfill creates and wakes tablets all the time. A read does not wait for it to end.
func TestReadSettlesDuringBackfill(t *testing.T) {
	for _, wakes := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			const ranges = 40
			l, r := newLogs(t, true)
			a, b := l.tablets()
			create := func(i int) {
				l.command(0, catalog.EnsureRange{Table: "events", Value: int64(i+1) * day, Scheduled: true})
			}
			for i := range catalog.TabletID(2 * ranges) {
				l.leaders[b+1+i], l.late[b+1+i], l.elsewhere[b+1+i] = l.leaders[a], true, true
				if wakes {
					create(int(i) / 2)
					l.command(0, catalog.Sleep{Tablet: b + 1 + i, Content: catalog.Content{Closed: 1}})
				}
			}
			l.late[a] = true
			var backfill sync.WaitGroup
			defer backfill.Wait()
			backfill.Go(func() {
				for i := range ranges {
					time.Sleep(commitTime * 3 / 4)
					create(i)
					l.command(0, catalog.Wake{Tablet: b + 1 + catalog.TabletID(2*i)})
				}
			})
			began := time.Now()
			s := l.settle(r, 0)
			if took := time.Since(began); took > 4*commitTime {
				t.Errorf("wakes %v: the read took %v, want at most four round trips", wakes, took)
			}
			if clock := l.Clock(); clock < s.Timestamp {
				t.Errorf("wakes %v: a read is of %d, and a tablet may still be woken at %d", wakes, s.Timestamp, clock)
			}
		})
	}
}

// A tablet that was woken before a read, which this node learns only during it, may have
// acknowledged rows from a leader whose clock is ahead.
func TestReadCoversTabletWokenBeforeIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, r := newLogs(t, true)
		a, _ := l.tablets()
		l.command(0, catalog.Sleep{Tablet: a, Content: catalog.Content{Closed: 1}})
		ahead := time.Now().Add(10 * time.Second).UnixMicro()
		l.write(a, ahead)
		time.AfterFunc(commitTime/2, func() { l.command(0, catalog.Wake{Tablet: a}) })
		if s := l.settle(r, 0); s.Timestamp < ahead {
			t.Errorf("a read of %d misses an entry of %d", s.Timestamp, ahead)
		}
	})
}

// A count does not wait for a tablet that is woken after its timestamp was settled.
func TestCountUsesTheSettledView(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, r := newLogs(t, true)
		a, b := l.tablets()
		for _, id := range []catalog.TabletID{a, b} {
			l.command(0, catalog.Sleep{Tablet: id, Content: catalog.Content{Closed: 1, Rows: 5}})
		}
		r.Scanned = func(int) {}
		rows, err := r.Rows(t.Context(), "events", query.Request{Count: true})
		if err != nil {
			t.Fatal(err)
		}
		defer rows.Stream.Close()
		l.command(0, catalog.Wake{Tablet: a})
		l.write(a, rows.Timestamp) // its replica has no rows
		total := 0
		for got, err := rows.Stream.Next(); err == nil; got, err = rows.Stream.Next() {
			total += got.Rows
		}
		if total != 10 {
			t.Errorf("got %d rows, want the 10 that the catalog had", total)
		}
	})
}

// A read at now is repeatable, even if it touches no tablet and this node's clock is before the
// table's creation.
func TestClockBeforeTable(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, r := newLogs(t, true)
		r.Now = func() time.Time { return time.Now().Add(-time.Minute) }
		none := func(*catalog.Table) []catalog.TabletID { return nil }
		first, err := r.Settle(t.Context(), "events", 0, none)
		if err == nil {
			_, err = r.Settle(t.Context(), "events", first.Timestamp, none)
		}
		if err != nil {
			t.Error(err)
		}
	})
}
