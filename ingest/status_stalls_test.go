package ingest

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/internal/codes"
	"nyala/internal/topicpattern"
	"nyala/offsets"
)

func TestStandbyFindsDeniedTopic(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1})
		standby := w.crowd(nil, 0, 1)[1]
		w.await("it stands by", func() bool { return standby.Status().State == Running })
		denial := w.cluster.Fault(kfake.Fault{Topic: "app", Err: kerr.TopicAuthorizationFailed, Count: -1})
		time.Sleep(30 * time.Second)
		if s := standby.Status(); s.Survey.Denied["app"].IsZero() || !s.LagUnknown || s.LagRecords == 0 || w.members() != 1 {
			t.Errorf("got %d members and %+v", w.members(), s)
		}
		denial.Remove()
		w.await("the denial ends", func() bool { s := standby.Status(); return len(s.Survey.Absent) == 0 && !s.LagUnknown })
	})
}

func TestOnlySelectedTopicsCanBeDenied(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1, "app-moved": 1, "former": 1})
		known := map[offsets.TopicID]KnownTopic{}
		for name, moved := range map[string]bool{"app-moved": true, "former": false} {
			id := offsets.TopicID(w.cluster.TopicInfo(name).TopicID)
			known[id] = KnownTopic{ID: id, Name: name, Deleted: moved, Moved: moved}
			w.cluster.Fault(kfake.Fault{Topic: name, Err: kerr.TopicAuthorizationFailed, Count: -1})
		}
		w.recorded.connectors["app"] = &connectorRecord{known: known}
		for pattern, denied := range map[string]bool{"^app": false, "^app|former": true} {
			o := w.newSetup()
			o.Topics, o.TopicsRegex = nil, topicpattern.Pattern(pattern)
			logs, err := OpenLogs(t.Context(), o.Options)
			if err == nil {
				logs.Close()
			}
			if (err != nil) != denied || denied && !strings.Contains(err.Error(), "topic former cannot be read") {
				t.Errorf("%s: got %v", pattern, err)
			}
		}
	})
}

// The client drops the records of an aborted transaction, so the owner waits below the open one. That
// must not look like a slow read from tiered storage.
func TestTransactionThatHangsBlocks(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, map[string]int32{"app": 1}, kfake.BrokerConfigs(map[string]string{"transaction.max.timeout.ms": "3600000"}))
		begin := func(id string) *kgo.Client {
			client, err := kgo.NewClient(kgo.SeedBrokers(w.cluster.ListenAddrs()...), kgo.Dialer(w.net.DialContext),
				kgo.TransactionalID(id), kgo.TransactionTimeout(time.Hour))
			if err == nil {
				t.Cleanup(client.Close)
				err = client.BeginTransaction()
			}
			if err == nil {
				err = client.ProduceSync(t.Context(), &kgo.Record{Topic: "app", Value: event(0, 0)}).FirstErr()
			}
			if err != nil {
				t.Fatal(err)
			}
			return client
		}
		aborted := begin("aborted")
		begin("hangs")
		if err := aborted.EndTransaction(t.Context(), kgo.TryAbort); err != nil {
			t.Fatal(err)
		}
		time.Sleep(transactionBlocksAfter) // the age comes from Kafka, so a restart does not reset it
		n := w.connector()
		time.Sleep(3 * laggingCheckEvery)
		stalls := n.Status().Stalls
		if len(stalls) != 1 || stalls[0].Code != codes.OpenTransaction || !stalls[0].Blocks || n.longFetchWait.Load() ||
			!strings.Contains(stalls[0].Text, `at offset 1 for a transaction with the transactional id "hangs"`) {
			t.Errorf("got %+v, and a long fetch wait: %v", stalls, n.longFetchWait.Load())
		}
	})
}

// A converted group still keeps another cluster out, and still shows a recovery which nodes are alive.
func TestConvertedGroupKeepsItsMembers(t *testing.T) {
	for name, classic := range map[string]kmsg.DescribeGroupsResponseGroup{
		"Kafka 4": {Group: "nyala-app", ErrorCode: kerr.GroupIDNotFound.Code},
		"earlier": {Group: "nyala-app", State: "Dead"},
	} {
		synctest.Test(t, func(t *testing.T) {
			w := newWorld(t, map[string]int32{"app": 1})
			w.cluster.ControlKey(kmsg.DescribeGroups.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				w.cluster.KeepControl()
				return &kmsg.DescribeGroupsResponse{Version: r.GetVersion(), Groups: []kmsg.DescribeGroupsResponseGroup{classic}}, nil, true
			})
			w.cluster.ControlKey(kmsg.ConsumerGroupDescribe.Int16(), func(r kmsg.Request) (kmsg.Response, error, bool) {
				w.cluster.KeepControl()
				group := kmsg.ConsumerGroupDescribeResponseGroup{Group: "nyala-app", State: "Stable",
					Members: []kmsg.ConsumerGroupDescribeResponseGroupMember{{InstanceID: new(clusters[1].instance("n2"))}}}
				return &kmsg.ConsumerGroupDescribeResponse{Version: r.GetVersion(),
					Groups: []kmsg.ConsumerGroupDescribeResponseGroup{group}}, nil, true
			})
			other := w.connector(memberOf(clusters[2], "n1"))
			w.await("it stays out", func() bool { return strings.Contains(other.Excluded(), "used by another Nyala cluster") })
			nodes, err := other.options.Kafka.NodesInGroups(t.Context(), clusters[1].ID, "nyala-app")
			if err != nil || !slices.Equal(nodes, []string{"n2"}) {
				t.Errorf("%s: got the nodes %v, %v", name, nodes, err)
			}
		})
	}
}
