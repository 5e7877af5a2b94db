package clustertest

// Cluster: its nodes, and how they start and stop.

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
	"time"

	"github.com/twmb/franz-go/pkg/kfake"

	"nyala/configs"
	"nyala/connector/export/place"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/job/backup"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/node"
	"nyala/raftlog"
	"nyala/raftlog/simnet"
	"nyala/store/vfs"
)

// Cluster is a set of complete nodes with a broker, a network and disks, all in memory and in one
// bubble.
type Cluster struct {
	T            *testing.T
	Config       *configs.Config
	Configs      map[string]*configs.Config // per-node configuration overrides
	Formats      map[string]int             // the newest data formats that such nodes report
	Net          *simnet.Network
	KafkaNetwork kfake.VirtualNetwork
	Broker       *kfake.Cluster
	Disks        map[string]*Disk
	Nodes        map[string]*node.Node // those that run
	Rand         *rand.Rand
	Wires        map[string]*Wire
	Clocks       map[string]*clock
	Starts       uint64 // of any node so far
	Seed         uint64
	EntryRows    int    // maximum rows per entry; 0 means the default
	Crowd        int    // Options.crowd
	OpenFiles    int    // limit of open tablet files; 0 means the default
	TabletLimit  int    // of awake replicas per node; 0 means the default
	Yield        func() // of all nodes; simulates the wait for a CPU
	Observers    []Observer
	Log          slog.Handler // of all nodes; the default discards
	DNS          *DNS         // nil: nodes look up no names
	Seeds        int          // if set, a node starts with a file that lists only so many nodes, and itself
	Security     *Security    // nil: no node has an access section

	Flush            node.FlushOptions
	ExportCheapBytes int64 // 1 gives even the tiny files of a test delete files in an export

	SleepAfter time.Duration // idle time before a tablet sleeps; 0 means the default
	Heartbeat  time.Duration // consumer group heartbeat interval; 0 means the default
	Segment    int64
	Timings    raftlog.Timings
	Replays    replay.Breaks
	Shared     *vfs.Faulty // mounted at /lake on all nodes; may be nil

	// EditFile, if set, returns the file with which a node starts. Unlike Config, no goroutine reads it.
	EditFile func(*configs.Config) *configs.Config
	// ExtraFeature, if set, creates one more feature on each node.
	ExtraFeature func(*feature.Host) feature.Feature
	// WrapCold, if set, adds faults to a node's destinations of cold ranges.
	WrapCold func(id string, p place.Place) place.Place
	// DialDestination connects exports and backups to servers such as those of package placetest. Without
	// it, they reach no server.
	DialDestination func(ctx context.Context, network, address string) (net.Conn, error)

	traps   traps
	holding rebuildHold
}

// Observer follows the nodes of a cluster. Nodes call it concurrently.
type Observer interface {
	// Started is called after each start of a node.
	Started(id string, n *node.Node)
	// Reached is called at each failpoint, before a trap there fires.
	Reached(id, point string)
}

// New creates a cluster of Config, whose topic app has four partitions. No node is started yet.
func New(t *testing.T, nodes, replicas int, seed uint64) *Cluster {
	return NewOf(t, nodes, replicas, seed, Config, kfake.NumBrokers(1), kfake.Ports(9092), kfake.SeedTopics(4, "app"))
}

