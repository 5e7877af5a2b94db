package ingest

import (
	"context"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

func (n *node) firstOwner() *owner {
	n.Connector.mu.Lock()
	defer n.Connector.mu.Unlock()
	return n.Connector.mu.session.owner(topicPartition{"app", 0})
}

// poll passes the owner of partition 0 one record at the given offset.
func (n *node) poll(id int, offset int64) {
	o, r := n.firstOwner(), &kgo.Record{Topic: "app", Value: event(0, id), Offset: offset, LeaderEpoch: -1, Timestamp: time.Now()}
	o.session.queue(o, &kgo.FetchPartition{Records: []*kgo.Record{r}, HighWatermark: offset + 1})
}

// stalledTablet returns a table of one tablet that has record 0, takes no write until resume is
// called, and has record 1 in flight.
func stalledTablet(t *testing.T) (w *world, n *node, resume func()) {
	w = newWorld(t, map[string]int32{"app": 1})
	s := eventTable()
	s.Buckets = 1
	w.addTable("events", s, -everything, everything)
	n = w.connector()
	w.produce("app", 0, 0, 1)
	w.checkpointed(map[int32]int64{0: 1})
	var up atomic.Bool
	w.setWrite(func(uint64, int) writeFault {
		if up.Load() {
			return writeWorks
		}
		return writeFails
	})
	w.produceEach([]int{1})
	return w, n, func() { up.Store(true) }
}

// TestOffsetJump: the entry that crosses a jump of over 2^32 offsets must not cover queued rows.
func TestOffsetJump(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, n, resume := stalledTablet(t)
		w.produceEach(ids(10)[2:])
		for i, offset := range []int64{5e9, 5e9 + 1, 8e9, 11e9, 1 << 60} {
			n.poll(10+i, offset)
		}
		time.Sleep(time.Second)
		resume()
		time.Sleep(10 * time.Second)
		if rows := len(w.rows("events")); rows != 15 || w.checkpoint(0) != 1<<60+1 {
			t.Errorf("got %d rows and the checkpoint %d, want 15 and %d", rows, w.checkpoint(0), 1<<60+1)
		}
		if restarts := n.counters.restarts.Load(); restarts != 0 {
			t.Errorf("the owner restarted %d times", restarts)
		}
	})
}

func TestLostWorkItemIsReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		hold := make(chan struct{})
		n := w.connector(func(o *setup) {
			o.Acquire = func(ctx context.Context, bytes int64) error {
				<-hold
				return w.acquire(ctx, bytes)
			}
		})
		w.produceEach(ids(5))
		o := n.firstOwner()
		o.mu.Lock()
		o.mu.queue = o.mu.queue[1:]
		o.mu.Unlock()
		close(hold)
		w.checkpointed(map[int32]int64{0: 5})
		w.exactlyOnce(map[int32][]int{0: ids(5)})
	})
}

func TestLostPieceIsReadAgain(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, n, resume := stalledTablet(t)
		w.produceEach(ids(5)[2:])
		sender := n.options.Sender
		sender.mu.Lock()
		for _, q := range sender.mu.queues {
			q.mu.Lock()
			if len(q.mu.pieces) == 3 {
				defer q.mu.pieces[1].chunk.release(true)
				q.mu.pieces = append(q.mu.pieces[:1], q.mu.pieces[2])
			}
			q.mu.Unlock()
		}
		sender.mu.Unlock()
		resume()
		time.Sleep(10 * time.Second)
		if rows := len(w.rows("events")); rows != 5 || n.counters.restarts.Load() != 1 {
			t.Errorf("got %d rows after %d restarts of the owner, want 5 after 1", rows, n.counters.restarts.Load())
		}
	})
}
