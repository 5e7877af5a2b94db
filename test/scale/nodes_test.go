//go:build external

package scale

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/test/internal/rig"
)

const (
	streamRate       = 12_000 // events a second
	streamPartitions = 24
	streamEvery      = 5 * time.Millisecond // the default linger.ms of Kafka's producer

	idleFor, warmUpFor, measureFor = 5 * time.Second, 3 * time.Second, 5 * time.Second

	freshnessMax  = 100 * time.Millisecond
	saturatedFrom = 0.8 // of the machine's CPU time
)

var nodesFlag = flag.String("scale.nodes", "", "the sizes of the clusters in the part nodes, such as 3,12; that only prints the figures")

// runsDiffer is the factor by which two runs of one binary differ.
const runsDiffer = 1.15

// testNodes sends the same stream of events to clusters of 3, 12 and 24 nodes, with a bucket for each node.
func testNodes(t *testing.T) {
	binary := currentBinary(t)
	if *nodesFlag != "" {
		for size := range strings.SplitSeq(*nodesFlag, ",") {
			measureStream(t, "now", binary, rig.Must(strconv.Atoi(size)))
		}
		return
	}

	// The two that are compared with three nodes run next to them, because the speed of the cores drifts.
	released := measureStream(t, "release", rig.LastRelease(t), 3)
	three := measureStream(t, "now", binary, 3)
	twelve := measureStream(t, "now", binary, 12)
	most := measureStream(t, "now", binary, 24)

	atMost := func(figure string, got, limit float64) {
		t.Logf("%s: %.2f, limit %.2f", figure, got, limit)
		if got <= 0 || got > limit {
			t.Fail()
		}
	}
	atMost("CPU of 12 nodes over that of 3", twelve.over(three), 1.5)
	atMost("CPU of 3 nodes over that of the last release", three.over(released), runsDiffer)
	atMost("freshness of 3 nodes over that of the last release", float64(three.freshness)/float64(released.freshness), runsDiffer)
	t.Logf("CPU of 24 nodes over that of 3: %.2f", most.over(three))
	for _, cost := range []streamCost{three, twelve, most} {
		if cost.busy < saturatedFrom {
			atMost(fmt.Sprintf("seconds of mean freshness on %d nodes", cost.nodes), cost.freshness.Seconds(), freshnessMax.Seconds())
		}
	}
}

// streamCost is what a cluster spends on the stream.
type streamCost struct {
	nodes            int
	cores, idleCores float64 // of all nodes together; cores does not include idleCores
	busy             float64 // the share of the machine's CPU time that was in use
	referenceMicros  float64
	entries          float64       // a second, in the logs of the table
	freshness        time.Duration // the mean time from producing an event until it is readable
	found            time.Duration // and until a get has returned it
}

// over returns the ratio of c's CPU time to that of another cluster, if the cores had been equally fast.
func (c streamCost) over(other streamCost) float64 {
	return c.cores / c.referenceMicros / (other.cores / other.referenceMicros)
}

// stream is a run that gets events at an even rate. Their ids count from 0.
type stream struct {
	*run
	producer *kgo.Client
	sent     atomic.Int64
}

func measureStream(t *testing.T, version, binary string, nodes int) (cost streamCost) {
	name := fmt.Sprintf("nodes-%d-%s", nodes, version)
	t.Run(name, func(t *testing.T) {
		s := beginStream(t, name, binary, nodes)
		cost = streamCost{nodes: nodes}

		ctx, stop := context.WithCancel(t.Context())
		var producing sync.WaitGroup
		producing.Go(func() { s.produce(ctx) })
		defer producing.Wait()
		defer stop()
		time.Sleep(warmUpFor)

		// Gets cost CPU too, so the freshness is measured after the rest.
		s.measureCPU(&cost)
		cost.freshness, cost.found = s.meanFreshness()
		stop()
		producing.Wait()
		s.AwaitCount(t, "t", int(s.sent.Load()))

		// The idle cost is measured last, because a cluster that has just started is not idle yet.
		time.Sleep(warmUpFor)
		cost.idleCores = s.coresDuring(idleFor)
		cost.cores -= cost.idleCores

		s.logf("%.3f cores besides %.3f idle ones, %.1f us an event, %.0f entries a second, mean freshness %v, "+
			"or %v with the get; the machine was %.0f %% busy, and the reference work took %.0f us",
			cost.cores, cost.idleCores, cost.cores*1e6/streamRate, cost.entries, cost.freshness.Round(time.Millisecond),
			cost.found.Round(time.Millisecond), 100*cost.busy, cost.referenceMicros)
	})
	if cost.freshness == 0 {
		t.FailNow()
	}
	return cost
}

