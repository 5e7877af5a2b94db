package connector

// Node: its components, and the order in which they are created and started.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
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
	exportplace "nyala/connector/export/place"
	"nyala/connector/internal/access"
	"nyala/connector/internal/backup"
	"nyala/connector/internal/clocks"
	"nyala/connector/internal/clustertime"
	"nyala/connector/internal/connect"
	"nyala/connector/internal/definition"
	"nyala/connector/internal/diskspace"
	"nyala/connector/internal/erase"
	"nyala/connector/internal/history"
	"nyala/connector/internal/peer"
	"nyala/connector/internal/recovery"
	"nyala/connector/internal/replay"
	"nyala/connector/internal/replicas"
	"nyala/connector/internal/restore"
	"nyala/connector/internal/routes"
	"nyala/connector/internal/seek"
	"nyala/connector/internal/status"
	"nyala/connector/internal/system"
	"nyala/connector/live"
	"nyala/connector/read"
	"nyala/connector/verify"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/internal/failpoint"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

// Options configure a node. All access to the machine goes through them, so that an entire cluster
// can run in a simulation.
type Options struct {
	Config  *configs.Config
	Node    string // the node's id in the configuration
	FS      vfs.FS
	Listen  func(addr string) (net.Listener, error)
	Dial    func(ctx context.Context, addr string) (net.Conn, error) // to other nodes and to Kafka
	Entropy io.Reader
	Now     func() time.Time // the machine's clock, never used for waits and ages; nil means time.Now
	Logger  *slog.Logger
	Version string
	Timings raftlog.Timings // the zero value means the defaults
	Flush   FlushOptions
	Segment int64 // size of a log segment in bytes; 0 means the log's default
	// Freshness, if not nil, is called as rows become readable, with the age of the oldest. The
	// metric is updated either way.
	Freshness func(seconds float64, rows int)
	// Machine is the machine's root directory, where proc and sys show the process's memory limit.
	// If it is nil, the limit is unknown.
	Machine fs.FS
	// ExportFS is the file system of scheduled exports, which other users read; nil means FS.
	ExportFS vfs.FS

	// Only tests set the fields below.

	versionsKept int                // settings versions to keep per connector; 0 means the default
	rules        decode.Rules       // the newest version of the decoder's rules that the node knows; 0 means the newest
	format       int                // the newest format that the node knows (catalog/format.go); 0 means the newest
	reached      func(point string) // called at each failpoint that a package's Points lists
	sleepAfter   time.Duration      // idle time before a tablet whose range has passed sleeps; 0 means the default
	crowd        int                // connectors behave as if the node had at least this many
	heartbeat    time.Duration      // consumer group heartbeat interval; 0 means the default
	openFiles    int                // limit of open tablet files; 0 derives it from the process's limit
	rows         int                // rows per chunk and per entry; 0 means the defaults
	replays      replay.Breaks      // shrinks and interrupts the steps of replays
}

// logWriteTimeout limits a log write and its fsync. If the disk hangs for longer, the node exits
// and others take over. A much lower value would stop nodes on machines that are merely busy.
const logWriteTimeout = 8 * time.Second

// openFilesMax is the maximum number of open tablet files. Reopening one takes microseconds.
const openFilesMax = 16 << 10

// FlushOptions control when a tablet's MemRowSet is flushed, and how much of the files stays in
// memory. Zero values mean the store's defaults.
type FlushOptions struct {
	Bytes int64
	Age   time.Duration
	Keys  int64 // bytes of key files kept in memory
}

