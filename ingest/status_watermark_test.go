package ingest

import (
	"context"
	"errors"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// hungBroker discards what a node sends to the broker with id 1 while hangs is set.
type hungBroker struct {
	net.Conn
	hangs *atomic.Bool
}

func (c hungBroker) Write(b []byte) (int, error) {
	if c.hangs.Load() {
		return len(b), nil
	}
	return c.Conn.Write(b)
}

// withHungBroker moves partition 0 to the broker with id 1, which hangs for the node on request.
func (w *world) withHungBroker(hangs *atomic.Bool) func(*setup) {
	if err := w.cluster.MoveTopicPartition("app", 0, 1); err != nil {
		w.t.Fatal(err)
	}
	return func(o *setup) {
		for o.Group = "g"; w.cluster.CoordinatorFor(o.Group) == 1; {
			o.Group += "g"
		}
		o.Kafka.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := w.dial(ctx, network, address)
			if err == nil && strings.HasSuffix(address, ":9093") {
				conn = hungBroker{conn, hangs}
			}
			return conn, err
		}
	}
}

// stickNextTablet fails all writes to the tablet that gets the next one.
func (w *world) stickNextTablet() {
	var stuck *uint64
	w.setWrite(func(tablet uint64, _ int) writeFault {
		if stuck == nil {
			stuck = &tablet
		}
		if tablet == *stuck {
			return writeFails
		}
		return writeWorks
	})
}

// withholdRecords responds to all fetches as if there were no records.
func (w *world) withholdRecords() {
	w.cluster.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
		w.cluster.KeepControl()
		w.cluster.SleepControl(func() { time.Sleep(fetchWait) })
		return r.ResponseKind(), nil, true
	})
}

// Each fault begins after the topic has been idle, and keeps the next record from its table.
func TestLagIsTheAgeOfTheOldestMissingRecord(t *testing.T) {
	var hangs atomic.Bool
	for name, c := range map[string]struct {
		fault   func(*world, *node)
		noticed time.Duration // also the bound of the overestimate
		unknown bool
	}{
		"stuck tablet":  {fault: func(w *world, _ *node) { w.stickNextTablet() }},
		"paused":        {fault: func(_ *world, n *node) { n.client().PauseFetchTopics("app") }, noticed: surveyEvery},
		"empty fetches": {fault: func(w *world, _ *node) { w.withholdRecords() }, noticed: surveyEvery},
		"hung broker":   {fault: func(*world, *node) { hangs.Store(true) }, noticed: fetchGrace, unknown: true},
		"rejected owner": {fault: func(w *world, _ *node) { w.setWrite(func(uint64, int) writeFault { return writeHole }) },
			unknown: true},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				t.Cleanup(func() { time.Sleep(2 * fetchWait) }) // a withheld fetch may outlast the broker
				defer hangs.Store(false)
				w := newWorld(t, map[string]int32{"app": 1})
				n := w.connector(w.withHungBroker(&hangs))
				w.produce("app", 0, 0, 1)
				time.Sleep(2 * time.Minute)
				c.fault(w, n)
				time.Sleep(time.Second)
				began := time.Now()
				for id := 1; id < 28; id++ {
					w.produce("app", 0, id, 1)
					time.Sleep(time.Second)
					s, age := n.Status(), time.Since(began).Seconds()
					low := age > c.noticed.Seconds() && (s.LagSeconds < age || s.LagRecords == 0)
					if low || s.LagSeconds > age+c.noticed.Seconds()+1 || s.LagUnknown && !c.unknown {
						t.Fatalf("after %.1f s: got %.1f s, %d records, unknown %t", age, s.LagSeconds, s.LagRecords, s.LagUnknown)
					}
				}
			})
		})
	}
}

func TestLagOfRecordsWithoutAUsableTimestamp(t *testing.T) {
	for _, stamp := range []time.Time{time.UnixMilli(-1), time.Now().AddDate(1, 0, 0)} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, map[string]int32{"app": 1})
			n := w.connector()
			w.stickNextTablet()
			time.Sleep(time.Minute)
			w.produceRecords(&kgo.Record{Topic: "app", Value: event(0, 0), Timestamp: stamp})
			time.Sleep(time.Minute)
			if got := n.Status().LagSeconds; got < 60 || got > 71 {
				t.Errorf("timestamp %s: got %.1f s after a minute", stamp, got)
			}
		})
	}
}

func TestLagOfABacklogThatIsNotFetched(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.produce("app", 0, 0, 10)
		time.Sleep(time.Hour)
		n := w.connector()
		synctest.Wait() // the session exists, but has no checkpoint to fetch from yet
		n.client().PauseFetchTopics("app")
		for i := range 30 {
			s := n.Status()
			if s.LagUnknown && i > 20 || !s.LagUnknown && s.LagSeconds < 3600 {
				t.Fatalf("after %d s: got %.1f s, unknown %t", i, s.LagSeconds, s.LagUnknown)
			}
			time.Sleep(time.Second)
		}
	})
}

func TestLagOfUnreadPartitionsIsDatedOrUnknown(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		w.produce("app", 0, 0, 10)
		time.Sleep(time.Hour)
		w.setStuck(true) // no owner can start
		n := w.connector()
		w.await("the records are dated", func() bool {
			unread := n.Status().Survey.Unread
			if len(unread) == 0 || unread[0].End < 0 || unread[0].Undated {
				return false
			}
			if _, seconds := unread[0].Lag(time.Now()); seconds < 3600 {
				t.Errorf("got %.1f s", seconds)
			}
			return true
		})
		w.cluster.ControlKey(kmsg.DescribeGroups.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
			w.cluster.KeepControl()
			return nil, errors.New("the connection breaks"), true
		})
		time.Sleep(3 * surveyEvery)
		if p := n.Status().Survey.Unread[0]; p.End >= 0 {
			t.Errorf("an old survey still counts: %+v", p)
		}
	})
}

func TestHungBrokerIsNotAFailedLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		var hangs, named atomic.Bool
		w.connector(w.withHungBroker(&hangs), func(o *setup) {
			o.Attempted = func(work, subject string, err error) {
				if err != nil && work == WorkLogin {
					t.Errorf("%s failed to log in: %v", subject, err)
				} else if err != nil && work == WorkConnect && strings.Contains(subject, ":9093") {
					named.Store(true)
				}
			}
		})
		time.Sleep(10 * time.Second)
		hangs.Store(true)
		w.produce("app", 0, 0, 10)
		w.await("the broker is named", named.Load)
		if err := w.cluster.MoveTopicPartition("app", 0, 2); err != nil {
			t.Fatal(err)
		}
		w.produce("app", 0, 10, 10)
		w.awaitRows(20)
	})
}
