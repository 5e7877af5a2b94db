package recovery

// What recoveries add to a node.

import (
	"context"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/internal/status"
)

var (
	// replicaStateMethod returns the state of a node's replicas after quorum loss.
	replicaStateMethod = peer.Method[[]catalog.TabletID, nodeState]{Number: 5, Name: "replica state"}
	// forceLeaderMethod makes a node the catalog's only voter.
	forceLeaderMethod = peer.Method[catalog.Recover, peer.None]{Number: 6, Name: "force leader", Timeout: peer.CallMost}
	// planMethod returns the report of a node with a newer catalog.
	planMethod = peer.Method[request, api.Recovery]{Number: 30, Name: "plan recovery", Timeout: peer.CallMost}
)

// Parts implements feature.Feature.
func (r *Recoverer) Parts() feature.Parts {
	return feature.Parts{
		Routes:    feature.WithoutQuorum(r.routes()),
		PeerCalls: r.peerCalls(),
		Status:    status.Source{Check: checkRefills},
	}
}

func (r *Recoverer) routes() []feature.Route {
	lost := openapi.Optional("lost", "", "The lost nodes, separated by commas. A plan's default is the unreachable nodes.")
	from := openapi.Optional("from", "", "The location of the backups for tablets without a replica, or `none`. "+
		"The default is those of the scheduled backups.")
	backup := openapi.Optional("backup", "", "The id of a backup at `from`. The default is the newest that has the tables.")
	report := openapi.Optional("report", "", "The plan's `report`. The recovery is rejected if it would give up other tablets.")
	return []feature.Route{
		feature.UserRoute(access.Admin, "GET /api/v1/recovery", r.ServePlan, openapi.Operation{
			ID: "planRecovery", Summary: "What a recovery would lose", Out: api.Recovery{},
			Query: []openapi.Parameter{lost, from, backup},
		}),
		feature.UserRoute(access.Admin, "POST /api/v1/recovery", r.ServeRecover, openapi.Operation{
			ID: "recover", Summary: "Recover from permanent quorum loss", Out: api.Recovery{},
			Query: []openapi.Parameter{lost, from, backup, report},
		}),
	}
}

func (r *Recoverer) peerCalls() []peer.Handler {
	return []peer.Handler{
		replicaStateMethod.Handle(r.ServeReplicaState),
		planMethod.Handle(func(ctx context.Context, q request) (api.Recovery, error) {
			p, err := r.plan(ctx, q)
			if err != nil {
				return api.Recovery{}, err
			}
			return p.Recovery, nil
		}),
		forceLeaderMethod.Handle(func(ctx context.Context, command catalog.Recover) (peer.None, error) {
			return peer.None{}, r.ForceCatalogLeader(ctx, command)
		}),
	}
}