// Node is a running node. Start opens the data on disk and returns. Joining the cluster, opening
// tablets and reading from Kafka continue in goroutines that Close waits for.
//
// Each component receives its dependencies when it is created, in open or assemble. If two
// components call each other, the earlier one receives a method of the Node.
type Node struct {
	options  Options
	self     configs.ClusterNode
	log      *slog.Logger
	clock    *clustertime.Clock
	phase    *phase
	faults   *control.Faults
	failures *status.Failures // failing background work
	metrics  *status.Metrics
	data     *dataDirectory
	peaks    history.Peaks

	// definition has the tables, connectors and exports. Those of options.Config may be outdated.
	definition *definition.Keeper

	// Created by open.
	guard    *access.Guard // nil without an access section
	identity Identity
	lock     io.Closer
	server   *routes.Server // HTTP server for users and other nodes
	catalog  *catalog.Catalog
	system   *system.Group
	raft     *raftlog.Log
	disks    *diskspace.Monitor
	replicas *replicas.Set
	tablets  *store.Manager

	// Created by assemble.
	peers        *peer.Client // HTTP client for other nodes
	clocks       *clocks.Keeper
	cluster      *status.Cluster
	router       *router
	sender       *ingest.Sender
	lookout      ingest.Lookout
	longReads    *longReads
	reader       *read.Reader
	systemTables *systemTables
	connectors   *connectors
	scheduler    *lake.Scheduler // runs scheduled exports
	replayer     *replay.Replayer
	eraser       *erase.Server
	cleaner      *erase.Cleaner
	recoverer    *recovery.Recoverer
	backups      *backup.Service
	restorer     *restore.Service
	leader       *control.Leader
	groups       *control.Groups   // manages the groups that this node leads
	sleepers     *control.Sleepers // puts their idle tablets to sleep
	healer       *control.Healer   // moves replicas off lost or drained nodes, and onto new ones
	admission    *admission
	joiner       *joiner
	contact      *contact
	local        *status.Local
	history      *history.Recorder
	routes       *routes.Routes

	ctx    context.Context
	cancel context.CancelCauseFunc
	work   sync.WaitGroup
	opened chan struct{} // closed when all components above exist
	ready  chan struct{} // closed when the node is registered
	ended  chan struct{} // closed on a fatal error
	cause  error         // that error; written before ended is closed
}

// Start opens a node and starts joining its cluster in the background.
func Start(o Options) (*Node, error) {
	self, err := nodeConfig(o.Config, o.Node)
	if err != nil {
		return nil, err
	}
	if o.Now == nil {
		o.Now = time.Now
	}
	clock := clustertime.New(o.Now)
	o.Now = clock.Timestamp // timestamps never come from the machine's clock
	log, ready := o.Logger.With("node", o.Node), make(chan struct{})
	n := &Node{
		options: o, self: self, log: log, clock: clock, phase: &phase{ready: ready, log: log}, faults: control.NewFaults(log),
		failures: &status.Failures{}, metrics: status.NewMetrics(o.Freshness), data: newDataDirectory(&o, self, log),
		opened: make(chan struct{}), ready: ready, ended: make(chan struct{}),
	}
	view := func() *catalog.Snapshot { return n.catalog.Snapshot() }
	if n.definition, err = definition.NewKeeper(o.Node, o.Config, n.rules(), view); err != nil {
		return nil, err
	}
	n.ctx, n.cancel = context.WithCancelCause(context.Background())
	if err := n.open(); err != nil {
		n.cancel(err)
		n.work.Wait() // until the HTTP server has released its address
		return nil, errors.Join(err, n.closeParts())
	}
	n.assemble()
	close(n.opened)
	n.server.Serve(n.routes)
	n.background(n.clocks.Run)
	n.background(n.guard.Run)
	n.phase.set("joining the cluster")
	n.background(n.watch)
	n.background(n.disks.Watch)
	n.background(n.replicas.Disks.Watch)
	n.background(n.join)
	n.background(n.saveCatalog)
	return n, nil
}

