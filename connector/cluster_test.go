package connector

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"math/rand/v2"
	"net"
	"os"
	"runtime/pprof"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/replay"
	"nyala/connector/read"
	"nyala/connector/read/query"
	"nyala/ingest/decode"
	"nyala/raftlog"
	"nyala/raftlog/simnet"
	"nyala/store/batch"
	"nyala/store/vfs"
)

// cluster is a set of complete nodes with a broker, a network and disks, all in memory and in one
// bubble.
type cluster struct {
	holding rebuildHold

	t         *testing.T
	config    *configs.Config
	given     map[string]*configs.Config // per-node configuration overrides
	knows     map[string]decode.Rules    // the newest rules of nodes that run an older nyala
	oldFormat int                        // the data format of such a node; 0: that of the previous release
	net       *simnet.Network
	kafka     kfake.VirtualNetwork
	broker    *kfake.Cluster
	disks     map[string]*disk
	nodes     map[string]*Node
	rng       *rand.Rand
	wires     map[string]*wire
	clocks    map[string]*clock
	starts    uint64
	seed      uint64
	entry     int // maximum rows per entry; 0 means the default
	crowd     int // Options.crowd
	openFiles int // limit of open tablet files; 0 means the default
	traps     traps
	eyes      *witness
	security  *security // nil: no node has an access section

	flush   FlushOptions
	sleep   time.Duration // idle time before a tablet sleeps; 0 means the default
	beat    time.Duration // consumer group heartbeat interval; 0 means the default
	segment int64
	timings raftlog.Timings
	replays replay.Breaks
	shared  *vfs.Faulty // mounted at /lake on all nodes; may be nil
}

// disk is a node's disk, with injected faults. They belong to the machine, and last until they are
// healed or the power is cut.
type disk struct {
	*vfs.Mem
	faulty *vfs.Faulty
	hang   chan struct{} // blocks the hung calls; nil if there are none
	rules  []func()      // each removes a rule
}

func newDisk(m *vfs.Mem) *disk { return &disk{Mem: m, faulty: vfs.NewFaulty(m)} }

// release resumes the hung calls.
func (d *disk) release() {
	if d.hang != nil {
		close(d.hang)
		d.hang = nil
	}
}

const clusterConfig = `
cluster:
  name: test
  replicas: %d
  nodes:
%s
kafka:
  brokers: [%s]
tables:
  - name: events
    columns:
      - {name: tenant, type: int32}
      - {name: id, type: int64}
      - {name: text, type: string, nullable: true}
      - {name: kafka_partition, type: int32}
      - {name: kafka_offset, type: int64}
    primary_key: [tenant, id]
    hash: {columns: [id], buckets: 2}
connectors:
  - name: app
    topics: [app]
    table: events
    format: json
    add: {kafka_offset: offset, kafka_partition: partition}
`

func newCluster(t *testing.T, nodes, replicas int, seed uint64) *cluster {
	return newClusterOf(t, nodes, replicas, seed, clusterConfig, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"))
}

// newClusterOf creates a cluster from a configuration with placeholders for replicas, nodes and
// brokers.
func newClusterOf(t *testing.T, nodes, replicas int, seed uint64, config string, kafka ...kfake.Opt) *cluster {
	c := &cluster{t: t, net: simnet.New(seed), disks: map[string]*disk{}, nodes: map[string]*Node{}, given: map[string]*configs.Config{},
		knows: map[string]decode.Rules{},
		rng:   rand.New(rand.NewPCG(seed, 1)), wires: map[string]*wire{}, clocks: map[string]*clock{}, seed: seed,
		eyes: newWitness(), flush: FlushOptions{Bytes: 64 << 10, Age: 10 * time.Second}}
	broker, err := kfake.NewCluster(append(kafka, kfake.ListenFn(c.kafka.Listen))...)
	if err != nil {
		t.Fatal(err)
	}
	c.broker = broker
	var list strings.Builder
	for i := range nodes {
		fmt.Fprintf(&list, "    - {id: n%d, peer: 'n%d:7401', http: 'n%d:7481', data: data/n%d}\n", i+1, i+1, i+1, i+1)
	}
	text := fmt.Sprintf(config, replicas, list.String(), strings.Join(broker.ListenAddrs(), ","))
	c.config, err = configs.Parse("test.yaml", []byte(text), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	c.config.Open = true
	for _, n := range c.config.Cluster.Nodes {
		c.disks[n.ID] = newDisk(vfs.NewMem())
		c.clocks[n.ID] = newClock()
		c.wires[n.ID] = &wire{conns: map[*wireConn]bool{}}
	}
	return c
}

// entropy is deterministic, and different for every start of every node.
type entropy struct{ rng *rand.Rand }

func (e entropy) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(e.rng.Uint32())
	}
	return len(b), nil
}

