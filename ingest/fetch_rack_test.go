package ingest

import (
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/ingest/internal/kafka"
)

// TestFollowerWithoutTheRecords directs a client with a rack to a follower that cannot serve it. The
// records must arrive from the leader, without a gap or a failure.
func TestFollowerWithoutTheRecords(t *testing.T) {
	for name, code := range map[string]int16{"out of range": kerr.OffsetOutOfRange.Code, "out of sync": 0} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newWorld(t, map[string]int32{"app": 1})
				w.produce("app", 0, 0, 10)
				follower := (w.cluster.LeaderFor("app", 0) + 1) % 3
				var visited atomic.Bool
				w.cluster.ControlKey(kmsg.Fetch.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
					w.cluster.KeepControl()
					f, p := r.(*kmsg.FetchRequest), kmsg.NewFetchResponseTopicPartition()
					switch {
					case len(f.Topics) > 0 && w.cluster.CurrentNode() == follower:
						visited.Store(true)
						p.ErrorCode = code
						w.cluster.SleepControl(func() { time.Sleep(fetchWait) })
					case f.Rack == "b" && !visited.Load():
						p.PreferredReadReplica = follower
					default:
						return nil, nil, false
					}
					topic := kmsg.FetchResponseTopic{TopicID: f.Topics[0].TopicID, Partitions: []kmsg.FetchResponseTopicPartition{p}}
					return &kmsg.FetchResponse{Version: f.Version, Topics: []kmsg.FetchResponseTopic{topic}}, nil, true
				})
				n := w.connector(func(o *setup) { o.Kafka.Rack, o.OutOfRange = "b", OutOfRangeSkip })
				n.longFetchWait.Store(true) // otherwise watchLagging would return to the leader, once
				time.Sleep(10 * time.Second)
				if code == 0 {
					time.Sleep(kafka.FollowerAge)
				}
				if st := n.Status(); !visited.Load() || st.State != Running || st.Counters.Lost > 0 || st.Counters.Rows != 10 {
					t.Fatalf("follower visited: %v; status: %+v", visited.Load(), st)
				}
				w.exactlyOnce(map[int32][]int{0: ids(10)})
			})
		})
	}
}
