//go:build external

package acceptance

import (
	"context"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
	"nyala/test/kafka"
)

var (
	long   = flag.Bool("chaos", false, "the long form: every fault, in an order that the seed decides")
	events = flag.Int("chaos.events", 2_000_000, "events that are committed at least")
	seed   = flag.Uint64("chaos.seed", 1, "decides the order of the faults and what they hit; 0: one is chosen")
	rounds = flag.Int("chaos.rounds", 1, "how often, each time with the next seed")
	folder = flag.String("chaos.dir", "", "parent directory for the runs' data; a failed run's data is kept")
)

const (
	topic = "app-events"

	policyFail = "on_offset_out_of_range: fail"
	policySkip = "on_offset_out_of_range: skip"

	eventsSeed   = 1
	eachTxn      = 5_000
	abortEach    = 4 // one in this many transactions is aborted
	connectors   = 2
	trickle      = 500
	trickleEvery = 200 * time.Millisecond
	limit        = 90 * time.Minute // timeout for a run, only to catch hangs
	waitTimeout  = 10 * time.Minute // timeout for one wait
)

// definition has the README's table with the offsets as columns, and a second table for the same
// topic whose keys repeat, so that it holds only the last record for each.
const definition = `
tables:
  - name: events
    columns:
      - {name: tenant, type: int32}
      - {name: event_time, type: timestamp}
      - {name: event_id, type: int64}
      - {name: user_id, type: int64}
      - {name: session, type: uuid}
      - {name: url, type: string, nullable: true}
      - {name: value, type: float64, nullable: true}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
    primary_key: [tenant, event_time, event_id]
    hash: {columns: [event_id], buckets: 2}
    range: {column: event_time, every: 1d}
  - name: latest
    columns:
      - {name: kafka_partition, type: int32}
      - {name: tenant, type: int32}
      - {name: event_id, type: int64}
      - {name: kafka_offset, type: int64}
    primary_key: [kafka_partition, tenant]
    hash: {columns: [tenant], buckets: 2}
connectors:
  - name: app-events
    topics: [app-events]
    table: events
    format: json
    fields: {event_time: ts, user_id: user.id}
    add: {kafka_offset: offset, kafka_partition: partition}
    on_offset_out_of_range: fail
  - name: latest
    topics: [app-events]
    table: latest
    format: json
    add: {kafka_offset: offset, kafka_partition: partition}
    on_offset_out_of_range: fail
`

// trial is one run: a broker, three nodes and a producer, in their own directory.
type trial struct {
	*testing.T
	ctx          context.Context
	begin        time.Time
	rng          *rand.Rand
	dir          string
	broker       *kafka.Broker
	cluster      *rig.Cluster
	producer     *kafka.Producer
	seed         uint64
	partitions   int32
	incarnations []*kafka.Committed // the topic's earlier incarnations
	topicIDs     []string           // of all its incarnations
	deleted      map[int32]int64    // this incarnation's records below these offsets are deleted
	watching     sync.WaitGroup
	resumes      resumes
}

// begin starts the broker, the topic and the nodes.
func begin(t *testing.T, seed uint64, partitions int32, policy string) *trial {
	t.Helper()
	return beginWith(t, seed, partitions, policy, rig.Binary(t))
}

// beginWith is like begin, with any binary. It calls prepare before the nodes start.
func beginWith(t *testing.T, seed uint64, partitions int32, policy, binary string, prepare ...func(*trial)) *trial {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), limit)
	r := &trial{T: t, ctx: ctx, begin: time.Now(), rng: rand.New(rand.NewPCG(seed, 0)), seed: seed, partitions: partitions,
		deleted: map[int32]int64{}}
	var err error
	r.dir, err = os.MkdirTemp(*folder, fmt.Sprintf("nyala-%s-", strings.ReplaceAll(t.Name(), "/", "-")))
	rig.Check(r, err)
	r.logf("seed %d, in %s", seed, r.dir)
	t.Cleanup(func() { r.end(cancel) })
	rig.Check(r, os.Mkdir(filepath.Join(r.dir, "kafka"), 0o755))
	r.broker = rig.Kafka(t, kafka.Options{Dir: filepath.Join(r.dir, "kafka"), HeapBytes: 512 << 20})
	rig.Check(r, kafka.CreateTopic(ctx, r.broker.Addr(), topic, partitions))
	r.cluster = r.newCluster(binary, r.dir, 3)
	rig.Check(r, r.cluster.Replace(policyFail, policy))
	for _, f := range prepare {
		f(r)
	}
	r.cluster.Start(r, r.cluster.Nodes...)
	r.producer, err = kafka.NewProducer(r.broker.Addr(), topic, partitions, eventsSeed)
	rig.Check(r, err)
	t.Cleanup(r.producer.Close)
	s := r.cluster.AwaitStatus(r, "reading all partitions", func(s api.Status) bool { return s.Healthy && r.reads(s) })
	r.topicIDs = []string{s.Connectors[0].Partitions[0].TopicID}
	r.logf("cluster and broker are up")
	return r
}

