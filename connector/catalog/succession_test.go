package catalog

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/store/vfs"
)

// withLargeFile returns a catalog with 1,500 tablets, and a table for direct writes.
func withLargeFile(t *testing.T) (*replica, TableID) {
	r := newReplica(t, vfs.NewMem())
	r.initialise(3)
	r.want(Done, RaiseFormat{NewestFormat})
	for i := range 6 {
		r.want(Done, CreateTable{events(fmt.Sprint("wide", i), 250, 0)})
	}
	table := r.want(Done, CreateTable{events("counters", 1, 0)}).Table
	return r, table
}

func (r *replica) write(table TableID, sequence int64) {
	r.t.Helper()
	r.want(Done, BeginWrite{Table: table, Writer: "w", Sequence: sequence, Rows: 1})
	r.want(Done, FinishWrite{Table: table, Writer: "w", Sequence: sequence, Timestamp: 1})
}

func isClosed(c <-chan struct{}) bool {
	select {
	case <-c:
		return true
	default:
		return false
	}
}

// TestDirectWritesLeaveTheViewInForce: a write copies no tablets and wakes only those who await it.
func TestDirectWritesLeaveTheViewInForce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, table := withLargeFile(t)
		before := r.Snapshot()
		awaited := make(chan *Snapshot)
		go func() {
			view, _ := r.Await(t.Context(), before.Generation+2)
			awaited <- view
		}()
		synctest.Wait()
		r.write(table, 1)

		after := <-awaited
		writes := func(s *Snapshot) int {
			written, _ := s.TableByID(table)
			return len(written.Writer("w").Writes)
		}
		if writes(before) != 0 || writes(after) != 1 {
			t.Errorf("the views have %d and %d writes, want 0 and 1", writes(before), writes(after))
		}
		if isClosed(before.Superseded()) || !after.SameExceptWriters(before) || &after.Tablets[0] != &before.Tablets[0] {
			t.Error("the write has superseded the view, or copied its tablets")
		}
		if changed := *after; changed.SameExceptWriters(after) || after.SameExceptWriters(nil) {
			t.Error("a copy, or no view at all, counts as the same view")
		}

		// A batch that starts with a write must still copy the lists that its next command changes.
		var entries []Entry
		for _, c := range []Command{BeginWrite{Table: table, Writer: "w", Sequence: 2}, register(3, 4)} {
			data, err := Encode(1, c)
			if err != nil {
				t.Fatal(err)
			}
			entries = append(entries, Entry{Index: r.Applied() + 1 + uint64(len(entries)), Term: 1, Data: data})
		}
		r.Apply(entries)
		if old, _ := after.Node("n3"); old.Incarnation != "00000003" {
			t.Errorf("an earlier view was modified: it has %s", old.Member())
		}
		if !isClosed(before.Superseded()) || !isClosed(after.Superseded()) || r.Snapshot().SameExceptWriters(after) {
			t.Error("a new incarnation has not superseded the views")
		}
	})
}

// TestLargeFileWaitsForItsLog: direct writes and checkpoints cause saves in proportion to their entries.
func TestLargeFileWaitsForItsLog(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, table := withLargeFile(t)
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan error)
		var saves atomic.Int32
		go func() { done <- r.Run(ctx, func() { saves.Add(1) }) }()
		expect := func(after time.Duration, want int32, why string) {
			t.Helper()
			time.Sleep(after)
			synctest.Wait()
			if got := saves.Swap(0); got != want {
				t.Fatalf("%s: saved %d times, want %d", why, got, want)
			}
		}
		expect(3*time.Second, 1, "new tables")

		r.write(table, 1)
		r.propose(raise(1))
		expect(9*time.Minute, 0, "a few entries")
		expect(time.Minute, 1, "old entries")

		r.write(table, 2)
		r.RequestSave()
		expect(30*time.Second, 1, "entries that pin the log")

		_, file, _ := r.Manifest()
		for i := range len(file) / fileBytesPerLog / entryHeaderBytes {
			r.propose(raise(int64(i)))
		}
		expect(30*time.Second, 1, "entries with a quarter of the file's size")

		r.want(Done, register(4, 4))
		expect(2*time.Second, 1, "a new node")
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
}
