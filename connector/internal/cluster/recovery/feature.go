package recovery

// What recoveries add to a node.

import (
	"context"

	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/peer"
)

var (
	// replicaStateMethod returns the state of a node's replicas after quorum loss.
	replicaStateMethod = peer.Method[[]catalog.TabletID, nodeState]{Number: 5, Name: "replica state"}
	// forceLeaderMethod makes a node the catalog's only voter.
	forceLeaderMethod = peer.Method[catalog.Recover, peer.None]{Number: 6, Name: "force leader", Timeout: peer.CallMost}
)

func (r *Recoverer) PeerCalls() []peer.Handler {
	return []peer.Handler{
		replicaStateMethod.Handle(r.ServeReplicaState),
		forceLeaderMethod.Handle(func(ctx context.Context, command catalog.Recover) (peer.None, error) {
			return peer.None{}, r.ForceCatalogLeader(ctx, command)
		}),
	}
}
