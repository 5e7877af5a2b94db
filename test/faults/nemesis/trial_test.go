//go:build external

package nemesis

import (
	"context"
	"flag"
	"fmt"
	"net"
	"os"
	"sync"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/tools/broker"
)

var rate = flag.Int64("nemesis.rate", 500, "events a second; the broker keeps them all in memory")

// waitTimeout is how long a cluster without faults may take for any step, on a busy machine.
const waitTimeout = 3 * time.Minute

// tables has a history that is longer than any clock skew here.
const tables = `
  - name: events
    columns:
      - {name: event_time, type: timestamp}
      - {name: event_id, type: int64}
      - {name: user_id, type: string}
      - {name: url, type: string}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
    primary_key: [event_time, event_id]
    hash: {columns: [event_id], buckets: 2}
    range: {column: event_time, every: 10m, ahead: 1}
    history: 1d
  - name: registers
    columns:
      - {name: id, type: int64}
      - {name: value, type: int64}
    primary_key: [id]
    hash: {buckets: 2}
    history: 1d
connectors:
  - {name: events, topics: [events], table: events, format: json, timestamp_unit: us, add: {kafka_offset: offset, kafka_partition: partition}}
  - {name: registers, topics: [registers], table: registers, format: json}
`

type node = rig.Node

// trial is a cluster, a broker, and a producer of events.
type trial struct {
	*testing.T
	cluster *rig.Cluster
	broker  *broker.Broker
	began   time.Time
	tend    func() // called repeatedly while the trial waits

	loading  context.Context // of the producer and the clients
	stopLoad context.CancelFunc
	load     sync.WaitGroup
}

const loopback = "127.0.0.1"

// newTrial starts everything except the nodes, with the broker on the given host. A failed trial's
// directory is kept.
func newTrial(t *testing.T, binary, host string, nodes int) *trial {
	r := &trial{T: t, began: time.Now(), tend: func() {}}
	r.loading, r.stopLoad = context.WithCancel(t.Context())
	dir, err := os.MkdirTemp("", "nyala-nemesis-")
	rig.Check(r, err)
	t.Cleanup(func() {
		if t.Failed() {
			t.Logf("logs and data are in %s", dir)
			return
		}
		rig.Check(r, os.RemoveAll(dir))
	})
	listen := func(network, _ string) (net.Listener, error) { return net.Listen(network, host+":0") }
	r.broker = rig.FakeKafka(t, broker.Options{Partitions: partitions, Topics: []string{"events", "registers"}, Listen: listen})
	r.cluster = rig.NewCluster(t, rig.Options{Binary: binary, Dir: dir, Nodes: nodes, Memory: "1GiB", Kafka: r.broker.Addresses()[0],
		Definition: "tables:" + tables})
	rig.Check(r, r.cluster.Replace("  nodes:\n", "  repair_after: 30s\n  nodes:\n"))
	producer, err := broker.NewProducer(broker.ProducerOptions{
		Brokers: r.broker.Addresses(), Topic: "events", Partitions: partitions, Linger: 100 * time.Millisecond,
		Each: func(e *broker.Event) { e.UserID = userOf(e.EventID) },
	})
	rig.Check(r, err)
	r.load.Go(func() {
		defer producer.Close()
		if err := producer.Run(r.loading, 0, *rate); err != nil {
			t.Error(err)
		}
	})
	t.Cleanup(r.load.Wait)
	return r
}

// logf logs with a timestamp, for comparison with the nodes' logs.
func (r *trial) logf(format string, args ...any) {
	r.Helper()
	r.Logf("%s %s", time.Now().Format("15:04:05.0"), fmt.Sprintf(format, args...))
}

// watch tends the nodes, and ends the trial if a client has found an error.
func (r *trial) watch() {
	r.tend()
	if r.Failed() {
		r.FailNow()
	}
}

// pass lets some time pass, and watches meanwhile.
func (r *trial) pass(d time.Duration) {
	for end := time.Now().Add(d); time.Now().Before(end); {
		r.watch()
		time.Sleep(min(time.Until(end), time.Second))
	}
}

// await retries until there is no error, and tends the nodes between the attempts. Each attempt has
// the full timeout.
func (r *trial) await(what string, try func(context.Context) error) {
	r.Helper()
	rig.Wait{Timeout: waitTimeout, Every: 500 * time.Millisecond}.Await(r, what, func() error {
		ctx, cancel := context.WithTimeout(r.Context(), waitTimeout)
		defer cancel()
		err := try(ctx)
		if err != nil {
			r.watch()
		}
		return err
	})
}

// awaitStatus waits until the status passes a check.
func (r *trial) awaitStatus(what string, check func(api.Status) error) (s api.Status) {
	r.Helper()
	r.await(what, func(ctx context.Context) error {
		s = api.Status{}
		if err := r.cluster.Any().Client().Get(ctx, "/api/v1/status", nil, &s); err != nil {
			return err
		}
		if err := check(s); err != nil {
			return fmt.Errorf("%w; %s says %q, %q", err, r.cluster.Any().ID, s.Reasons, s.Warnings)
		}
		return nil
	})
	return s
}

func (r *trial) awaitHealthy() {
	r.Helper()
	r.awaitStatus("a healthy cluster", func(s api.Status) error { return rig.Expect(s.Healthy, "it is not healthy") })
}

// checkpoints returns a node's view of the checkpoints of the topic events.
func (r *trial) checkpoints(ctx context.Context, p *node) (next [partitions]int64, err error) {
	var offsets []api.Offset
	err = p.Client().Get(ctx, "/api/v1/offsets", nil, &offsets)
	for _, o := range offsets {
		if o.Topic == "events" {
			next[o.Partition] = o.Checkpoint
		}
	}
	return next, err
}

// awaitRead waits until the checkpoints have passed all events produced so far.
func (r *trial) awaitRead() (ends [partitions]int64) {
	r.Helper()
	for i := range ends {
		ends[i] = r.broker.End("events", int32(i))
	}
	r.await("the events", func(ctx context.Context) error {
		next, err := r.checkpoints(ctx, r.cluster.Any())
		for i := range ends {
			if err == nil && next[i] < ends[i] {
				return fmt.Errorf("got the checkpoints %v, want %v", next, ends)
			}
		}
		return err
	})
	return ends
}
