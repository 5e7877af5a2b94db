package connector

// Node: start, stop, close; all parts and their order.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"path"
	"slices"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/disks"
	"nyala/connector/export"
	"nyala/connector/export/lake"
	"nyala/connector/internal/clocks"
	"nyala/connector/internal/clustertime"
	"nyala/connector/internal/diskspace"
	"nyala/connector/internal/peer"
	"nyala/connector/internal/recovery"
	"nyala/connector/internal/replay"
	"nyala/connector/internal/replicas"
	"nyala/connector/internal/routes"
	"nyala/connector/internal/status"
	"nyala/connector/internal/system"
	"nyala/connector/live"
	"nyala/connector/read"
	"nyala/connector/verify"
	"nyala/connector/wait"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/internal/failpoint"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

// Options are what a node is made from. All contact with the machine goes through them, so that a
// whole cluster runs in a simulation.
type Options struct {
	Config  *configs.Config
	Node    string // its id in the configuration
	FS      vfs.FS
	Listen  func(addr string) (net.Listener, error)
	Dial    func(ctx context.Context, addr string) (net.Conn, error) // to other nodes and to Kafka
	Entropy io.Reader
	Now     func() time.Time // the machine's clock, never used for waits and ages; nil means time.Now
	Logger  *slog.Logger
	Version string
	Timings raftlog.Timings // the zero value means the defaults
	Flush   FlushOptions
	Segment int64 // bytes of a segment of the log; 0 means the log's default
	// Freshness is called as rows become readable, with the age of the oldest; nil: only the metric
	// is kept.
	Freshness func(seconds float64, rows int)
	// Machine is the machine's root directory, whose proc and sys say how much memory the process may
	// have; nil: unknown.
	Machine fs.FS
	// ExportFS is the file system of scheduled exports, which other users read; nil means FS.
	ExportFS vfs.FS

	// Only tests set the fields below.

	versionsKept int                // settings versions of a connector that are remembered; 0 means the default
	rules        decode.Rules       // the newest version of the decoder's rules that the node knows; 0 means the newest
	format       int                // the newest format that the node knows (catalog/format.go); 0 means the newest
	reached      func(point string) // is told of each step that a room's Points lists
	sleepAfter   time.Duration      // without a row, before a tablet whose time is over goes to sleep; 0 means the default
	heartbeat    time.Duration      // of consumer groups; 0 means the default
	openFiles    int                // of tablets; 0 means what the machine allows
	rows         int                // of a chunk and of an entry; 0 means the defaults
	replays      replay.Breaks      // makes the steps of replays small, and interrupts them
}

// diskPatience is how long a write of the log and its fsync may take. If the disk hangs longer, the
// node ends and others lead. With much less, nodes would end on a machine that is only busy.
const diskPatience = 8 * time.Second

// openFilesMax is how many files of tablets stay open at most. To open one takes some microseconds.
const openFilesMax = 16 << 10

// FlushOptions say when a tablet's MemRowSet becomes files, and what of these stays in memory; zero
// means the store's defaults.
type FlushOptions struct {
	Bytes int64
	Age   time.Duration
	Keys  int64 // bytes of the keys of files that stay in memory
}

// Node is one running node. Start opens what is on disk and returns; joining the cluster, opening
// tablets and reading Kafka go on in goroutines that Close waits for.
//
// Its goroutines are watch, which notices when the node cannot go on; diskRoom.watch; join, which
// starts the others once the system group runs; saveCatalog; those of control.Leader, control.Groups,
// control.Sleepers, replicas, connectors and contact; and those of the HTTP server.
type Node struct {
	options  Options
	self     configs.ClusterNode
	identity Identity
	log      *slog.Logger
	wanted   catalog.Wanted
	faults   *control.Faults
	groups   *control.Groups   // what this node does for the groups that it leads
	sleepers *control.Sleepers // and for their tablets, when nobody writes them
	healer   *control.Healer   // moves replicas from nodes that are gone or drained, and to new ones

	data       *dataDirectory
	raft       *raftlog.Log
	disks      *diskspace.Monitor
	tablets    *store.Manager
	catalog    *catalog.Catalog
	system     *system.Group
	joiner     *joiner
	contact    *contact
	clock      *clustertime.Clock
	clocks     *clocks.Keeper
	admission  *admission
	replicas   *replicas.Set
	connectors *connectors
	router     *router
	sender     *ingest.Sender
	handshakes *peer.Handshakes
	peers      *peer.Client   // asks other nodes by HTTP
	server     *routes.Server // answers users and other nodes
	routes     *routes.Routes
	metrics    *status.Metrics
	local      *status.Local
	cluster    *status.Cluster

	reader    *read.Reader
	exports   *export.Server
	verifier  *verify.Server
	recoverer *recovery.Recoverer
	replayer  *replay.Replayer

	scheduler *lake.Scheduler // of exports

	longReads longReads
	failures  status.Failures // of background work

	ctx    context.Context
	cancel context.CancelCauseFunc
	work   sync.WaitGroup
	lock   io.Closer
	opened chan struct{} // closed when all parts above are there
	ready  chan struct{} // closed when the node is registered
	ended  chan struct{} // closed when the node cannot go on
	cause  error         // why; written before ended is closed

	phase phase
}