// NewOf creates a cluster from a configuration with placeholders for replicas, nodes and
// brokers. With -short, it skips the test.
func NewOf(t *testing.T, nodes, replicas int, seed uint64, config string, kafka ...kfake.Opt) *Cluster {
	if testing.Short() {
		t.Skip("runs a cluster")
	}

	c := &Cluster{
		T: t, Seed: seed, Rand: rand.New(rand.NewPCG(seed, 1)), Net: simnet.New(seed), Log: slog.DiscardHandler,
		Nodes: map[string]*node.Node{}, Configs: map[string]*configs.Config{}, Formats: map[string]int{},
		Disks: map[string]*Disk{}, Wires: map[string]*Wire{}, Clocks: map[string]*clock{},
		Flush: node.FlushOptions{Bytes: 64 << 10, Age: 10 * time.Second},
	}
	broker, err := kfake.NewCluster(append(kafka, kfake.ListenFn(c.KafkaNetwork.Listen))...)
	if err != nil {
		t.Fatal(err)
	}
	c.Broker = broker
	var list strings.Builder
	for i := range nodes {
		fmt.Fprintf(&list, "    - {id: n%d, peer: 'n%d:7401', http: 'n%d:7481', data: data/n%d}\n", i+1, i+1, i+1, i+1)
	}
	text := fmt.Sprintf(config, replicas, list.String(), strings.Join(broker.ListenAddrs(), ","))
	c.Config, err = configs.Parse("test.yaml", []byte(text), nil, nil)
	if err != nil {
		t.Fatal(err)
	}
	c.Config.Open = true
	for _, n := range c.Config.Cluster.Nodes {
		c.Disks[n.ID] = NewDisk(vfs.NewMem())
		c.Clocks[n.ID] = newClock()
		c.Wires[n.ID] = &Wire{Conns: map[*WireConn]bool{}}
	}
	return c
}

// Start starts a node on its disk.
func (c *Cluster) Start(id string) {
	c.T.Helper()
	if err := c.TryStart(id); err != nil {
		c.T.Fatalf("start %s: %v", id, err)
	}
}

// TryStart is Start for a node that may fail to start.
func (c *Cluster) TryStart(id string) error {
	c.Starts++
	config := cmp.Or(c.Configs[id], c.Config)
	if c.EditFile != nil {
		config = c.EditFile(config)
	}
	if c.Security != nil {
		config = c.withAccess(id, *config)
	}
	if c.Seeds > 0 {
		config = c.withSeeds(id, *config)
	}
	n, err := node.Start(node.Options{
		Config: config, Node: id, FS: c.Files(id), Dial: c.Dial(id), Entropy: c.Entropy(), Now: c.Clocks[id].Now,
		Logger: c.Logger(), Listen: func(addr string) (net.Listener, error) { return c.Net.Host(c.DNS.byName(addr)).Listen(), nil },
		Flush: c.Flush, Segment: c.Segment, Timings: c.Timings, Yield: c.Yield, Lookup: c.DNS.lookup(),
		Format: c.Formats[id], Reached: c.reachedOn(id), EntryRows: c.EntryRows, OpenFiles: c.OpenFiles,
		Replays: c.Replays, SleepAfter: c.SleepAfter, Heartbeat: c.Heartbeat, Crowd: c.Crowd, TabletLimit: c.TabletLimit,
		ExtraFeature: c.ExtraFeature, WrapCold: c.wrapCold(id), DialDestination: c.dialDestination, ExportCheapBytes: c.ExportCheapBytes,
	})
	if err == nil {
		c.Nodes[id] = n
		for _, o := range c.Observers {
			o.Started(id, n)
		}
	} else if left := c.sprung(id); left != nil { // its power was cut meanwhile
		c.Disks[id] = NewDisk(left)
		return c.TryStart(id)
	}
	return err
}

func (c *Cluster) dialDestination(ctx context.Context, network, address string) (net.Conn, error) {
	if c.DialDestination == nil {
		return nil, errors.New("clustertest: the cluster has no DialDestination")
	}
	return c.DialDestination(ctx, network, address)
}

func (c *Cluster) wrapCold(id string) func(place.Place) place.Place {
	if c.WrapCold == nil {
		return nil
	}
	return func(p place.Place) place.Place { return c.WrapCold(id, p) }
}

// StartAll starts all configured nodes.
func (c *Cluster) StartAll() {
	for _, n := range c.Config.Cluster.Nodes {
		c.Start(n.ID)
	}
}

// Files returns a node's view of its disk.
func (c *Cluster) Files(id string) vfs.FS {
	if c.Shared != nil {
		return mount{c.Disks[id].Faulty, c.Shared}
	}
	return c.Disks[id].Faulty
}

