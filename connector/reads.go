package connector

// What reads ask of this node: the interface read.Node.

import (
	"cmp"
	"context"
	"net/http"
	"net/url"
	"os"
	"path"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/export"
	"nyala/connector/export/lake"
	exportplace "nyala/connector/export/place"
	"nyala/connector/internal/peer"
	"nyala/connector/internal/replay"
	"nyala/connector/internal/routes"
	"nyala/connector/read"
	"nyala/connector/verify"
	"nyala/store"
)

// verifyDir is where a verification keeps what does not fit in memory, in the data directory.
const verifyDir = "verify"

// openReads makes the parts that read tables. The store must be open.
func (n *Node) openReads() {
	n.reader = read.New(read.Options{
		Node: readNode{n}, Member: n.member(), Budget: n.tablets.Budget(), Now: n.options.Now, Logger: n.log,
		Go: n.background, Scanned: func(rows int) { n.metrics.Scanned.Add(float64(rows)) }, Reading: n.longReads.begin,
		QueueMax: routes.UserConnections(n.options.Config.Node.MemoryBytes) / 2,
		Order:    func(replicas []catalog.Replica) []catalog.Replica { return peer.ConnectedFirst(n.raft, replicas) },
	})
	tables := map[string]string{}
	for _, c := range n.options.Config.Connectors {
		tables[c.Name] = c.Table
	}
	n.exports = &export.Server{Reader: n.reader, Tables: tables}
	n.scheduler = newScheduler(n)
	n.verifier = &verify.Server{
		Reader: n.reader, Begun: n.catalog.Begun, Connectors: n.options.Config.Connectors, Options: n.connectorOptions,
		FS: n.options.FS, Dir: path.Join(n.self.Data, verifyDir),
	}
	n.replayer = replay.New(replay.Options{
		Node: n.options.Node, Connectors: n.options.Config.Connectors, OptionsOf: n.connectorOptions, System: n.system, Reader: n.reader,
		Router: n.router.sameTables, WriteRows: n.writeRows, Acquire: n.acquire, Release: n.tablets.Budget().Release,
		Faults: n.faults, Now: n.options.Now, Entropy: n.options.Entropy, Logger: n.log, Breaks: n.options.replays,
	})
}

// readNode is the node as package read sees it.
type readNode struct{ n *Node }

// Catalog implements read.Node.
func (r readNode) Catalog() *catalog.Snapshot { return r.n.catalog.Snapshot() }

// Clock implements read.Node.
func (r readNode) Clock() int64 { return int64(r.n.catalog.Clock()) }

// Checkpoints implements read.Node.
func (r readNode) Checkpoints() []catalog.Checkpoint { return r.n.catalog.Checkpoints() }

// Offsets implements read.Node.
func (r readNode) Offsets(ctx context.Context) []api.Offset { return r.n.cluster.Offsets(ctx) }

// Replica implements read.Node.
func (r readNode) Replica(id catalog.TabletID) (read.Replica, bool) {
	local := r.n.replicas.Get(id)
	if local == nil {
		return read.Replica{}, false
	}
	return read.Replica{Tablet: local.Tablet, Group: local.Group}, true
}

// Asleep implements read.Node.
func (r readNode) Asleep(id catalog.TabletID) (*store.Tablet, error) { return r.n.replicas.Asleep(id) }

// Propose implements read.Node.
func (r readNode) Propose(ctx context.Context, id catalog.TabletID, entry []byte) ([]byte, error) {
	return r.n.replicas.Propose(ctx, id, entry)
}

// Ask implements read.Node.
func (r readNode) Ask(ctx context.Context, node *catalog.Node, path string, query url.Values) (*http.Response, error) {
	return r.n.peers.Ask(ctx, node.Name, node.HTTP, path, query)
}

// Barrier implements read.Node.
func (r readNode) Barrier(ctx context.Context, at int64) (*catalog.Snapshot, error) {
	return r.n.system.Barrier(ctx, at)
}

func newScheduler(n *Node) *lake.Scheduler {
	return lake.NewScheduler(lake.SchedulerOptions{
		Exports: n.options.Config.Exports, Node: n.options.Node, Source: n.exports, Mine: n.writesExport,
		Places: exportplace.Options{FS: cmp.Or(n.options.ExportFS, n.options.FS), Env: os.LookupEnv}, Now: n.options.Now, Logger: n.log,
	})
}

// writesExport tells whether an export is this node's. Two nodes may think so for a while: package
// lake allows that.
func (n *Node) writesExport(e configs.Export) bool {
	if _, made := n.catalog.Snapshot().Table(e.Table); !made {
		return false
	}
	if e.Node != "" {
		return e.Node == n.options.Node
	}
	return n.system.Leads()
}