// Start opens a node and begins to join its cluster.
func Start(o Options) (*Node, error) {
	self, err := nodeConfig(o.Config, o.Node)
	if err != nil {
		return nil, err
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	n := &Node{options: o, self: self, log: o.Logger.With("node", o.Node), opened: make(chan struct{}), ready: make(chan struct{}),
		ended: make(chan struct{})}
	n.clock = clustertime.New(o.Now)
	o.Now = n.clock.Timestamp // nothing is stamped with the machine's clock
	n.options.Now = o.Now
	n.longReads.times = map[int64]int{}
	n.phase.log, n.phase.ready, n.data = n.log, n.ready, newDataDirectory(&o, self, n.log)
	n.faults = control.NewFaults(n.log)
	n.ctx, n.cancel = context.WithCancelCause(context.Background())
	if n.wanted, err = control.Wanted(o.Config, n.rules()); err != nil {
		return nil, err
	}
	n.metrics = status.NewMetrics(o.Freshness)
	n.contact, n.admission = &contact{n: n}, &admission{n: n}
	n.router = &router{n: n}
	sender := ingest.SenderOptions{Write: n.writeRowsTracked, EntryRows: o.rows, Logger: n.log, Reached: failpoint.ByName[ingest.Point](o.reached)}
	n.sender = ingest.NewSender(sender)
	if err := n.open(); err != nil {
		n.cancel(err)
		n.work.Wait() // the HTTP server gives back its address
		return nil, errors.Join(err, n.closeParts())
	}
	n.background(n.clocks.Run)
	n.server.Serve(n.routes)
	close(n.opened)
	n.phase.set("joining the cluster")
	n.background(n.watch)
	n.background(n.disks.Watch)
	n.background(n.replicas.Disks.Watch)
	n.background(n.join)
	n.background(n.saveCatalog)
	return n, nil
}

// open takes the data directory, the two addresses and everything on disk, in the order in which a
// person's mistakes are found soonest.
func (n *Node) open() (err error) {
	o := n.options
	if n.identity, n.lock, err = openIdentity(o.FS, n.self.Data, o.Config.Cluster.Name, o.Node, o.Entropy); err != nil {
		return n.data.refused(err)
	}
	if err := verify.Clean(o.FS, path.Join(n.self.Data, verifyDir)); err != nil {
		return err
	}
	owner := fmt.Sprintf("%s %s#%s", n.identity.Cluster, n.identity.Node, n.identity.Incarnation)
	homes, err := disks.Open(disks.Options{FS: o.FS, Data: n.self.Data, Dirs: o.Config.Cluster.Disks[o.Node], Owner: owner, Logger: n.log})
	if err != nil {
		return err
	}
	peers, err := o.Listen(n.self.Peer)
	if err != nil {
		return fmt.Errorf("connector: peer address %s of node %s: %w", n.self.Peer, o.Node, err)
	}
	web, err := o.Listen(n.self.HTTP)
	if err != nil {
		return errors.Join(fmt.Errorf("connector: http address %s of node %s: %w", n.self.HTTP, o.Node, err), peers.Close())
	}
	n.server = routes.Listen(n.ctx, &n.work, web, routes.UserConnections(o.Config.Node.MemoryBytes), n.log)
	used, err := n.data.used(homes)
	if err == nil {
		n.catalog, err = n.data.openCatalog(failpoint.ByName[catalog.Point](o.reached))
	}
	if err != nil {
		return errors.Join(err, peers.Close())
	}
	n.system = system.New(system.Options{
		Self: n.member(), Catalog: n.catalog, Now: o.Now, SlowestWrite: func() time.Duration { return n.raft.SlowestWrite() },
	})
	parts := divide(o.Config.Node.MemoryBytes)
	n.raft, err = raftlog.Open(raftlog.Options{
		Node: o.Node, Incarnation: n.identity.Incarnation, Cluster: o.Config.Cluster.Name,
		ClusterID: n.system.ClusterID, Knows: n.system.Knows, RejectOlder: n.system.RejectsOlder,
		FS: o.FS, Dir: path.Join(n.self.Data, walDir), Used: used, PageCache: o.Config.Node.Durability == configs.PageCache,
		Listener: peers, Dial: o.Dial, Address: func(node string) string { return peer.Address(o.Config.Cluster.Nodes, node) }, Preferred: n.system.PreferredLeader, Gone: n.system.IsGone, VotesFrom: n.system.VotesFrom, Watched: raftlog.GroupID(catalog.SystemTablet), Files: n.openFile, Requests: n.answerCall, HTTP: n.server.AcceptPeer,
		SegmentBytes: o.Segment, CacheBytes: parts.cache, AppendMax: parts.appends, AwaitMemory: n.awaitMemory, WriteTimeout: diskPatience, Timings: o.Timings, OnSync: n.metrics.ObserveSync, Logger: n.log, Reached: failpoint.ByName[raftlog.Point](o.reached),
	})
	if err != nil {
		return errors.Join(n.data.refused(err), peers.Close())
	}
	whole, err := n.data.compareAges(n.raft, n.catalog, homes)
	if err != nil {
		return err
	}
	n.disks = diskspace.New(diskspace.Options{
		FS: o.FS, Data: n.self.Data, WAL: walDir, Homes: homes.Working, Limit: o.Config.Node.DiskPercent, Stats: n.raft.Stats, Logger: n.log,
	})
	n.replicas, err = replicas.Open(replicas.Options{
		System: n.system, Log: n.raft, Disks: homes, Whole: whole, Faults: n.faults, Logger: n.log, Go: n.background,
		LogDamaged: n.data.loseLog, DiskFull: n.disks.Reason, Reached: failpoint.ByName[replicas.Point](o.reached),
		Store: store.ManagerOptions{
			FS: vfs.NewPool(o.FS, cmp.Or(o.openFiles, min(vfs.FileLimit()/2, openFilesMax))), Dir: path.Join(n.self.Data, tabletsDir),
			MemoryBytes: parts.rows, RefillRate: o.Config.Cluster.RepairRate, KeysBytes: o.Flush.Keys, FlushBytes: o.Flush.Bytes,
			FlushAge: o.Flush.Age, Now: o.Now, Attempted: n.failures.TabletAttempted, Merged: n.metrics.ObserveMerge, Logger: n.log,
			Reached: failpoint.ByName[store.Point](o.reached),
		},
	})
	if err != nil {
		return err
	}
	n.tablets = n.replicas.Tablets
	n.handshakes = &peer.Handshakes{Self: n.self, Log: n.raft, Catalog: n.catalog}
	n.peers = peer.NewClient(o.Config.Cluster.Nodes, o.Dial, n.raft.DialHTTP, n.handshakes)
	n.clocks = clocks.New(n.clock, clocks.Options{
		Nodes: o.Config.Cluster.Nodes, System: n.system, Log: n.raft, Peers: n.peers, Replicas: n.replicas, Logger: n.log,
	})
	n.groups = &control.Groups{Node: controlNode{n.replicas, n}, Name: o.Node, Faults: n.faults, Logger: n.log}
	n.sleepers = &control.Sleepers{Node: controlNode{n.replicas, n}, Logger: n.log, Now: o.Now, Times: n.clocks.Times, Quiet: o.sleepAfter, Reached: failpoint.ByName[control.Point](o.reached)}
	n.healer = &control.Healer{Node: controlNode{n.replicas, n}, Name: o.Node, RepairAfter: o.Config.Cluster.RepairAfter, DiskPercent: o.Config.Node.DiskPercent, Logger: n.log}
	n.connectors = newConnectors(o.Config.Connectors, n.catalog, n.faults, n.startConnector)
	n.cluster = status.NewCluster(status.ClusterOptions{
		Node: o.Node, Version: o.Version, Config: o.Config, Wanted: n.wanted, Catalog: n.catalog, Peers: n.peers, Clocks: n.clocks,
		Own: func() api.Local { return n.local.Report((*store.Tablet).Status) },
	})
	n.openReads()
	n.local = status.NewLocal(status.LocalOptions{
		Self: n.self, Config: o.Config, Wanted: n.wanted, Rules: n.rules(), Format: cmp.Or(o.format, catalog.NewestFormat), Machine: o.Machine,
		Phase: n.phase.current, Connectors: n.connectors.statuses, System: n.system, Log: n.raft, Replicas: n.replicas, Space: n.disks,
		Clocks: n.clocks, Reader: n.reader, Scheduler: n.scheduler, Sleepers: n.sleepers, Healer: n.healer,
		Faults: n.faults, Failures: &n.failures,
	})
	n.recoverer = recovery.New(recovery.Options{
		Config: o.Config, OptionsOf: n.connectorOptions, System: n.system, Log: n.raft, Replicas: n.replicas, Logger: n.log,
	})
	engines := live.New(n.reader, n.tablets)
	engines.Clock = n.clock
	n.routes = routes.New(routes.Options{
		Config: o.Config, Check: n.admission.checkRequest, WritesExport: n.writesExport, System: n.system, Replicas: n.replicas,
		Peers: n.peers, Clocks: n.clocks, Local: n.local, Cluster: n.cluster, Metrics: n.metrics.Handler(n.local), Reader: n.reader,
		Writer: n.newWriteServer(), Engines: engines, Snapshots: n.exports, Scheduler: n.scheduler, Verifier: n.verifier,
		Replayer: n.replayer, Recoverer: n.recoverer, Logger: n.log,
	})
	n.joiner = &joiner{
		self: n.self, identity: n.identity, nodes: o.Config.Cluster.Nodes, voters: systemVoters(o.Config), data: n.data, catalog: n.catalog,
		raft: n.raft, system: n.system, replicas: n.replicas, phase: &n.phase, log: n.log,
	}
	return nil
}

// join joins the cluster, and starts the other parts as soon as each can run. It ends early only when
// ctx is done.
func (n *Node) join(ctx context.Context) {
	n.raft.BeginRun()
	if n.admission.await(ctx) != nil {
		return
	}
	n.background(n.admission.watchReleases)
	if n.joiner.startSystemGroup(ctx) != nil {
		return
	}
	leader := &control.Leader{
		Node: controlNode{n.replicas, n}, Cluster: n.options.Config.Cluster.Name, Wanted: n.wanted, Faults: n.faults, Logger: n.log,
		Now: n.options.Now, Times: n.clocks.Times, Entropy: n.options.Entropy, VersionsKept: n.options.versionsKept, Reached: failpoint.ByName[control.Point](n.options.reached),
	}
	n.background(func(ctx context.Context) {
		n.clocks.AwaitAgreed(ctx)
		leader.Run(ctx)
	})
	n.background(n.healer.Run)
	n.replicas.StartSaved(ctx)
	if n.joiner.register(ctx) != nil {
		return
	}
	n.clocks.AwaitAgreedBriefly(ctx)
	close(n.ready)
	n.background(n.replicas.Run)
	n.background(n.groups.Run)
	n.background(n.sleepers.Run)
	n.background(n.connectors.run)
	n.background(n.contact.run)
	n.background(n.scheduler.Run)
	n.background(n.clearDropped)
	n.background(n.replayer.Restore)
	n.background(n.holdHistory)
}

// background runs f in a goroutine that Close waits for.
func (n *Node) background(f func(ctx context.Context)) { n.work.Go(func() { f(n.ctx) }) }

func (n *Node) member() catalog.Member {
	return catalog.Member{Node: n.options.Node, Incarnation: n.identity.Incarnation}
}

// saveCatalog writes the catalog from time to time. A disk that fails here fails the log too, which
// tells the node; so it is said and tried again, never given up.
func (n *Node) saveCatalog(ctx context.Context) {
	for ctx.Err() == nil {
		err := n.catalog.Run(ctx, func() {
			n.failures.Attempted(status.WorkSaveCatalog, "", nil)
			if g := n.system.Member(); g != nil {
				g.Cut()
			}
		})
		if err != nil && ctx.Err() == nil {
			n.failures.Attempted(status.WorkSaveCatalog, "", err)
			n.log.Error("catalog not saved", "error", err)
			wait.Sleep(ctx, time.Second)
		}
	}
}

// Checkpoint turns all rows that the replicas of this node have applied into files, and returns
// when that is durable here. It goes through the logs, so other replicas do the same.
func (n *Node) Checkpoint(ctx context.Context) error { return n.replicas.Checkpoint(ctx) }

// leaveLimit is how long a node that was removed may take to give back what it reads from Kafka.
const leaveLimit = 5 * time.Second

// Done is closed when the node cannot go on, as after a failed fsync.
func (n *Node) Done() <-chan struct{} { return n.ended }

// Err says why Done is closed; nil while it is not.
func (n *Node) Err() error {
	select {
	case <-n.ended:
		return n.cause
	default:
		return nil
	}
}

// watch closes ended when the log of the node has failed, or that of the system group could not be
// read: without the catalog a node is none, and what it has in memory of it cannot be made anew but
// by a start.
func (n *Node) watch(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	for n.cause == nil {
		select {
		case <-n.raft.Done():
			n.cause = cmp.Or(n.raft.Err(), errors.New("connector: the log is closed"))
		case <-tick.C:
			if n.cause = n.broken(); errors.Is(n.cause, ErrRemoved) {
				n.leave(ctx)
			} else if n.cause != nil {
				n.log.Error("the node cannot go on", "error", n.cause)
			}
		case <-ctx.Done():
			return
		}
	}
	close(n.ended)
}

// leave gives back what a removed node reads from Kafka, or the others would wait for it.
func (n *Node) leave(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, leaveLimit)
	defer cancel()
	for _, c := range n.connectors.all() {
		c.SkipDrain()
	}
	n.connectors.stop(ctx)
}

