package node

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
	"net/netip"
	"path"
	"slices"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/disks"
	"nyala/connector/export/lake"
	"nyala/connector/internal/access"
	"nyala/connector/internal/access/tokens"
	"nyala/connector/internal/cluster/clocks"
	"nyala/connector/internal/cluster/clustertime"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/cluster/links"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/recovery"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/http/routes"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/backup"
	"nyala/connector/internal/job/create"
	"nyala/connector/internal/job/erase"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/job/restore"
	"nyala/connector/internal/status"
	"nyala/connector/internal/status/history"
	"nyala/connector/read"
	"nyala/connector/verify"
	"nyala/ingest"
	"nyala/ingest/decode"
	"nyala/internal/failpoint"
	"nyala/internal/release"
	"nyala/internal/wait"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

// Options configure a node. The fields of the first group are those of connector.Options, which
// documents them.
type Options struct {
	Config    *configs.Config
	Node      string
	FS        vfs.FS
	Listen    func(addr string) (net.Listener, error)
	Dial      func(ctx context.Context, addr string) (net.Conn, error)
	Entropy   io.Reader
	Now       func() time.Time
	Logger    *slog.Logger
	Version   string
	Timings   raftlog.Timings
	Flush     FlushOptions
	Segment   int64
	Freshness func(seconds float64, rows int)
	Machine   fs.FS

	DroppedLines func() (lines int64, last time.Time)

	ExportFS vfs.FS
	Lookup   func(ctx context.Context, host string) ([]netip.Addr, error)

	// Only tests set the fields below.

	versionsKept int                // settings versions to keep per connector; 0 means the default
	Rules        decode.Rules       // the newest version of the decoder's rules that the node knows; 0 means the newest
	Format       int                // the newest format that the node knows (catalog/format.go); 0 means the newest
	Reached      func(point string) // called at each failpoint that a package's Points lists
	SleepAfter   time.Duration      // idle time before a tablet whose range has passed sleeps; 0 means the default
	TabletLimit  int                // of awake replicas; 0 derives it from the memory and the CPUs
	Crowd        int                // connectors behave as if the node had at least this many
	Heartbeat    time.Duration      // consumer group heartbeat interval; 0 means the default
	OpenFiles    int                // limit of open tablet files; 0 derives it from the process's limit
	EntryRows    int                // rows per chunk and per entry; 0 means the defaults
	Yield        func()             // simulates the wait for a CPU
	Replays      replay.Breaks      // shrinks and interrupts the steps of replays
}

// logWriteTimeout limits a log write and its fsync. If the disk hangs for longer, the node exits
// and others take over. A much lower value would stop nodes on machines that are merely busy.
const logWriteTimeout = 8 * time.Second

// openFilesMax is the maximum number of open tablet files. Reopening one takes microseconds.
const openFilesMax = 16 << 10

// FlushOptions is connector.FlushOptions, plus the sizes that only simulations shrink.
type FlushOptions struct {
	Bytes int64
	Age   time.Duration
	Keys  int64

	File   int64 // store.ManagerOptions.FileBytes
	Memory int64 // the store's budget; 0 means its share of node.memory
}