// beginStream returns when the partitions and the leaders are spread over all nodes.
func beginStream(t *testing.T, name, binary string, nodes int) *stream {
	dir := rig.Must(filepath.Abs(filepath.Join(*outFlag, name)))
	rig.Check(t, os.RemoveAll(dir))
	rig.Check(t, os.MkdirAll(dir, 0o755))
	s := &stream{run: &run{setup: setup{name: name}, t: t, began: time.Now()}}
	s.report = rig.Must(os.Create(filepath.Join(dir, "report.txt")))

	s.producer = rig.KafkaClient(t, brokerAddr, kgo.DefaultProduceTopic(name), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ManualFlushing(), kgo.MaxBufferedRecords(100*streamRate))
	_, err := kadm.NewClient(s.producer).CreateTopic(t.Context(), streamPartitions, 1, nil, name)
	rig.Check(t, err)

	table := "columns: [{name: id, type: int64}, {name: user, type: int64}, {name: page, type: string}], primary_key: [id], " +
		fmt.Sprintf("hash: {buckets: %d}", nodes)
	s.Cluster = rig.NewCluster(t, rig.Options{Binary: binary, Dir: dir, Name: "scale", Nodes: nodes, Memory: "256MiB", Kafka: brokerAddr,
		Definition: fmt.Sprintf(definitionText, table, name, "write: upsert, on_bad_record: fail")})
	for _, n := range s.Nodes {
		n.Prefix = []string{"env", "-u", "GOGC", "-u", "GOMEMLIMIT"}
	}
	t.Cleanup(s.close)
	s.Start(t, s.Nodes...)

	s.await("a partition on each node", func() error {
		status, err := s.status()
		if err != nil || !status.Healthy || len(status.Connectors) == 0 {
			return fmt.Errorf("got %v, %v", status.Reasons, err)
		}
		readers := map[string]bool{}
		for _, p := range status.Connectors[0].Partitions {
			readers[p.Node] = true
		}
		changing := status.Healing.Changing
		return rig.Expect(len(readers) == nodes && changing == 0, "%d nodes read, and %d tablets change", len(readers), changing)
	})
	s.logf("reading at http://%s", s.client().Server)
	return s
}

// produce sends the events that are due every few milliseconds, as a busy service does.
func (s *stream) produce(ctx context.Context) {
	began := time.Now()
	ticker := time.NewTicker(streamEvery)
	defer ticker.Stop()
	for ctx.Err() == nil {
		<-ticker.C
		due := int64(time.Since(began).Seconds() * streamRate)
		for id := s.sent.Load(); id < due; id++ {
			s.send(id)
		}
		s.sent.Store(due)
		if err := s.producer.Flush(s.t.Context()); err != nil {
			s.t.Error(err)
			return
		}
	}
}

func (s *stream) send(id int64) {
	value := fmt.Appendf(nil, `{"id":%d,"user":%d,"page":"/item/%d"}`, id, noise(id, 0)%1e6, noise(id, 1)%1e4)
	s.producer.Produce(s.t.Context(), &kgo.Record{Value: value, Partition: int32(id % streamPartitions)}, func(_ *kgo.Record, err error) {
		if err != nil {
			s.t.Errorf("event %d: %v", id, err)
		}
	})
}

// coresDuring returns the cores that the nodes use for a while.
func (s *stream) coresDuring(d time.Duration) float64 {
	began, before := time.Now(), s.history.account(s.Nodes).cpuSeconds
	time.Sleep(d)
	return (s.history.account(s.Nodes).cpuSeconds - before) / time.Since(began).Seconds()
}

// measureCPU takes the median of three measurements.
func (s *stream) measureCPU(cost *streamCost) {
	began, entries := time.Now(), s.entries()
	busy, all := machineTicks(s.t)

	var cores []float64
	cost.referenceMicros = s.referenceMicros(func() {
		for range 3 {
			cores = append(cores, s.coresDuring(measureFor))
		}
	})
	slices.Sort(cores)
	cost.cores = cores[1]

	busyAfter, allAfter := machineTicks(s.t)
	cost.busy = (busyAfter - busy) / (allAfter - all)
	cost.entries = (s.entries() - entries) / time.Since(began).Seconds()
}

// entries returns the number of entries that the table's logs have had.
func (s *stream) entries() (total float64) {
	status, err := s.status()
	rig.Check(s.t, err)
	for _, tablet := range status.Tablets {
		if tablet.Table != "t" {
			continue
		}
		var applied uint64
		for _, replica := range tablet.Replicas {
			applied = max(applied, replica.AppliedIndex)
		}
		total += float64(applied)
	}
	return total
}

// meanFreshness follows single events, one after the other. It returns the mean time until one was readable, and
// until a get had returned it.
func (s *stream) meanFreshness() (readable, found time.Duration) {
	const events, pollEvery = 100, 4 * time.Millisecond
	for i := range int64(events) {
		// The pause keeps the events from having a fixed phase relative to the nodes' ticks.
		time.Sleep(time.Duration(noise(i, 2)) % (180 * time.Millisecond))
		id := s.sent.Load()
		for s.sent.Load() == id {
			time.Sleep(200 * time.Microsecond)
		}

		// The row has become readable after the last get that missed it began, and before the next one ended.
		began := time.Now()
		var missedAt time.Duration
		for at := time.Since(began); !s.has(id); at = time.Since(began) {
			rig.Check(s.t, rig.Expect(at < timeout, "event %d has not arrived", id))
			missedAt = at
			time.Sleep(pollEvery)
		}
		readable += (missedAt + time.Since(began)) / 2
		found += time.Since(began)
	}
	return readable / events, found / events
}

func (s *stream) has(id int64) bool {
	user, err := s.get(key{"id": id}, "user")
	rig.Check(s.t, err)
	return user != absent
}

// machineTicks returns the clock ticks that all cores have been busy, and that have passed.
func machineTicks(t *testing.T) (busy, all float64) {
	const idle, ioWait, steal = 3, 4, 7 // see proc_stat(5)
	text, err := os.ReadFile("/proc/stat")
	rig.Check(t, err)
	for i, field := range strings.Fields(string(text))[1 : steal+2] {
		ticks := rig.Must(strconv.ParseFloat(field, 64))
		all += ticks
		if i != idle && i != ioWait {
			busy += ticks
		}
	}
	return busy, all
}
