package ingest

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// A segment asserts that its tablet has received all rows since the previous segment. So an owner
// that dropped records must send nothing more: the next owner's rows would be discarded as
// duplicates.

// endSession cancels the session's context before its owners are stopped, as on a failing node.
func (n *node) endSession() {
	n.Connector.mu.Lock()
	defer n.Connector.mu.Unlock()
	if s := n.Connector.mu.session; s != nil {
		s.cancel()
	}
}

// produceEach produces a record for each id, each in its own poll.
func (w *world) produceEach(ids []int) {
	for _, id := range ids {
		w.produce("app", 0, id, 1)
		time.Sleep(time.Second)
	}
}

func TestSessionEndsWhileRangeIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.addTable("events", rangeTable(), 0, 0)
		n := w.connector(func(o *setup) { o.Acquire = w.acquireAtOnce })
		w.produce("app", 0, 0, 1)
		w.checkpointed(map[int32]int64{0: 1})
		w.setNoRange(errors.New("three nodes are needed"))
		want := append(ids(20), 500)
		var records []*kgo.Record
		for _, id := range want[1:] {
			records = append(records, &kgo.Record{Topic: "app", Value: event(0, id)})
		}
		w.produceRecords(records...)
		w.await("a reason", func() bool { return n.partition(0).Held })
		behind := ids(40)[20:]
		w.produceEach(behind)
		n.endSession()
		time.Sleep(time.Second)
		w.setNoRange(nil)
		w.checkpointed(map[int32]int64{0: 41})
		w.exactlyOnce(map[int32][]int{0: append(want, behind...)})
	})
}

func TestSessionEndsWhileMemoryIsAwaited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		var waited atomic.Bool
		n := w.connector(func(o *setup) {
			o.Acquire = func(ctx context.Context, bytes int64) error {
				if waited.Swap(true) {
					return w.acquireAtOnce(ctx, bytes)
				}
				<-ctx.Done()
				return ctx.Err()
			}
		})
		w.produce("app", 0, 0, 10)
		w.await("a wait for memory", waited.Load)
		w.produceEach(ids(20)[10:])
		n.endSession()
		w.checkpointed(map[int32]int64{0: 20})
		w.exactlyOnce(map[int32][]int{0: ids(20)})
	})
}

// acquireAtOnce ignores the context, because it never waits.
func (w *world) acquireAtOnce(_ context.Context, n int64) error {
	return w.acquire(context.Background(), n)
}

func TestWriteIsCancelled(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		var cancelled atomic.Bool
		w.setWrite(func(uint64, int) writeFault {
			if cancelled.Swap(true) {
				return writeWorks
			}
			return writeCancelled
		})
		n := w.connector()
		w.produce("app", 0, 0, 10)
		w.await("a cancelled write", cancelled.Load)
		w.produceEach(ids(40)[10:])
		n.Restart()
		w.checkpointed(map[int32]int64{0: 40})
		w.exactlyOnce(map[int32][]int{0: ids(40)})
	})
}