// Node is a running node. Start opens the data on disk and returns. Joining the cluster, opening
// tablets and reading from Kafka continue in goroutines that Close waits for.
//
// Each component receives its dependencies when it is created, in open or assemble. If two
// components call each other, the earlier one receives a method of the Node. The exported
// components are for cluster tests; package connector exposes none of them.
type Node struct {
	options  Options
	self     configs.ClusterNode
	log      *slog.Logger
	clock    *clustertime.Clock
	phase    *phase
	Faults   *control.Faults
	failures *status.Failures // failing background work
	Metrics  *status.Metrics
	data     *dataDirectory
	peaks    history.Peaks

	Directory *directory.Directory // the nodes. Those of options.Config may be outdated

	// Definition has the tables, connectors and exports. Those of options.Config may be outdated.
	Definition *definition.Keeper

	// Created by open.
	guard    *access.Guard // nil without an access section
	Identity Identity
	lock     io.Closer
	resolver *directory.Resolver
	server   *routes.Server // HTTP server for users and other nodes
	Catalog  *catalog.Catalog
	System   *system.Group
	Raft     *raftlog.Log
	disks    *diskspace.Monitor
	Replicas *replicas.Set
	Tablets  *store.Manager

	// Created by assemble.
	Peers         *peer.Client // HTTP client for other nodes
	Links         *links.Monitor
	Clocks        *clocks.Keeper
	Cluster       *status.Cluster
	Router        *router
	sender        *ingest.Sender
	groupWatchers sync.Map // of *ingest.Lookout, by the name of its Kafka cluster
	longReads     *longReads
	Reader        *read.Reader
	Jobs          *job.Runner
	systemTables  *systemTables
	Connectors    *connectors
	scheduler     *lake.Scheduler // runs scheduled exports
	Replayer      *replay.Replayer
	Eraser        *erase.Server
	cleaner       *erase.Cleaner
	recoverer     *recovery.Recoverer
	Backups       *backup.Service
	creator       create.Creator
	restorer      *restore.Service
	leader        *control.Leader
	groups        *control.Groups   // manages the groups that this node leads
	sleepers      *control.Sleepers // puts their idle tablets to sleep
	Healer        *control.Healer   // moves replicas off lost or drained nodes, and onto new ones
	admission     *admission
	joiner        *joiner
	contact       *contact
	Local         *status.Local
	history       *history.Recorder
	tokens        *tokens.Server
	Routes        *routes.Routes
	peerCalls     peer.Handlers

	Context context.Context
	cancel  context.CancelCauseFunc
	work    sync.WaitGroup
	opened  chan struct{} // closed when all components above exist
	ready   chan struct{} // closed when the node is registered
	ended   chan struct{} // closed on a fatal error
	cause   error         // that error; written before ended is closed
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
	o.Version = cmp.Or(o.Version, release.Version())
	clock := clustertime.New(o.Now)
	o.Now = clock.Timestamp // timestamps never come from the machine's clock
	log, ready := o.Logger.With("node", o.Node), make(chan struct{})
	nodes := directory.New(o.Node, o.Config.Cluster.Nodes)
	n := &Node{
		options: o, self: self, log: log, clock: clock, phase: &phase{ready: ready, log: log}, Faults: control.NewFaults(log),
		failures: &status.Failures{}, Metrics: status.NewMetrics(o.Freshness), data: newDataDirectory(&o, self, nodes, log),
		Directory: nodes, opened: make(chan struct{}), ready: ready, ended: make(chan struct{}),
	}
	view := func() *catalog.Snapshot { return n.Catalog.Snapshot() }
	if n.Definition, err = definition.NewKeeper(o.Node, o.Config, n.rules(), view); err != nil {
		return nil, err
	}
	n.Context, n.cancel = context.WithCancelCause(context.Background())
	if err := n.open(); err != nil {
		n.cancel(err)
		n.work.Wait() // until the HTTP server has released its address
		return nil, errors.Join(err, n.closeParts())
	}
	n.guard.Follow(view, o.Now)
	n.assemble()
	close(n.opened)
	n.server.Serve(n.Routes)
	n.background(n.Clocks.Run)
	n.background(n.guard.Run)
	n.background(n.tokens.Run)
	n.phase.set("joining the cluster")
	n.background(n.watch)
	n.background(n.disks.Watch)
	n.background(n.Replicas.Disks.Watch)
	n.background(n.join)
	n.background(n.followRoster)
	n.background(n.resolver.Run)
	n.background(n.saveCatalog)
	n.background(n.history.Run)
	return n, nil
}

