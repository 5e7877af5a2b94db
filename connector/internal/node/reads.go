package node

// The node's implementation of read.Node.

import (
	"context"
	"net/http"
	"net/url"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/cluster/replicas"
	"nyala/connector/internal/status"
	"nyala/connector/read"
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
