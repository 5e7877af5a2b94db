package complete_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/connector/api"
	"nyala/connector/export"
	"nyala/connector/internal/clustertest"
)

// fresh is how old the time of a table without lag may be.
const fresh = 4 * time.Second

// world is a cluster whose table events is fed from the two partitions of the topic app.
type world struct {
	*clustertest.Cluster
	node string // the one that the test queries
	rows int    // how many events have been produced
}

// run starts a cluster of clustertest.Config, with pairs of old and new text replaced in it.
func run(t *testing.T, nodes int, test func(w *world), edits ...string) {
	synctest.Test(t, func(t *testing.T) {
		config := strings.NewReplacer(edits...).Replace(clustertest.Config)
		c := clustertest.NewOf(t, nodes, min(nodes, 3), 1, config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(2, "app"))
		c.AllowVault()
		c.StartAll()
		defer c.StopAll()
		c.AwaitTables("n1")
		test(&world{Cluster: c, node: "n1"})
	})
}

func now() api.Instant { return api.Instant(time.Now().UnixMicro()) }

func (w *world) client(options ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(w.Broker.ListenAddrs()...), kgo.Dialer(w.KafkaNetwork.DialContext),
		kgo.RecordPartitioner(kgo.ManualPartitioner())}, options...)...)
	w.Must(err)
	w.T.Cleanup(client.Close)
	return client
}

// produce produces a new event, and returns a time at which Kafka had it.
func (w *world) produce(client *kgo.Client, topic string, partition int32) api.Instant {
	w.rows++
	record := &kgo.Record{Topic: topic, Partition: partition, Key: fmt.Append(nil, w.rows), Value: []byte(clustertest.GoodEvent(w.rows))}
	w.Must(client.ProduceSync(w.T.Context(), record).FirstErr())
	time.Sleep(time.Millisecond)
	return now()
}

func (w *world) send(topic string, partition int32) api.Instant {
	client := w.client()
	defer client.Close()
	return w.produce(client, topic, partition)
}

func (w *world) table(name string) api.Table {
	for _, t := range w.Nodes[w.node].Cluster.Status(w.T.Context()).Tables {
		if t.Name == name {
			return t
		}
	}
	return api.Table{}
}

func (w *world) get(target string, out any) {
	w.T.Helper()
	res := w.Request(w.node, "GET", target)
	if res.Code != 200 {
		w.T.Fatalf("%s: got %d %s", target, res.Code, res.Body)
	}
	w.Must(json.Unmarshal(res.Body.Bytes(), out))
}

func (w *world) snapshot(table, query string) (s export.Snapshot) {
	w.T.Helper()
	w.get("/api/v1/tables/"+table+"/snapshot"+query, &s)
	return s
}

// awaitComplete waits until a table is complete through a time, and expects all events in it right then.
func (w *world) awaitComplete(table string, through api.Instant) {
	w.T.Helper()
	for began := time.Now(); w.table(table).CompleteThrough < through; time.Sleep(100 * time.Millisecond) {
		if time.Since(began) > 3*time.Minute {
			w.T.Fatalf("got %s, want it complete through %s", clustertest.JSON(w.table(table)), through)
		}
	}
	if rows, err := w.Table(w.node, table, "id"); err != nil || len(rows) != w.rows {
		w.T.Fatalf("%s is complete through %s with %d of %d rows: %v", table, through, len(rows), w.rows, err)
	}
}

// wantFresh expects a table's time to stay recent.
func (w *world) wantFresh(table string) {
	w.T.Helper()
	for range 8 {
		time.Sleep(900 * time.Millisecond)
		got := w.table(table)
		if age := time.Duration(now()-got.CompleteThrough) * time.Microsecond; age < 0 || age > fresh || got.HeldBy != nil {
			w.T.Fatalf("got %s, which is %s old", clustertest.JSON(got), age)
		}
	}
}

// wantHeld expects the table events to stay incomplete at a time, and the status to name the cause.
func (w *world) wantHeld(at api.Instant, cause, text string) {
	w.T.Helper()
	time.Sleep(25 * time.Second)
	got := w.table("events")
	if got.CompleteThrough >= at || got.HeldBy == nil || got.HeldBy.Cause != cause || !strings.Contains(got.HeldBy.String(), text) {
		w.T.Fatalf("got %s, want a time before %s, held by %s with %q", clustertest.JSON(got), at, cause, text)
	}
	if s := w.snapshot("events", ""); s.CompleteThrough != int64(got.CompleteThrough) {
		w.T.Fatalf("a snapshot is complete through %d, want %d", s.CompleteThrough, got.CompleteThrough)
	}
}

func (w *world) wantUnknown(table string) {
	w.T.Helper()
	if got := w.table(table); got.CompleteThrough != 0 || got.HeldBy == nil {
		w.T.Fatalf("got %s, want an unknown time with its cause", clustertest.JSON(got))
	}
}

// holdFetches withholds all records until release is called. Defer it too, because the cluster cannot
// stop meanwhile.
func (w *world) holdFetches() (release func()) {
	released := make(chan struct{})
	w.Broker.ControlKey(int16(kmsg.Fetch), func(kmsg.Request) (kmsg.Response, error, bool) {
		w.Broker.SleepControl(func() { <-released })
		return nil, nil, false
	})
	time.Sleep(time.Second) // for the fetches that have already arrived
	return sync.OnceFunc(func() { close(released) })
}

// connector returns the definition of a connector of the table events.
func connector(name, topics string) api.ApplyRequest {
	return clustertest.Adding(fmt.Sprintf(
		"connectors: [{name: %s, %s, table: events, format: json, add: {kafka_offset: offset, kafka_partition: partition}}]", name, topics))
}