// open locks the data directory, binds both addresses and opens the data on disk, in the order that
// detects operator errors soonest.
func (n *Node) open() (err error) {
	o := n.options
	if n.guard, err = access.New(o.Config, n.self, n.Directory, o.Dial, n.log); err != nil {
		return err
	}
	if n.Identity, n.lock, err = openIdentity(o.FS, n.self.Data, o.Config.Cluster.Name, o.Node, o.Entropy); err != nil {
		return n.data.withRemedy(err)
	}
	if err := verify.Clean(o.FS, path.Join(n.self.Data, verifyDir)); err != nil {
		return err
	}
	owner := fmt.Sprintf("%s %s#%s", n.Identity.Cluster, n.Identity.Node, n.Identity.Incarnation)
	homes, err := disks.Open(disks.Options{FS: o.FS, Data: n.self.Data, Dirs: o.Config.Cluster.Disks[o.Node], Owner: owner, Logger: n.log})
	if err != nil {
		return err
	}
	n.resolver = directory.NewResolver(directory.ResolverOptions{
		Nodes: n.Directory, Lookup: o.Lookup, Dial: o.Dial, Listen: o.Listen, FS: o.FS, File: path.Join(n.self.Data, addressesFile),
		Logger: n.log,
	})
	peers, err := n.resolver.Listen(n.Context, n.self.Peer)
	if err != nil {
		return fmt.Errorf("connector: peer address %s of node %s: %w", n.self.Peer, o.Node, err)
	}
	web, err := n.resolver.Listen(n.Context, n.self.HTTP)
	if err != nil {
		return errors.Join(fmt.Errorf("connector: http address %s of node %s: %w", n.self.HTTP, o.Node, err), peers.Close())
	}
	n.server = routes.Listen(n.Context, &n.work, web, routes.UserConnections(o.Config.Node.MemoryBytes), n.guard, n.log)
	used, err := n.data.used(homes)
	if err == nil {
		n.Catalog, err = n.data.openCatalog(failpoint.ByName[catalog.Point](o.Reached))
	}
	if err != nil {
		return errors.Join(err, peers.Close())
	}
	n.Directory.Follow(n.Catalog.Snapshot)
	n.System = system.New(system.Options{
		Self: n.Member(), Catalog: n.Catalog, Now: o.Now, SlowestWrite: func() time.Duration { return n.Raft.SlowestWrite() },
		Fence: n.fenceTablet,
	})
	parts := divideMemory(o.Config.Node.MemoryBytes)
	n.Raft, err = raftlog.Open(raftlog.Options{
		Node: o.Node, Incarnation: n.Identity.Incarnation, Cluster: o.Config.Cluster.Name,
		ClusterID: n.System.ClusterID, Knows: n.System.Knows, Format: catalog.NewestFormat, FormatMin: n.formatMin,
		FS: o.FS, Dir: path.Join(n.self.Data, walDir), Used: used, PageCache: o.Config.Node.Durability == configs.PageCache,
		Listener: n.guard.ListenPeers(peers), Dial: n.guard.DialPeers(n.resolver.Dial), Authorize: n.guard.AuthorizePeer,
		Address:   n.Directory.Address,
		Lost:      n.System.IsLost,
		Preferred: n.System.PreferredLeader, Gone: n.System.IsGone, VotesFrom: n.System.VotesFrom, Watched: system.ID,
		Files: n.openFile, Requests: n.answerCall, HTTP: n.server.AcceptPeer, AwaitMemory: n.awaitMemory, OnReport: n.receiveReport,
		SegmentBytes: o.Segment, CacheBytes: parts.cache, AppendMax: parts.appends, WriteTimeout: logWriteTimeout, Timings: o.Timings,
		OnSync: n.peaks.Sync(n.Metrics.ObserveSync), Logger: n.log, Reached: failpoint.ByName[raftlog.Point](o.Reached), Yield: o.Yield,
	})
	if err != nil {
		return errors.Join(n.data.withRemedy(err), peers.Close())
	}
	whole, err := n.data.checkLogAge(n.Raft, n.Catalog, homes)
	if err != nil {
		return err
	}
	n.disks = diskspace.New(diskspace.Options{
		FS: o.FS, Data: n.self.Data, WAL: walDir, Homes: homes.Working, Limit: o.Config.Node.DiskPercent, Stats: n.Raft.Stats,
		Logger: n.log,
	})
	n.Replicas, err = replicas.Open(replicas.Options{
		System: n.System, Log: n.Raft, Disks: homes, Whole: whole, Faults: n.Faults, Logger: n.log, Go: n.background,
		LogDamaged: n.data.loseLog, DiskFull: n.disks.Reason, Reached: failpoint.ByName[replicas.Point](o.Reached),
		Store: store.ManagerOptions{
			FS: vfs.NewPool(o.FS, cmp.Or(o.OpenFiles, min(vfs.FileLimit()/2, openFilesMax))), Dir: path.Join(n.self.Data, tabletsDir),
			MemoryBytes: cmp.Or(o.Flush.Memory, parts.rows), RefillRate: o.Config.Cluster.RepairRate,
			KeysBytes: o.Flush.Keys, FlushBytes: o.Flush.Bytes, FileBytes: o.Flush.File,
			FlushAge: o.Flush.Age, Now: o.Now, Attempted: n.failures.TabletAttempted, Merged: n.Metrics.ObserveCompaction, Logger: n.log,
			Reached: failpoint.ByName[store.Point](o.Reached), ScrubFile: path.Join(n.self.Data, "scrub.json"),
		},
	})
	if err != nil {
		return err
	}
	n.Tablets = n.Replicas.Tablets
	return nil
}