func (c *cluster) entropy() io.Reader {
	return entropy{rand.New(rand.NewPCG(c.seed, c.starts))}
}

func (c *cluster) dial(id string) func(context.Context, string) (net.Conn, error) {
	return func(ctx context.Context, addr string) (net.Conn, error) {
		if strings.HasPrefix(addr, "n") {
			return c.net.Host(id+addr[2:]).Dial(ctx, addr) // a host for each port
		}
		return c.wires[id].dial(ctx, &c.kafka, addr)
	}
}

// logger returns a node's logger: errors only, for the witness, or verbose for debugging.
func (c *cluster) logger() *slog.Logger {
	if os.Getenv("NYALA_TEST_LOG") == "" {
		return slog.New(slog.NewTextHandler(c.eyes, &slog.HandlerOptions{Level: slog.LevelError}))
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}

func (c *cluster) start(id string) {
	c.t.Helper()
	if err := c.tryStart(id); err != nil {
		c.t.Fatalf("start %s: %v", id, err)
	}
}

// formatOf returns the newest data format that a node knows, 0 for that of this release.
func (c *cluster) formatOf(id string) int {
	if c.knows[id] == 0 {
		return 0
	}
	return cmp.Or(c.oldFormat, catalog.FormatRecords)
}

func (c *cluster) tryStart(id string) error {
	c.starts++
	config := cmp.Or(c.given[id], c.config)
	if c.security != nil {
		config = c.withAccess(id, *config)
	}
	n, err := Start(Options{
		Config: config, Node: id, FS: c.files(id), Dial: c.dial(id), Entropy: c.entropy(), Now: c.clocks[id].now,
		Logger: c.logger(), Listen: func(addr string) (net.Listener, error) { return c.net.Host(addr).Listen(), nil },
		Flush: c.flush, Segment: c.segment, Timings: c.timings,
		rules: c.knows[id], format: c.formatOf(id), reached: c.reachedOn(id), rows: c.entry, openFiles: c.openFiles, replays: c.replays,
		sleepAfter: c.sleep, heartbeat: c.beat, crowd: c.crowd,
	})
	if err == nil {
		c.nodes[id] = n
		c.watch(id, n)
	} else if left := c.sprung(id); left != nil { // its power was cut meanwhile
		c.disks[id] = newDisk(left)
		return c.tryStart(id)
	}
	return err
}

func (c *cluster) startAll() {
	for _, n := range c.config.Cluster.Nodes {
		c.start(n.ID)
	}
}

// kill cuts a node's power. survive is the fraction of unsynced bytes that reach its disk.
func (c *cluster) kill(id string, survive float64) { c.killApart(id, survive, survive) }

// killApart is kill with separate fractions for file blocks and directory entries.
func (c *cluster) killApart(id string, blocks, entries float64) {
	old := c.disks[id]
	left := c.sprung(id)
	if left == nil {
		left = old.CrashApart(rand.New(rand.NewPCG(c.seed, c.starts)), blocks, entries)
	}
	c.disks[id] = newDisk(left)
	old.release()
	c.resume(id)
	c.net.Host(id + ":7401").Crash()
	c.net.Host(id + ":7481").Crash()
	defer time.AfterFunc(2*time.Minute, func() {
		var stacks strings.Builder
		pprof.Lookup("goroutine").WriteTo(&stacks, 1)
		c.t.Errorf("node %s does not close:\n%s", id, &stacks)
	}).Stop()
	c.nodes[id].Close() // its disk and network are dead, so it can only exit
	delete(c.nodes, id)
}

// files returns a node's view of its disk.
func (c *cluster) files(id string) vfs.FS {
	if c.shared != nil {
		return mount{c.disks[id].faulty, c.shared}
	}
	return c.disks[id].faulty
}

func (c *cluster) stopAll() {
	for id, n := range c.nodes {
		if err := n.Stop(context.Background()); err != nil && !errors.Is(err, net.ErrClosed) {
			c.t.Errorf("stop %s: %v", id, err)
		}
	}
	c.broker.Close()
}

func (c *cluster) produce(from, to int) {
	c.t.Helper()
	var values []string
	for i := from; i < to; i++ {
		values = append(values, fmt.Sprintf(`{"tenant":%d,"id":%d,"text":"event %d"}`, i%7, i, i))
	}
	c.produceValues(values...)
}

func (c *cluster) produceValues(values ...string) {
	c.t.Helper()
	client, err := kgo.NewClient(kgo.SeedBrokers(c.broker.ListenAddrs()...), kgo.DefaultProduceTopic("app"),
		kgo.Dialer(c.kafka.DialContext), kgo.RecordPartitioner(kgo.RoundRobinPartitioner()))
	if err != nil {
		c.t.Fatal(err)
	}
	defer client.Close()
	for _, value := range values {
		client.Produce(context.Background(), &kgo.Record{Value: []byte(value)}, func(_ *kgo.Record, err error) {
			if err != nil {
				c.t.Errorf("produce: %v", err)
			}
		})
	}
	if err := client.Flush(context.Background()); err != nil {
		c.t.Fatal(err)
	}
}

// rows reads the entire table from one node.
func (c *cluster) rows(id string) (map[int64]int, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 20*time.Second)
	defer cancel()
	r, err := c.nodes[id].reader.Rows(ctx, "events", query.Request{Columns: []string{"kafka_partition", "kafka_offset", "text"}})
	if err != nil {
		return nil, err
	}
	defer r.Stream.Close()
	out := map[int64]int{}
	err = read.Each(r.Stream, func(b *batch.Batch) error {
		for i := range b.Rows {
			out[b.Columns[0].Int(i)<<40|b.Columns[1].Int(i)]++
		}
		return nil
	})
	return out, err
}

