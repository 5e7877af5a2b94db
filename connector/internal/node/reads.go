package node

// Connects reads and direct writes to the node: its implementation of read.Node, and the history
// that the catalog keeps for long reads.

import (
	"context"
	"log/slog"
	"net/http"
	"net/url"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/status"
	"nyala/connector/read"
	"nyala/connector/write"
	"nyala/ingest"
	"nyala/internal/wait"
	"nyala/offsets"
	"nyala/store"
)

// readNode adapts the node for package read.
type readNode struct {
	*replicas.Set
	peers   *peer.Client
	cluster *status.Cluster
}

// Catalog implements read.Node.
func (r readNode) Catalog() *catalog.Snapshot { return r.System.Catalog.Snapshot() }

// Clock implements read.Node.
func (r readNode) Clock() int64 { return int64(r.System.Catalog.Clock()) }

// Checkpoints implements read.Node.
func (r readNode) Checkpoints() []catalog.Checkpoint { return r.System.Catalog.Checkpoints() }

// Offsets implements read.Node.
func (r readNode) Offsets(ctx context.Context) []api.Offset { return r.cluster.Offsets(ctx) }

// Replica implements read.Node.
func (r readNode) Replica(id catalog.TabletID) (read.Replica, bool) {
	local := r.Get(id)
	if local == nil {
		return read.Replica{}, false
	}
	return read.Replica{Tablet: local.Tablet, Group: local.Group}, true
}

// Ask implements read.Node.
func (r readNode) Ask(ctx context.Context, node *catalog.Node, path string, query url.Values) (*http.Response, error) {
	return r.peers.Ask(ctx, node.Name, node.HTTP, path, query)
}

// Barrier implements read.Node.
func (r readNode) Barrier(ctx context.Context, at int64) (*catalog.Snapshot, error) {
	return r.System.Barrier(ctx, at)
}

const (
	heldAfter  = 30 * time.Second // a read is long once its timestamp is this old; no table's history is shorter
	heldFor    = 10 * time.Minute // covers the pause between two tablets of an export
	heldAtMost = 24 * time.Hour   // the read then fails, because unbounded history would fill the disk
)

// longReads tracks the timestamps of the open reads on this node's replicas.
type longReads struct {
	system *system.Group
	log    *slog.Logger

	mu    sync.Mutex
	times map[int64]int // number of open reads, by timestamp in microseconds since 1970
}

// begin registers a read at a timestamp. The reader calls done when it has finished.
func (l *longReads) begin(at int64) (done func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.times[at]++
	return sync.OnceFunc(func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.times[at]--
		if l.times[at] == 0 {
			delete(l.times, at)
		}
	})
}

// oldest returns the earliest timestamp of a long read that is still held, or 0 if there is none.
// It omits the reads of a rebuild, which holds the history of its own table.
func (l *longReads) oldest(now time.Time, rebuild *catalog.Rebuild) (at int64) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for t := range l.times {
		if rebuild != nil && t == int64(rebuild.Pass.At) {
			continue
		}
		if age := now.Sub(time.UnixMicro(t)); age >= heldAfter && age < heldAtMost && (at == 0 || t < at) {
			at = t
		}
	}
	return at
}

// Parts implements feature.Feature.
func (l *longReads) Parts() feature.Parts {
	return feature.Parts{Loops: []feature.Loop{{From: feature.Joined, Run: l.holdHistory}}}
}

// holdHistory registers this node's oldest read in the catalog, and renews the hold before it
// expires.
func (l *longReads) holdHistory(ctx context.Context) {
	for wait.Sleep(ctx, heldAfter/3); ctx.Err() == nil; wait.Sleep(ctx, heldAfter/3) {
		now, view := l.system.Now(), l.system.Catalog.Snapshot()
		at := catalog.Micros(l.oldest(now, view.Rebuild))
		until := catalog.Micros(now.Add(heldFor).UnixMicro())
		if at == 0 || view.HeldBy(l.system.Self.Node, at) > until-catalog.Micros((heldFor/2).Microseconds()) {
			continue
		}
		if _, err := l.system.Propose(ctx, catalog.HoldHistory{Node: l.system.Self.Node, At: at, Until: until}); err != nil {
			l.log.Warn("history not kept for a long read yet", "at", time.UnixMicro(int64(at)).UTC(), "error", err)
		}
	}
}

func (n *Node) fenceTablet(ctx context.Context, id catalog.TabletID, floor offsets.SettingsFloor) error {
	_, err := n.Replicas.ProposeEntry(ctx, id, store.FenceEntry(floor))
	return err
}

func (n *Node) newWriteServer() *write.Server {
	return write.New(write.Options{
		Context: n.Context, Self: n.Member(),
		Tables: func() []configs.Table { return n.Definition.Now().Config.Tables }, Now: n.Clocks.Now, Timestamp: n.Clocks.Timestamp,
		Barrier: func(ctx context.Context, _ int64) (*catalog.Snapshot, error) { return n.System.Current(ctx) },
		Acquire: n.Acquire, Release: n.Tablets.Budget().Release, MemoryBytes: n.options.Config.Node.MemoryBytes,
		DiskFull: n.Space.Reason, View: n.System.Followed,
		Propose: func(ctx context.Context, c catalog.Command) (*catalog.Snapshot, error) {
			ctx, cancel := context.WithTimeout(ctx, n.System.Timeout())
			defer cancel()
			return n.System.CommitUrgent(ctx, c)
		},
		Writer: func(view *catalog.Snapshot) ingest.TableWriter {
			return ingest.TableWriter{Router: n.Router.ForTablesOf(view), Write: n.Router.WriteRows, EntryRows: n.options.EntryRows}
		},
	})
}