// StopAll stops the running nodes gracefully, and the broker.
func (c *Cluster) StopAll() {
	for id, n := range c.Nodes {
		if err := n.Stop(context.Background()); err != nil && !errors.Is(err, net.ErrClosed) {
			c.T.Errorf("stop %s: %v", id, err)
		}
	}
	c.Broker.Close()
}

// Stop stops a node as SIGTERM does.
func (c *Cluster) Stop(id string) {
	if err := c.Nodes[id].Stop(c.T.Context()); err != nil {
		c.T.Errorf("stop %s: %v", id, err)
	}
	delete(c.Nodes, id)
	c.Net.Host(id + ":7401").Crash() // not the http address, whose last responses are still on their way
}

// Kill cuts a node's power. survive is the fraction of unsynced bytes that reach its disk.
func (c *Cluster) Kill(id string, survive float64) { c.KillApart(id, survive, survive) }

// KillApart is Kill with separate fractions for file blocks and directory entries.
func (c *Cluster) KillApart(id string, blocks, entries float64) {
	old := c.Disks[id]
	old.killed.Store(true)
	left := c.sprung(id)
	if left == nil {
		left = old.CrashApart(rand.New(rand.NewPCG(c.Seed, c.Starts)), blocks, entries)
	}
	c.Disks[id] = NewDisk(left)
	old.Release()
	c.Resume(id)
	c.Net.Host(id + ":7401").Crash()
	c.Net.Host(id + ":7481").Crash()
	defer time.AfterFunc(2*time.Minute, func() {
		var stacks strings.Builder
		pprof.Lookup("goroutine").WriteTo(&stacks, 1)
		c.T.Errorf("node %s does not close:\n%s", id, &stacks)
	}).Stop()
	c.Nodes[id].Close() // its disk and network are dead, so it can only exit
	delete(c.Nodes, id)
}

// StartWith starts a node on a disk, and returns its previous disk.
func (c *Cluster) StartWith(id string, d *Disk) (before *Disk) {
	c.T.Helper()
	if c.Nodes[id] != nil {
		c.Stop(id)
	}
	before, c.Disks[id] = c.Disks[id], d
	c.Start(id)
	return before
}

// ReplaceCluster loses all disks, and starts some of the nodes without a definition.
func (c *Cluster) ReplaceCluster(nodes int) {
	for id := range c.Nodes {
		c.Stop(id)
	}
	empty := c.Config.WithDefinition(&configs.Config{})
	empty.Cluster.Nodes, empty.Cluster.Replicas, c.Security = empty.Cluster.Nodes[:nodes], nodes, nil
	for _, n := range empty.Cluster.Nodes {
		c.Disks[n.ID], c.Configs[n.ID] = NewDisk(vfs.NewMem()), empty
		c.Start(n.ID)
	}
	c.AwaitThat("the cluster exists", func() bool { _, err := backup.Latest(c.T.Context(), c.Nodes["n1"].Host); return err == nil })
}

// Must fails the test on an error.
func (c *Cluster) Must(err error) {
	c.T.Helper()
	if err != nil {
		c.T.Fatal(err)
	}
}

// IDs lists the configured nodes.
func (c *Cluster) IDs() []string {
	var ids []string
	for _, n := range c.Config.Cluster.Nodes {
		ids = append(ids, n.ID)
	}
	return ids
}

// entropy is deterministic, and different for every start of every node.
type entropy struct{ rng *rand.Rand }

func (e entropy) Read(b []byte) (int, error) {
	for i := range b {
		b[i] = byte(e.rng.Uint32())
	}
	return len(b), nil
}

// Entropy returns random bytes that depend only on the seed and on Starts.
func (c *Cluster) Entropy() io.Reader {
	return entropy{rand.New(rand.NewPCG(c.Seed, c.Starts))}
}

// Logger returns a node's logger: Log, or a verbose one for debugging.
func (c *Cluster) Logger() *slog.Logger {
	if os.Getenv("NYALA_TEST_LOG") == "" {
		return slog.New(c.Log)
	}
	return slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelDebug}))
}
