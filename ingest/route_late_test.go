package ingest

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"

	"nyala/offsets"
	"nyala/store/schema"
)

// dropRanges simulates retention: it permanently drops the ranges below a value.
func (w *world) dropRanges(below int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	l := *w.mu.layouts["events"]
	l.Floor = below
	for len(l.Ranges) > 0 && l.Ranges[0].Low < below {
		l.Ranges = l.Ranges[1:]
	}
	w.mu.layouts["events"] = &l
}

// lateWorld has a table whose first 300 ids are past retention.
func lateWorld(t *testing.T) *world {
	w := newWorld(t, map[string]int32{"app": 1})
	w.addTable("events", rangeTable(), 0, 0)
	w.dropRanges(300)
	return w
}

// lateIDs returns the ids of n records, without those that are late in a lateWorld.
func lateIDs(n int) map[int32][]int {
	want := ids(n)
	for i := range min(n, 300) {
		want[i] = -1
	}
	return map[int32][]int{0: want}
}

// notedOf returns the connector's progress as recorded by the dead letter tablets.
func (w *world) notedOf(connector string) (next int64) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, t := range w.mu.tablets {
		for s, n := range t.ledger.All() {
			if t.table == schema.DeadLettersTable && s.Connector == connector {
				next = max(next, n)
			}
		}
	}
	return next
}

// TestLateRecordsCreateNoRanges reads records whose ranges were dropped before they arrived.
// Depending on the settings, they become dead letters or are counted.
func TestLateRecordsCreateNoRanges(t *testing.T) {
	for _, letters := range []bool{false, true} {
		synctest.Test(t, func(t *testing.T) {
			w := lateWorld(t)
			n := w.connector(func(o *setup) { o.LateLetters = letters })
			w.produce("app", 0, 0, 1000)
			w.checkpointed(map[int32]int64{0: 1000})
			w.exactlyOnce(lateIDs(1000))
			if l, _ := w.Layout("events"); len(l.Ranges) != 7 {
				t.Errorf("%d ranges, want 7", len(l.Ranges))
			}
			late, rejected := 300, 0
			if letters {
				late, rejected = 0, 300
			}
			got := n.Status().Counters
			if got.Late != int64(late) || got.DeadLetters[Letter{"route", "range_dropped"}] != int64(rejected) {
				t.Errorf("dead letters %v: got %+v", letters, got)
			}
			rows := w.rows(schema.DeadLettersTable)
			if len(rows) != rejected || rejected > 0 && !strings.Contains(rows[0], "|route|range_dropped: ") {
				t.Errorf("LateLetters %v: got %d dead letters: %.300q", letters, len(rows), rows)
			}
			if next := w.notedOf("app"); next < 300 {
				t.Errorf("LateLetters %v: the dead letter tablets have recorded progress only up to %d, so new settings may decide late "+
					"records again", letters, next)
			}
		})
	}
}

// TestLateBelowCheckpoint starts an owner at an old checkpoint, once the rows after it have been
// dropped. Their records were rows, so they are neither dead letters nor late.
func TestLateBelowCheckpoint(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.addTable("events", rangeTable(), 0, 0)
		first := w.connector()
		w.produce("app", 0, 0, 250)
		w.checkpointed(map[int32]int64{0: 250})
		first.stop()
		w.dropRanges(300)
		n := w.connector(func(o *setup) {
			o.LateLetters = true
			o.CreateCheckpoint = func(context.Context, []offsets.Source, []int64) ([]int64, error) { return []int64{0}, nil }
		})
		w.produce("app", 0, 250, 100)
		w.checkpointed(map[int32]int64{0: 350})
		if got := n.Status().Counters; got.Records != 350 || got.Late != 0 {
			t.Errorf("got %+v, want all records read again", got)
		}
		if got := len(w.rows(schema.DeadLettersTable)); got != 50 {
			t.Errorf("got %d dead letters, want those of the 50 records above the checkpoint", got)
		}
		w.noProblems()
	})
}

// TestLateCountedOnce restarts owners, and kills a node before its checkpoint has passed the late
// records. Each is counted once, by the owner whose checkpoint passes it.
func TestLateCountedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := lateWorld(t)
		w.produce("app", 0, 0, 1000)
		w.setWrite(func(_ uint64, n int) writeFault {
			if n <= 3 {
				return writeHole
			}
			return writeWorks
		})
		small := func(o *setup) { o.ChunkRows = 50 }
		first := w.connector(small, func(o *setup) {
			o.Raise = func(ctx context.Context, to []Checkpoint) ([]offsets.Epoch, error) {
				if to[0].Next == 0 { // it only records the leader epoch
					return w.Raise(ctx, to)
				}
				return nil, errors.New("no leader")
			}
		})
		w.awaitRows(700)
		if got := first.Status().Counters; got.Restarts == 0 || got.Late != 0 {
			t.Errorf("got %+v, want no late record counted above the checkpoint", got)
		}
		first.crash()
		w.mu.Lock()
		w.mu.writes = 0
		w.mu.Unlock()
		second := w.connector(small)
		w.checkpointed(map[int32]int64{0: 1000})
		if got := second.Status().Counters; got.Restarts == 0 || got.Late != 300 {
			t.Errorf("got %+v, want 300 late records", got)
		}
		w.exactlyOnce(lateIDs(1000))
	})
}
