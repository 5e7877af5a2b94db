package node

// Creates the components that need no I/O to start, each after its dependencies.

import (
	"cmp"
	"context"
	"os"
	"path"
	"slices"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/export"
	"nyala/connector/export/lake"
	exportplace "nyala/connector/export/place"
	"nyala/connector/internal/access/tokens"
	"nyala/connector/internal/cluster/clocks"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/recovery"
	"nyala/connector/internal/cluster/seek"
	"nyala/connector/internal/http/connect"
	"nyala/connector/internal/http/routes"
	"nyala/connector/internal/job"
	"nyala/connector/internal/job/rebuild"
	"nyala/connector/internal/job/replay"
	"nyala/connector/internal/status"
	"nyala/connector/internal/status/history"
	"nyala/connector/live"
	"nyala/connector/read"
	"nyala/connector/verify"
	"nyala/ingest"
	"nyala/internal/failpoint"
	"nyala/store"
)

func (n *Node) assemble() {
	handshakes := n.assemblePeers()
	engines := n.assembleReads()
	n.assembleWrites(engines)
	n.assembleControl()
	n.assembleMembership(handshakes)
	n.assembleStatus()
	n.assembleRoutes(engines)
	n.peerCalls = peer.Handlers{}
	n.peerCalls.Add(slices.Concat(n.membershipCalls(), n.Replicas.PeerCalls(), n.Clocks.PeerCalls(), n.Cluster.PeerCalls())...)
	n.peerCalls.Add(n.recoverer.PeerCalls()...)
}

func (n *Node) assemblePeers() *peer.Handshakes {
	o, nodes := n.options, n.Directory
	handshakes := &peer.Handshakes{Self: n.self, Log: n.Raft, Catalog: n.Catalog}
	n.Peers = peer.NewClient(nodes, n.resolver.Dial, n.Raft.DialHTTP, handshakes)
	n.Peers.PeerPortOnly = n.guard != nil
	n.Clocks = clocks.New(n.clock, clocks.Options{
		Nodes: nodes, System: n.System, Log: n.Raft, Replicas: n.Replicas, Logger: n.log,
	})
	n.Links = n.newLinks()
	n.Cluster = status.NewCluster(status.ClusterOptions{
		Node: o.Node, Version: o.Version, Directory: nodes, Definition: n.Definition, Catalog: n.Catalog, Peers: n.Peers, Clocks: n.Clocks,
		System: n.System, Log: n.Raft, Links: n.Links,
		Own: func(describe func(*store.Tablet) store.Status) api.Local { return n.Local.Report(describe) },
	})

	n.Jobs = job.New(job.Options{System: n.System, Attempted: n.failures.Attempted, Logger: n.log, Context: n.Context, Reached: o.Reached})
	return handshakes
}

func (n *Node) assembleReads() *live.Server {
	o, config := n.options, n.options.Config
	n.longReads = &longReads{system: n.System, log: n.log, times: map[int64]int{}}
	n.Reader = read.New(read.Options{
		Node: readNode{n.Replicas, n.Peers, n.Cluster}, Member: n.Member(), Budget: n.Tablets.Budget(), Now: o.Now, Logger: n.log,
		Go: n.background, Scanned: func(rows int) { n.Metrics.Scanned.Add(float64(rows)) }, Reading: n.longReads.begin,
		Index: n.System, QueueMax: routes.UserConnections(config.Node.MemoryBytes) / 2,
		Leader: n.System.LikelyLeader, Order: n.fittestFirst,
	})
	n.scheduler = lake.NewScheduler(lake.SchedulerOptions{
		Node: o.Node, Source: &export.Server{Reader: n.Reader}, Mine: n.writesExport,
		Awaited: n.awaitsArchive, Known: n.knownExport, Note: n.noteExport,
		Places: exportplace.Options{FS: cmp.Or(o.ExportFS, o.FS), Env: os.LookupEnv}, Now: o.Now, Logger: n.log,
	})
	engines := live.New(n.Reader, n.Tablets)
	engines.Clock = n.clock
	engines.SaveIn(n.data.fs, path.Join(n.data.dir, "engines"), o.Version)
	return engines
}

