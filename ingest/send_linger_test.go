package ingest

import (
	"context"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/store/batch"
)

// countingSender replaces a connector's Sender with one that calls visit for each entry.
func (w *world) countingSender(visit func(entry []byte)) func(*setup) {
	sender := NewSender(SenderOptions{EntryRate: 1e6, Write: func(ctx context.Context, tablet uint64, entry []byte) (Answer, error) {
		visit(entry)
		return w.write(ctx, tablet, entry)
	}})
	w.t.Cleanup(sender.Close)
	return func(o *setup) { o.Sender = sender }
}

// The 200 chunks of a backlog share a few entries, and its last rows do not wait.
func TestBacklogLingers(t *testing.T) {
	for _, c := range []struct {
		memory      int64
		least, most int64
	}{{64 << 20, 4, 8}, {1 << 20, 12, 40}} {
		synctest.Test(t, func(t *testing.T) {
			const records = 4000
			w := newWorld(t, map[string]int32{"app": 1})
			w.produce("app", 0, 0, records)
			var entries atomic.Int64
			var first, last atomic.Int64
			w.connector(w.countingSender(func([]byte) { entries.Add(1); last.Store(time.Now().UnixNano()) }), func(o *setup) {
				o.ChunkRows, o.SessionBytes = 20, c.memory
				o.Reached = func(p Point) {
					if p == Decoded { // decoding takes time, in which the queues could send
						first.CompareAndSwap(0, time.Now().UnixNano())
						time.Sleep(time.Millisecond)
					}
				}
			})
			w.awaitRows(records)
			if n, took := entries.Load(), time.Duration(last.Load()-first.Load()); n < c.least || n > c.most || took > lingerMax/2 {
				t.Errorf("%d bytes: got %d entries in %s, want %d to %d", c.memory, n, took, c.least, c.most)
			}
			w.exactlyOnce(map[int32][]int{0: ids(records)})
		})
	}
}

func TestEntriesHaveSparseColumns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		records := []*kgo.Record{{Topic: "app", Value: event(0, 0)}}
		for id := 1; id < 400; id++ {
			records = append(records, &kgo.Record{Topic: "app", Value: fmt.Appendf(nil, `{"tenant":0,"id":%d}`, id)})
		}
		w.produceRecords(records...)
		var sparse atomic.Bool
		w.connector(w.countingSender(func(entry []byte) {
			if p, err := batch.ParseSparse(entry); err == nil && p.Batch.Columns[2].Sparse != nil {
				sparse.Store(true)
			}
		}))
		w.awaitRows(len(records))
		w.noProblems()
		if !sparse.Load() {
			t.Error("no entry has a sparse column")
		}
	})
}

func TestEntriesHavePackedColumns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		var records []*kgo.Record
		for id := range 400 {
			records = append(records, &kgo.Record{Topic: "app", Value: fmt.Appendf(nil, `{"tenant":0,"id":%d,"text":"same"}`, id)})
		}
		w.produceRecords(records...)
		var packed atomic.Bool
		w.connector(w.countingSender(func(entry []byte) {
			if p, err := batch.ParseSparse(entry); err == nil && p.Batch.Columns[2].Sparse.Packed() {
				packed.Store(true)
			}
		}))
		w.awaitRows(len(records))
		w.noProblems()
		if !packed.Load() {
			t.Error("no entry has a packed column")
		}
	})
}