// ErrRemoved ends a node that a user has removed.
var ErrRemoved = errors.New("connector: the node was removed from the cluster")

// broken says why the node cannot go on, beside a log that cannot be written.
func (n *Node) broken() error {
	if g := n.system.Member(); g != nil && g.Err() != nil {
		return fmt.Errorf("connector: system group: %w", g.Err())
	}
	if lost := n.data.logLost.Load(); lost != nil {
		return *lost
	}
	if err := n.admission.evicted(); err != nil {
		return err
	}
	select {
	case <-n.ready:
		if n.catalog.Snapshot().IsRemoved(n.member()) || n.contact.removed.Load() { // after a start it is refused, and never ready
			return ErrRemoved
		}
	default:
	}
	return n.replicas.Disks.Err()
}

// stopLimit is how long a graceful stop may take before it becomes a plain one.
const stopLimit = 25 * time.Second

// Stop drains the node: its connectors checkpoint and leave their groups, its leaders are handed
// over; then it closes. What is not done within the limit is cut short, which costs others a moment
// and nobody a row.
func (n *Node) Stop(ctx context.Context) error {
	n.phase.set("stopping")
	ctx, cancel := context.WithTimeout(ctx, stopLimit)
	defer cancel()
	n.connectors.stop(ctx)
	n.groups.HandOver(ctx)
	if err := n.catalog.Save(ctx); err != nil {
		n.log.Warn("catalog not saved at the stop, the log has it", "error", err)
	}
	return n.Close()
}