func (n *Node) assembleWrites(engines *live.Server) {
	o := n.options
	n.Router = &router{
		catalog: n.Catalog, system: n.System, raft: n.Raft, replicas: n.Replicas, clocks: n.Clocks, failures: n.failures,
		metrics: n.Metrics, definition: n.Definition,
	}
	n.sender = ingest.NewSender(ingest.SenderOptions{
		Write: n.Router.writeRowsTracked, EntryRows: o.EntryRows, Logger: n.log, Reached: failpoint.ByName[ingest.Point](o.Reached),
		Wake: func(ctx context.Context, tablet uint64) { _ = n.Router.awaken(ctx, tablet) }, // Write tries again
	})
	n.systemTables = &systemTables{reader: n.Reader, router: n.Router}
	n.Connectors = newConnectors(n.Faults, n.startConnector, n.withdrawn)
	n.Replayer = replay.New(replay.Options{
		Node: o.Node, Connectors: n.Definition.Connectors, OptionsOf: n.ConnectorOptions, System: n.System, Reader: n.Reader,
		Router: n.Router.sameTables, WriteRows: n.Router.WriteRows, Acquire: n.acquire, Release: n.Tablets.Budget().Release,
		Runner: n.Jobs, Now: o.Now, Entropy: o.Entropy, Logger: n.log, Breaks: o.Replays, Replicas: n.Replicas,
	})
	n.Eraser, n.cleaner = n.newEraser(engines)
}

func (n *Node) assembleControl() {
	o, config := n.options, n.options.Config
	node, reached := controlNode{n.Replicas, n.Cluster, n.Reader}, failpoint.ByName[control.Point](o.Reached)
	n.leader = &control.Leader{
		Node: node, Cluster: config.Cluster.Name, Wanted: n.Definition.Wanted, PlanRevision: n.Definition.PlanRevision, Faults: n.Faults,
		Logger: n.log, Now: o.Now, Times: n.Clocks.Times, Entropy: o.Entropy, VersionsKept: o.versionsKept, Reached: reached,
		RecordSkips: n.prepareRun,
	}
	n.groups = &control.Groups{Node: node, Name: o.Node, Faults: n.Faults, Logger: n.log, MayLead: n.mayLead}
	n.sleepers = &control.Sleepers{
		Node: node, Name: o.Node, Limit: cmp.Or(o.TabletLimit, divideMemory(config.Node.MemoryBytes).tablets), Logger: n.log, Now: o.Now,
		Times: n.Clocks.Times, Quiet: o.SleepAfter, Readiness: n.Replicas.Readiness, Reached: reached,
	}
	n.Healer = &control.Healer{
		Node: node, Name: o.Node, RepairAfter: config.Cluster.RepairAfter, DiskPercent: config.Node.DiskPercent, Logger: n.log,
		Times: n.Clocks.Times,
	}
	n.recoverer = recovery.New(recovery.Options{
		Nodes: n.Directory, OptionsOf: n.ConnectorOptions, System: n.System, Log: n.Raft, Replicas: n.Replicas, Logger: n.log,
		Connectors: n.Definition.Connectors, TimeOf: n.clock.TimeOf, Peers: n.Peers,
	})

	n.Backups, n.restorer = n.newBackups()
}

func (n *Node) assembleMembership(handshakes *peer.Handshakes) {
	config, nodes := n.options.Config, n.Directory
	n.admission = &admission{
		self: n.self, nodes: nodes, catalog: n.Catalog, raft: n.Raft, handshakes: handshakes,
		phase: n.phase, log: n.log,
	}
	n.joiner = &joiner{
		self: n.self, identity: n.Identity, nodes: nodes, voters: systemVoters(config), data: n.data, catalog: n.Catalog,
		raft: n.Raft, system: n.System, replicas: n.Replicas, phase: n.phase, log: n.log,
	}
	n.contact = &contact{
		system: n.System, admission: n.admission, joiner: n.joiner, connectors: n.Connectors, healer: n.Healer,
		links: n.Links, inGroups: n.nodesInGroups,
	}
}