// join joins the cluster, and starts each remaining component as soon as it can run. It returns
// early only when ctx is done.
func (n *Node) join(ctx context.Context) {
	n.Raft.BeginRun()
	if n.admission.await(ctx) != nil {
		return
	}
	n.background(n.admission.watchReleases)
	n.background(n.Links.Run)
	n.background(n.shedLeaderships)
	if n.joiner.startSystemGroup(ctx) != nil {
		return
	}
	n.background(func(ctx context.Context) {
		n.Clocks.AwaitAgreed(ctx)
		n.leader.Run(ctx)
	})
	n.background(n.Healer.Run)
	n.Replicas.StartSaved(ctx)
	if err := n.joiner.register(ctx); err != nil {
		return
	}
	if err := n.joiner.awaitFormat(ctx); err != nil {
		return
	}
	n.Clocks.AwaitAgreedBriefly(ctx)
	close(n.ready)
	n.background(n.Replicas.Run)
	n.background(n.groups.Run)
	n.background(n.sleepers.Run)
	n.background(n.Routes.Engines.Run)
	n.background(n.runDefinition)
	n.background(n.contact.run)
	n.background(n.Backups.ExpirePins)
	n.background(n.newDutyRecorder().Run)
	n.background(n.longReads.holdHistory)
	n.forEachKafka(n.watchConsumption)
}

// background runs f in a goroutine that Close waits for.
func (n *Node) background(f func(ctx context.Context)) { n.work.Go(func() { f(n.Context) }) }

func (n *Node) Member() catalog.Member {
	return catalog.Member{Node: n.options.Node, Incarnation: n.Identity.Incarnation}
}

// saveCatalog saves the catalog periodically. Errors are logged and retried indefinitely: a disk
// that fails here also fails the log, which stops the node.
func (n *Node) saveCatalog(ctx context.Context) {
	for ctx.Err() == nil {
		err := n.Catalog.Run(ctx, func() {
			n.failures.Attempted(status.WorkSaveCatalog, "", nil)
			if g := n.System.Member(); g != nil {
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
func (n *Node) Ready() bool { return n.Local.NotReady() == "" }

// Checkpoint flushes all rows that this node's replicas have applied, and returns when they are
// durable locally. The flush is replicated through the logs, so the other replicas flush too.
func (n *Node) Checkpoint(ctx context.Context) error { return n.Replicas.Checkpoint(ctx) }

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
func (n *Node) rules() decode.Rules { return cmp.Or(n.options.Rules, decode.NewestRules) }
