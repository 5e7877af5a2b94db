package feature

// What a node offers to its features.

import (
	"cmp"
	"context"
	"io"
	"log/slog"
	"net"
	"os"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/export/place"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/clocks"
	"nyala/connector/internal/cluster/coldstore"
	"nyala/connector/internal/cluster/definition"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/internal/cluster/diskspace"
	"nyala/connector/internal/cluster/links"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/cluster/reread"
	"nyala/connector/internal/cluster/router"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/job"
	"nyala/connector/internal/status"
	"nyala/connector/read"
	"nyala/ingest"
	"nyala/raftlog"
	"nyala/store"
	"nyala/store/vfs"
)

// Host has the services of a node. All of them exist before the node creates the features of its list,
// and none is replaced afterwards.
type Host struct {
	Environment
	Logger   *slog.Logger
	Failures *status.Failures // gets the outcomes of background work
	Runner   *job.Runner

	// The cluster's metadata.
	Catalog    *catalog.Catalog   // this node's copy, which may lag
	System     *system.Group      // commits commands to the catalog, and reads its latest state
	Definition *definition.Keeper // the tables, connectors, exports and backups
	Changes    *definition.Server // changes the definition
	Clocks     *clocks.Keeper     // the time that the nodes agree on

	// The other nodes.
	Directory     *directory.Directory // their addresses
	Raft          *raftlog.Log         // its connections also carry each peer.Method
	Peers         *peer.Client         // sends HTTP requests to a PeerRoute
	Links         *links.Monitor
	Cluster       *status.Cluster // queries their status
	SharedCluster *status.Shared  // does the same for users' requests, which may be many at once
	Guard         *access.Guard   // nil without an access section

	// The rows.
	Replicas *replicas.Set // those on this node
	Tablets  *store.Manager
	Cold     *coldstore.Client   // the destinations of cold ranges
	Standins *coldstore.Standins // the nodes that serve cold tablets while this one has lost its access
	Space    *diskspace.Monitor
	Reader   *read.Reader    // reads from any tablet of the cluster
	Router   *router.Router  // writes to any tablet of the cluster
	Rereads  *reread.Checker // says what reading records again would do to a table

	// OptionsOf returns the options with which a connector reads and decodes its records.
	OptionsOf func(configs.Connector) (ingest.Options, error)
}

// Environment is what a node was started with. A feature reaches the machine only through it, so that a
// test can run an entire cluster in memory.
type Environment struct {
	Self configs.ClusterNode
	// StartConfig is the node's file as of its start. Host.Definition and Host.Directory have the current
	// tables and nodes.
	StartConfig *configs.Config
	FS          vfs.FS // its files are as private as the data directory
	ExportFS    vfs.FS // for files that other programs read
	Dial        func(ctx context.Context, addr string) (net.Conn, error)
	Entropy     io.Reader

	EntryRows int                // rows per log entry; only tests set it
	Reached   func(point string) // called at each failpoint; nil outside of tests
	// DialDestination connects to the servers of exports and backups; nil outside of tests.
	DialDestination func(ctx context.Context, network, address string) (net.Conn, error)
}

// ExportPlaces returns the options for the destinations of exports.
func (e *Environment) ExportPlaces() place.Options {
	return place.Options{FS: e.ExportFS, Env: os.LookupEnv, Dial: e.DialDestination}
}

// BackupPlaces returns the options for the destinations of backups.
func (e *Environment) BackupPlaces() place.Options {
	return place.Options{FS: e.FS, Env: os.LookupEnv, Dial: e.DialDestination, Private: true}
}

// Acquire waits for free disk space and for memory. All rows pass through it before they are written.
func (h *Host) Acquire(ctx context.Context, bytes int64) error {
	if err := h.Space.Await(ctx); err != nil {
		return err
	}
	return h.Tablets.Budget().Acquire(ctx, bytes)
}

// Release returns the memory that Acquire has reserved.
func (h *Host) Release(bytes int64) { h.Tablets.Budget().Release(bytes) }

// FittestFirst orders the replicas to read from: those on withdrawn nodes follow the others, and those
// on silent nodes come last.
func (h *Host) FittestFirst(replicas []catalog.Replica) []catalog.Replica {
	view := h.Links.View()
	byLevel := func(a, b catalog.Replica) int { return cmp.Compare(view.Level(a.Node), view.Level(b.Node)) }
	return peer.ConnectedFirst(h.Raft, slices.SortedStableFunc(slices.Values(replicas), byLevel))
}