func (n *Node) assembleStatus() {
	o, config, nodes := n.options, n.options.Config, n.Directory
	n.Local = status.NewLocal(status.LocalOptions{
		DroppedLines: o.DroppedLines, Outdated: &n.Metrics.Outdated, Version: o.Version, Nodes: nodes, Resolver: n.resolver,
		Self: n.self, Config: config, Definition: n.Definition, Rules: n.rules(), Format: cmp.Or(o.Format, catalog.NewestFormat),
		Machine: o.Machine, Phase: n.phase.current, Connectors: n.Connectors.Statuses, System: n.System, Log: n.Raft, Replicas: n.Replicas,
		Space: n.disks, Clocks: n.Clocks, Reader: n.Reader, Scheduler: n.scheduler, Sleepers: n.sleepers, Healer: n.Healer,
		Faults: n.Faults, Failures: n.failures, Guard: n.guard, Backups: n.Backups.Status, Restore: n.restorer.Status,
		Purging: n.cleaner.Purging, Jobs: n.Jobs.Report, Tableless: n.creator.Report, Links: n.Links, CutOffFrom: n.contact.cutOffFrom,
	})
	n.history = history.New(history.Options{
		Node: o.Node, Version: o.Version, Nodes: nodes, Now: o.Now, Peers: n.Peers, Peaks: &n.peaks, View: n.Catalog.Snapshot,
		Connectors: n.Connectors.Statuses, Exports: n.scheduler.Status, Space: n.disks, Wall: n.clock.Now,
		ActiveFailures: n.Local.ActiveFailures,
	})
}

func (n *Node) assembleRoutes(engines *live.Server) {
	o, config, nodes := n.options, n.options.Config, n.Directory
	verifier := &verify.Server{
		Reader: n.Reader, Begun: n.Catalog.Begun, Connectors: n.Definition.Connectors, Options: n.ConnectorOptions,
		FS: o.FS, Dir: path.Join(n.self.Data, verifyDir), InRun: n.optionsInRun,
		DiskPercent: config.Node.DiskPercent, Watch: n.Jobs.Watch, Positions: engines.Positions,
	}
	seeker := &seek.Server{System: n.System, Connectors: n.Definition.Connectors, OptionsOf: n.ConnectorOptions, Now: o.Now, Logger: n.log}
	changes := &definition.Server{Keeper: n.Definition, System: n.System, Nodes: n.Cluster.Nodes, Logger: n.log,
		OptionsOf: n.ConnectorOptions, CheckCopy: rebuild.Planner{OptionsOf: n.ConnectorOptions}.Check}
	n.creator.Definition, n.creator.Kafka = changes, n.kafka
	shared := &status.Shared{Cluster: n.Cluster}
	n.tokens = &tokens.Server{Guard: n.guard, System: n.System, Peers: n.Peers, Nodes: nodes}
	n.Jobs.Sources = n.jobSources(seeker)
	n.Routes = routes.New(routes.Options{
		Seeker: seeker, Registry: n.Metrics.Registry,
		Connect: &connect.Server{Definition: changes, Cluster: shared, System: n.System, Seeker: seeker, KafkaID: n.kafkaID},
		Config:  config, Check: n.admission.checkRequest, Joined: n.ready,
		WritesExport: n.writesExport, System: n.System, Replicas: n.Replicas,
		Peers: n.Peers, Clocks: n.Clocks, Local: n.Local, Cluster: shared, Metrics: n.Metrics.Handler(n.Local, n.Cluster),
		Reader: n.Reader, Writer: n.newWriteServer(), Engines: engines, Snapshots: &export.Server{Reader: n.Reader},
		Scheduler: n.scheduler, Verifier: verifier,
		Replayer: n.Replayer, Recoverer: n.recoverer, Backups: n.Backups, Restorer: n.restorer,
		Eraser: n.Eraser, Cleaner: n.cleaner, Guard: n.guard, Tokens: n.tokens, Logger: n.log,
		Definition: changes, History: n.history, Jobs: &job.Server{Runner: n.Jobs, Nodes: n.Cluster.Nodes},
	})
}