// await waits, in the bubble's time, until the table has want rows, each offset once.
func (c *cluster) await(id string, want int) {
	c.t.Helper()
	var got map[int64]int
	var err error
	for range 600 {
		if got, err = c.rows(id); err == nil && len(got) == want {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	if err != nil || len(got) != want {
		c.t.Fatalf("node %s: got %d offsets, %v, want %d; status %+v",
			id, len(got), err, want, c.nodes[id].status(context.Background()).Reasons)
	}
	for at, times := range got {
		if times != 1 {
			c.t.Fatalf("partition %d offset %d is there %d times", at>>40, at&(1<<40-1), times)
		}
	}
}

// awaitHealthy waits until a node reports the cluster as healthy.
func (c *cluster) awaitHealthy(id string) api.Status {
	c.t.Helper()
	var s api.Status
	for range 600 {
		if s = c.nodes[id].status(context.Background()); s.Healthy {
			return s
		}
		time.Sleep(100 * time.Millisecond)
	}
	c.t.Fatalf("not healthy: %v", s.Reasons)
	return s
}

func TestClusterOfThree(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 3, 1)
		c.startAll()
		c.produce(0, 2000)
		c.await("n1", 2000)
		c.awaitHealthy("n2")
		c.kill("n2", 0.5)
		c.produce(2000, 4000)
		c.await("n3", 4000)
		c.start("n2")
		c.await("n2", 4000)
		c.awaitHealthy("n1")
		for _, id := range []string{"n1", "n2", "n3"} {
			c.kill(id, 0)
		}
		c.startAll()
		c.await("n2", 4000)
		c.awaitHealthy("n3")
		c.stopAll()
	})
}

func TestClusterOfOne(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 1, 1, 1)
		c.startAll()
		c.produce(0, 1000)
		c.await("n1", 1000)
		c.kill("n1", 0)
		c.start("n1")
		c.produce(1000, 1500)
		c.await("n1", 1500)
		c.stopAll()
	})
}

var _ io.Reader = entropy{}

// TestRemoteReadsAndWrites has single-replica tablets on three nodes. Every node writes to tablets
// that it does not hold, and reads their rows and ledgers.
func TestRemoteReadsAndWrites(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := newCluster(t, 3, 1, 1)
		c.startAll()
		c.produce(0, 1000)
		for _, id := range []string{"n1", "n2", "n3"} {
			c.await(id, 1000)
			s, err := c.nodes[id].routes.Snapshots.Snapshot(context.Background(), "events", 0)
			if err != nil || len(s.Sources) != 4 {
				t.Fatalf("snapshot on %s: %+v, %v", id, s, err)
			}
			for _, source := range s.Sources {
				if source.NothingFrom < 250 {
					t.Errorf("on %s: nothing from %d of partition %d, want at least 250", id, source.NothingFrom, source.Partition)
				}
			}
		}
		c.stopAll()
	})
}

func (n *Node) status(ctx context.Context) api.Status { return n.cluster.Status(ctx) }

// names lists the configured nodes.
func (n *Node) names() (names []string) {
	for _, c := range n.options.Config.Cluster.Nodes {
		names = append(names, c.ID)
	}
	return names
}