// open locks the data directory, binds both addresses and opens the data on disk, in the order that
// detects operator errors soonest.
func (n *Node) open() (err error) {
	o := n.options
	if n.guard, err = access.New(o.Config, n.self, o.Dial, n.log); err != nil {
		return err
	}
	if n.identity, n.lock, err = openIdentity(o.FS, n.self.Data, o.Config.Cluster.Name, o.Node, o.Entropy); err != nil {
		return n.data.withRemedy(err)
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
	n.server = routes.Listen(n.ctx, &n.work, web, routes.UserConnections(o.Config.Node.MemoryBytes), n.guard, n.log)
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
	parts := divideMemory(o.Config.Node.MemoryBytes)
	n.raft, err = raftlog.Open(raftlog.Options{
		Node: o.Node, Incarnation: n.identity.Incarnation, Cluster: o.Config.Cluster.Name,
		ClusterID: n.system.ClusterID, Knows: n.system.Knows, RejectOlder: n.system.RejectsOlder,
		FS: o.FS, Dir: path.Join(n.self.Data, walDir), Used: used, PageCache: o.Config.Node.Durability == configs.PageCache,
		Listener: n.guard.ListenPeers(peers), Dial: n.guard.DialPeers(o.Dial), Authorize: n.guard.AuthorizePeer,
		Address:   func(node string) string { return peer.Address(o.Config.Cluster.Nodes, node) },
		Preferred: n.system.PreferredLeader, Gone: n.system.IsGone, VotesFrom: n.system.VotesFrom, Watched: system.ID,
		Files: n.openFile, Requests: n.answerCall, HTTP: n.server.AcceptPeer, AwaitMemory: n.awaitMemory,
		SegmentBytes: o.Segment, CacheBytes: parts.cache, AppendMax: parts.appends, WriteTimeout: logWriteTimeout, Timings: o.Timings,
		OnSync: n.peaks.Sync(n.metrics.ObserveSync), Logger: n.log, Reached: failpoint.ByName[raftlog.Point](o.reached),
	})
	if err != nil {
		return errors.Join(n.data.withRemedy(err), peers.Close())
	}
	whole, err := n.data.checkLogAge(n.raft, n.catalog, homes)
	if err != nil {
		return err
	}
	n.disks = diskspace.New(diskspace.Options{
		FS: o.FS, Data: n.self.Data, WAL: walDir, Homes: homes.Working, Limit: o.Config.Node.DiskPercent, Stats: n.raft.Stats,
		Logger: n.log,
	})
	n.replicas, err = replicas.Open(replicas.Options{
		System: n.system, Log: n.raft, Disks: homes, Whole: whole, Faults: n.faults, Logger: n.log, Go: n.background,
		LogDamaged: n.data.loseLog, DiskFull: n.disks.Reason, Reached: failpoint.ByName[replicas.Point](o.reached),
		Store: store.ManagerOptions{
			FS: vfs.NewPool(o.FS, cmp.Or(o.openFiles, min(vfs.FileLimit()/2, openFilesMax))), Dir: path.Join(n.self.Data, tabletsDir),
			MemoryBytes: parts.rows, RefillRate: o.Config.Cluster.RepairRate, KeysBytes: o.Flush.Keys, FlushBytes: o.Flush.Bytes,
			FlushAge: o.Flush.Age, Now: o.Now, Attempted: n.failures.TabletAttempted, Merged: n.metrics.ObserveCompaction, Logger: n.log,
			Reached: failpoint.ByName[store.Point](o.reached),
		},
	})
	if err != nil {
		return err
	}
	n.tablets = n.replicas.Tablets
	return nil
}

// assemble creates the components that need no I/O to start, each after its dependencies.
func (n *Node) assemble() {
	o, config, nodes := n.options, n.options.Config, n.options.Config.Cluster.Nodes

	// The other nodes.
	handshakes := &peer.Handshakes{Self: n.self, Log: n.raft, Catalog: n.catalog}
	n.peers = peer.NewClient(nodes, o.Dial, n.raft.DialHTTP, handshakes)
	n.peers.PeerPortOnly = n.guard != nil
	n.clocks = clocks.New(n.clock, clocks.Options{
		Nodes: nodes, System: n.system, Log: n.raft, Peers: n.peers, Replicas: n.replicas, Logger: n.log,
	})
	n.cluster = status.NewCluster(status.ClusterOptions{
		Node: o.Node, Version: o.Version, Config: config, Definition: n.definition, Catalog: n.catalog, Peers: n.peers, Clocks: n.clocks,
		Own: func(describe func(*store.Tablet) store.Status) api.Local { return n.local.Report(describe) },
	})

	// Reads and exports.
	n.longReads = &longReads{system: n.system, log: n.log, times: map[int64]int{}}
	n.reader = read.New(read.Options{
		Node: readNode{n.replicas, n.peers, n.cluster}, Member: n.member(), Budget: n.tablets.Budget(), Now: o.Now, Logger: n.log,
		Go: n.background, Scanned: func(rows int) { n.metrics.Scanned.Add(float64(rows)) }, Reading: n.longReads.begin,
		QueueMax: routes.UserConnections(config.Node.MemoryBytes) / 2,
		Order:    func(replicas []catalog.Replica) []catalog.Replica { return peer.ConnectedFirst(n.raft, replicas) },
	})
	snapshots := &export.Server{Reader: n.reader}
	n.scheduler = lake.NewScheduler(lake.SchedulerOptions{
		Node: o.Node, Source: snapshots, Mine: n.writesExport, Awaited: n.awaitsArchive, Archived: n.noteArchive,
		Places: exportplace.Options{FS: cmp.Or(o.ExportFS, o.FS), Env: os.LookupEnv}, Now: o.Now, Logger: n.log,
	})
	engines := live.New(n.reader, n.tablets)
	engines.Clock = n.clock

	// Writes.
	n.router = &router{
		catalog: n.catalog, system: n.system, raft: n.raft, replicas: n.replicas, clocks: n.clocks, failures: n.failures,
		metrics: n.metrics, backfillTablets: divideMemory(o.Config.Node.MemoryBytes).tablets,
	}
	n.sender = ingest.NewSender(ingest.SenderOptions{
		Write: n.router.writeRowsTracked, EntryRows: o.rows, Logger: n.log, Reached: failpoint.ByName[ingest.Point](o.reached),
	})
	n.systemTables = &systemTables{system: n.system, reader: n.reader, router: n.router, failures: n.failures, log: n.log}
	n.connectors = newConnectors(n.faults, n.startConnector)
	n.replayer = replay.New(replay.Options{
		Node: o.Node, Connectors: n.definition.Connectors, OptionsOf: n.connectorOptions, System: n.system, Reader: n.reader,
		Router: n.router.sameTables, WriteRows: n.router.writeRows, Acquire: n.acquire, Release: n.tablets.Budget().Release,
		Faults: n.faults, Now: o.Now, Entropy: o.Entropy, Logger: n.log, Breaks: o.replays,
	})
	n.eraser, n.cleaner = n.newEraser(), &erase.Cleaner{Set: n.replicas, Failures: n.failures}

	// Decisions about the cluster.
	node, reached := controlNode{n.replicas, n.cluster, n.reader}, failpoint.ByName[control.Point](o.reached)
	n.leader = &control.Leader{
		Node: node, Cluster: config.Cluster.Name, Wanted: n.definition.Wanted, PlanRevision: n.definition.PlanRevision, Faults: n.faults,
		Logger: n.log, Now: o.Now, Times: n.clocks.Times, Entropy: o.Entropy, VersionsKept: o.versionsKept, Reached: reached,
		RecordSkips: n.systemTables.recordSkips,
	}
	n.groups = &control.Groups{Node: node, Name: o.Node, Faults: n.faults, Logger: n.log}
	n.sleepers = &control.Sleepers{Node: node, Logger: n.log, Now: o.Now, Times: n.clocks.Times, Quiet: o.sleepAfter, Reached: reached}
	n.healer = &control.Healer{
		Node: node, Name: o.Node, RepairAfter: config.Cluster.RepairAfter, DiskPercent: config.Node.DiskPercent, Logger: n.log,
	}
	n.recoverer = recovery.New(recovery.Options{
		Config: config, OptionsOf: n.connectorOptions, System: n.system, Log: n.raft, Replicas: n.replicas, Logger: n.log,
		Connectors: n.definition.Connectors,
	})

	n.backups, n.restorer = n.newBackups()

	// Membership.
	n.admission = &admission{
		self: n.self, nodes: nodes, others: n.data.others, catalog: n.catalog, raft: n.raft, handshakes: handshakes, peers: n.peers,
		phase: n.phase, log: n.log,
	}
	n.joiner = &joiner{
		self: n.self, identity: n.identity, nodes: nodes, voters: systemVoters(config), data: n.data, catalog: n.catalog,
		raft: n.raft, system: n.system, replicas: n.replicas, phase: n.phase, log: n.log,
	}
	n.contact = &contact{
		system: n.system, raft: n.raft, admission: n.admission, joiner: n.joiner, connectors: n.connectors, groups: n.groups,
		healer: n.healer,
	}

	// Status and HTTP.
	n.local = status.NewLocal(status.LocalOptions{
		Outdated: &n.metrics.Outdated,
		Self:     n.self, Config: config, Definition: n.definition, Rules: n.rules(), Format: cmp.Or(o.format, catalog.NewestFormat),
		Machine: o.Machine, Phase: n.phase.current, Connectors: n.connectors.statuses, System: n.system, Log: n.raft, Replicas: n.replicas,
		Space: n.disks, Clocks: n.clocks, Reader: n.reader, Scheduler: n.scheduler, Sleepers: n.sleepers, Healer: n.healer,
		Faults: n.faults, Failures: n.failures, Guard: n.guard, Backups: n.backups.Status, Restore: n.restorer.Status,
		Purging: n.cleaner.Purging,
	})
	n.history = history.New(history.Options{
		Node: o.Node, Version: o.Version, Nodes: nodes, Now: o.Now, Peers: n.peers, Peaks: &n.peaks, View: n.catalog.Snapshot,
		Connectors: n.connectors.statuses, Exports: n.scheduler.Status, Space: n.disks,
	})
	verifier := &verify.Server{
		Reader: n.reader, Begun: n.catalog.Begun, Connectors: n.definition.Connectors, Options: n.connectorOptions,
		FS: o.FS, Dir: path.Join(n.self.Data, verifyDir), InRun: n.optionsInRun,
	}
	seeker := &seek.Server{System: n.system, Connectors: n.definition.Connectors, OptionsOf: n.connectorOptions, Now: o.Now, Logger: n.log}
	changes := &definition.Server{Keeper: n.definition, System: n.system, Nodes: n.cluster.Nodes, Logger: n.log}
	n.routes = routes.New(routes.Options{
		Seeker:  seeker,
		Connect: &connect.Server{Definition: changes, Cluster: n.cluster, System: n.system, Seeker: seeker, KafkaID: n.kafkaID},
		Config:  config, Check: n.admission.checkRequest, WritesExport: n.writesExport, System: n.system, Replicas: n.replicas,
		Peers: n.peers, Clocks: n.clocks, Local: n.local, Cluster: n.cluster, Metrics: n.metrics.Handler(n.local, n.cluster),
		Reader: n.reader, Writer: n.newWriteServer(), Engines: engines, Snapshots: snapshots, Scheduler: n.scheduler, Verifier: verifier,
		Replayer: n.replayer, Recoverer: n.recoverer, Backups: n.backups, Restorer: n.restorer,
		Eraser: n.eraser, Cleaner: n.cleaner, Guard: n.guard, Logger: n.log,
		Definition: changes, History: n.history,
	})
}

// join joins the cluster, and starts each remaining component as soon as it can run. It returns
// early only when ctx is done.
func (n *Node) join(ctx context.Context) {
	n.raft.BeginRun()
	if n.admission.await(ctx) != nil {
		return
	}
	n.background(n.admission.watchReleases)
	if n.joiner.startSystemGroup(ctx) != nil {
		return
	}
	n.background(func(ctx context.Context) {
		n.clocks.AwaitAgreed(ctx)
		n.leader.Run(ctx)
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
	n.background(n.runDefinition)
	n.background(n.contact.run)
	n.background(n.scheduler.Run)
	n.background(n.backups.Run)
	n.background(n.restorer.Run)
	n.background(n.systemTables.clearDropped)
	n.background(n.replayer.Restore)
	n.background(n.eraser.Expire)
	n.background(n.newRebuilder().Run)
	n.background(n.longReads.holdHistory)
	n.background(n.history.Run)
}

// background runs f in a goroutine that Close waits for.
func (n *Node) background(f func(ctx context.Context)) { n.work.Go(func() { f(n.ctx) }) }

func (n *Node) member() catalog.Member {
	return catalog.Member{Node: n.options.Node, Incarnation: n.identity.Incarnation}
}

// saveCatalog saves the catalog periodically. Errors are logged and retried indefinitely: a disk
// that fails here also fails the log, which stops the node.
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

// Ready reports whether the node is ready to serve, as GET /ready does.
func (n *Node) Ready() bool { return n.local.NotReady() == "" }

// Checkpoint flushes all rows that this node's replicas have applied, and returns when they are
// durable locally. The flush is replicated through the logs, so the other replicas flush too.
func (n *Node) Checkpoint(ctx context.Context) error { return n.replicas.Checkpoint(ctx) }

func nodeConfig(c *configs.Config, name string) (configs.ClusterNode, error) {
	i := slices.IndexFunc(c.Cluster.Nodes, func(n configs.ClusterNode) bool { return n.ID == name })
	if i < 0 {
		var names []string
		for _, n := range c.Cluster.Nodes {
			names = append(names, n.ID)
		}
		return configs.ClusterNode{},
			fmt.Errorf("connector: node %q is not in the configuration, want one of %v: check --node, or NYALA_NODE", name, names)
	}
	return c.Cluster.Nodes[i], nil
}

// rules returns the newest version of the decoder's rules that this node knows.
func (n *Node) rules() decode.Rules { return cmp.Or(n.options.rules, decode.NewestRules) }

// writesExport reports whether this node is responsible for an export. Two nodes may briefly both
// think so, which package lake tolerates.
func (n *Node) writesExport(e configs.Export) bool {
	if _, made := n.catalog.Snapshot().Table(e.Table); !made {
		return false
	}
	if e.Node != "" {
		return e.Node == n.options.Node
	}
	return n.system.Leads()
}
