package ingest

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestOutOfRangeWithinLogIsRetried lets a broker reject an offset within the log, as tiered storage
// can for a while. The partition reports it and is refetched with backoff. The others are
// unaffected.
func TestOutOfRangeWithinLogIsRetried(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 2})
		w.produce("app", 0, 0, 10)
		w.produce("app", 1, 0, 10)
		fault := w.cluster.Fault(kfake.Fault{Keys: []kmsg.Key{kmsg.Fetch}, Err: kerr.OffsetOutOfRange, Topic: "app", Partitions: []int32{0},
			Count: -1})
		n := w.connector()
		w.await("a reason", func() bool {
			p := n.partition(0)
			return p != nil && strings.HasPrefix(p.Reason, "the broker rejects offset 0, although the log begins at 0 and ends at 10")
		})
		session := n.mu.session
		time.Sleep(5 * time.Minute)
		if hits := fault.Hits(); hits > 20 {
			t.Errorf("the partition was fetched %d times in 5 minutes", hits)
		}
		if n.mu.session != session || n.partition(1).Watermark != 10 || n.partition(0).State != Running {
			t.Errorf("one partition's error affects the others: %+v", n.Status())
		}
		fault.Remove()
		w.checkpointed(map[int32]int64{0: 10, 1: 10})
		if r := n.partition(0).Reason; r != "" {
			t.Errorf("reason after it: %s", r)
		}
		w.exactlyOnce(map[int32][]int{0: ids(10), 1: ids(10)})
	})
}

// slowRemote lets the brokers return nothing to every fetch that waits for less than a second, once
// that wait expires, like a broker whose read from tiered storage is too slow.
func (w *world) slowRemote() {
	w.cluster.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.cluster.KeepControl()
		f := r.(*kmsg.FetchRequest)
		if f.MaxWaitMillis >= 1000 {
			return nil, nil, false
		}
		w.cluster.SleepControl(func() { time.Sleep(time.Duration(f.MaxWaitMillis) * time.Millisecond) })
		empty := f.ResponseKind().(*kmsg.FetchResponse)
		empty.SessionID = f.SessionID
		return empty, nil, true
	})
}

// TestSlowRemote checks that records arrive even if they take longer than the usual fetch wait.
func TestSlowRemote(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 2})
		w.produce("app", 0, 0, 10)
		w.slowRemote()
		n := w.connector()
		w.await("the records", func() bool { p := n.partition(0); return p != nil && p.Watermark == 10 })
		w.exactlyOnce(map[int32][]int{0: ids(10)})
		session := n.mu.session
		time.Sleep(10 * time.Minute)
		if n.mu.session != session {
			t.Error("the session keeps being recreated")
		}
	})
}