// closeLimit is how long the end of a node may take whose log has failed: where that hangs, a flush
// may hang, too.
const closeLimit = 3 * diskPatience

// Close stops the node at once. What was acknowledged is safe. It waits for all that the node
// began, unless its log has failed: then for closeLimit at most.
func (n *Node) Close() error {
	n.cancel(errors.New("connector: the node is closing"))
	if n.raft != nil {
		n.raft.Hurry()
	}
	closed := make(chan error, 1)
	go func() {
		n.work.Wait()
		n.sender.Close()
		closed <- n.closeParts()
	}()
	var limit <-chan time.Time
	if n.raft != nil && n.raft.Err() != nil {
		timer := time.NewTimer(closeLimit)
		defer timer.Stop()
		limit = timer.C
	}
	select {
	case err := <-closed:
		return err
	case <-limit:
		return fmt.Errorf("connector: some of its work did not end within %s, for its disk hangs: %w", closeLimit, n.raft.Err())
	}
}

func (n *Node) closeParts() error {
	var errs []error
	if n.raft != nil {
		errs = append(errs, n.raft.Close())
	}
	if n.tablets != nil {
		errs = append(errs, n.tablets.Close())
	}
	if n.lock != nil {
		errs = append(errs, n.lock.Close())
	}
	if n.peers != nil {
		n.peers.Close()
	}
	return errors.Join(errs...)
}

func nodeConfig(c *configs.Config, name string) (configs.ClusterNode, error) {
	i := slices.IndexFunc(c.Cluster.Nodes, func(n configs.ClusterNode) bool { return n.ID == name })
	if i < 0 {
		var names []string
		for _, n := range c.Cluster.Nodes {
			names = append(names, n.ID)
		}
		return configs.ClusterNode{}, fmt.Errorf("connector: node %q is not in the configuration, want one of %v: check --node, or NYALA_NODE", name, names)
	}
	return c.Cluster.Nodes[i], nil
}

// rules is the newest version of the decoder's rules that this node knows.
func (n *Node) rules() decode.Rules { return cmp.Or(n.options.rules, decode.NewestRules) }