// newCluster configures nodes with the tables and connectors of definition.
func (r *trial) newCluster(binary, dir string, nodes int) *rig.Cluster {
	return rig.NewCluster(r, rig.Options{Binary: binary, Dir: dir, Timeout: waitTimeout, Nodes: nodes, Memory: "1GiB",
		Kafka: r.broker.Addr(), Definition: definition})
}

// end runs after all processes have been killed. A failed run's directory is kept, with the logs
// and the data of the nodes and the broker.
func (r *trial) end(cancel context.CancelFunc) {
	cancel()
	r.watching.Wait()
	if r.Failed() {
		r.Logf("seed %d failed; logs and data are in %s", r.seed, r.dir)
		return
	}
	rig.Check(r, os.RemoveAll(r.dir))
}

func (r *trial) logf(format string, args ...any) {
	r.Helper()
	r.Logf("%7.1f s  %s", time.Since(r.begin).Seconds(), fmt.Sprintf(format, args...))
}

// pause waits for a random time.
func (r *trial) pause(most time.Duration) { time.Sleep(time.Duration(r.rng.Int64N(int64(most)))) }

// reads reports whether each connector consumes exactly the partitions of the topic's current
// incarnation.
func (r *trial) reads(s api.Status) bool {
	for _, c := range s.Connectors {
		for _, p := range c.Partitions {
			if p.Node == "" || p.State != api.ConnectorRunning ||
				len(r.topicIDs) > len(r.incarnations) && p.TopicID != r.topicIDs[len(r.incarnations)] {
				return false
			}
		}
		if len(c.Partitions) != int(r.partitions) {
			return false
		}
	}
	return len(s.Connectors) > 0
}

// sources returns the partitions of all connectors.
func sources(s api.Status) (out []api.Partition) {
	for _, c := range s.Connectors {
		out = append(out, c.Partitions...)
	}
	return out
}

// step is a fault that is injected while events are produced or, if quiet is set, beforehand.
type step struct {
	name  string
	quiet bool
	do    func(*trial)
}

// run executes the steps. Each gets its share of the events, and production continues for as long
// as the step takes.
func (r *trial) run(steps []step, events int) {
	share := events / len(steps)
	for i, s := range steps {
		r.logf("step %d of %d: %s", i+1, len(steps), s.name)
		if s.quiet {
			s.do(r)
			rig.Check(r, r.producer.Produce(r.ctx, share, eachTxn, abortEach))
			continue
		}
		stop, produced := make(chan struct{}), make(chan error, 1)
		go func() { produced <- r.produce(share, stop) }()
		s.do(r)
		close(stop)
		rig.Check(r, <-produced)
		rig.Check(r, r.producer.Recheck(r.ctx))
		r.revive()
	}
}

// produce writes its share as fast as possible, and then a trickle until it is stopped.
func (r *trial) produce(share int, stop chan struct{}) error {
	err := r.producer.Produce(r.ctx, share, min(eachTxn, share), abortEach)
	for n := 1; err == nil; n++ {
		select {
		case <-stop:
			return nil
		case <-time.After(trickleEvery):
			_, err = r.producer.Transaction(r.ctx, trickle, n%abortEach != 0)
		}
	}
	return err
}

// revive restarts nodes that exited, as a service manager would. A node exits if its machine was
// paused for too long during a write.
func (r *trial) revive() {
	for _, p := range r.cluster.Nodes {
		if cause, died := p.Died(); died {
			r.logf("%s exited unexpectedly: %s\n%s", p.ID, cause, p.Tail())
			rig.Check(r, p.Start())
		}
	}
}
