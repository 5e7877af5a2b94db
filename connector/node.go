package connector

// The public face of a node. Package internal/node implements it.

import (
	"context"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"net/netip"
	"time"

	"nyala/configs"
	"nyala/connector/internal/connectors"
	"nyala/connector/internal/node"
	"nyala/ingest"
	"nyala/raftlog"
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
	Version string          // reported in the status and the metrics; "" means that of this build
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
	// DroppedLines, if not nil, returns how many lines Logger has dropped, and when it last did. Logger
	// should drop lines rather than block, because the node waits for it.
	DroppedLines func() (lines int64, last time.Time)
	// Lookup resolves the host names of nodes. The node remembers the answers, and uses them while
	// lookups fail. If it is nil, Dial and Listen receive the names.
	Lookup func(ctx context.Context, host string) ([]netip.Addr, error)
	// Manual has the manual's pages under their paths in the repository, such as
	// docs/operate/runbooks.md. If it is nil, the console names a page instead of showing it.
	Manual fs.FS
}

// FlushOptions control when a tablet's MemRowSet is flushed, and how much of the files stays in
// memory. Zero values mean the store's defaults.
type FlushOptions struct {
	Bytes int64
	Age   time.Duration
	Keys  int64 // bytes of key files kept in memory
}

// ErrRemoved stops a node that a user has removed.
var ErrRemoved = node.ErrRemoved

// ErrWrongData is returned for a data directory of another cluster or node.
var ErrWrongData = node.ErrWrongData

// Node is a running node. Start opens the data on disk and returns. Joining the cluster, opening
// tablets and reading from Kafka continue in goroutines that Close waits for.
type Node struct {
	node *node.Node
}

// Start opens a node and starts joining its cluster in the background.
func Start(o Options) (*Node, error) {
	n, err := node.Start(node.Options{
		Config: o.Config, Node: o.Node, FS: o.FS, Listen: o.Listen, Dial: o.Dial, Entropy: o.Entropy, Now: o.Now, Logger: o.Logger,
		Version: o.Version, Timings: o.Timings, Segment: o.Segment, Freshness: o.Freshness,
		Flush:   node.FlushOptions{Bytes: o.Flush.Bytes, Age: o.Flush.Age, Keys: o.Flush.Keys},
		Machine: o.Machine, ExportFS: o.ExportFS, DroppedLines: o.DroppedLines, Lookup: o.Lookup, Manual: o.Manual,
	})
	if err != nil {
		return nil, err
	}
	return &Node{n}, nil
}

// Ready reports whether the node is ready to serve, as GET /ready does.
func (n *Node) Ready() bool { return n.node.Ready() }

// Checkpoint flushes all rows that this node's replicas have applied, and returns when they are
// durable locally. The flush is replicated through the logs, so the other replicas flush too.
func (n *Node) Checkpoint(ctx context.Context) error { return n.node.Checkpoint(ctx) }

// Reload replaces the node's file with the one that load returns. The definition, dead_letters,
// node.destinations, cluster.replicas and the other nodes in cluster.nodes take effect as they would
// after a restart. The log level is the caller's.
// Certificates and tokens are read again. Other changed settings are reported in the log and the
// status as needing a restart.
//
// After an error, the node continues with its previous file, and the status is unhealthy until a
// reload succeeds. Calls must not overlap.
func (n *Node) Reload(load func() (*configs.Config, error)) error { return n.node.Reload(load) }

// Done is closed when the node cannot continue, for example after a failed fsync.
func (n *Node) Done() <-chan struct{} { return n.node.Done() }

// Err returns the reason why Done is closed, or nil if it is not.
func (n *Node) Err() error { return n.node.Err() }

// Stop shuts the node down gracefully: its connectors checkpoint and leave their groups, its
// leaderships are transferred, and then it closes. Work that takes too long is aborted, which
// briefly delays other nodes but loses no rows.
func (n *Node) Stop(ctx context.Context) error { return n.node.Stop(ctx) }

// Close stops the node immediately. Acknowledged data is safe. It waits for all of the node's
// goroutines, but only for a limited time if the log has failed.
func (n *Node) Close() error { return n.node.Close() }

// MemoryLimit returns the garbage collector's limit (GOMEMLIMIT) for a node with the given memory.
func MemoryLimit(memory int64) int64 { return node.MemoryLimit(memory) }

// KafkaOf returns the options with which the named command connects to a configuration's Kafka and
// schema registry.
func KafkaOf(c *configs.Config, command string) (ingest.Kafka, error) {
	return connectors.KafkaOf(c, command)
}
