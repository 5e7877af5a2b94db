package status

// Shares the cluster's metrics between nodes, so that the cost of a scrape does not grow with them.

import (
	"context"
	"slices"
	"time"

	"nyala/connector/internal/cluster/peer"
)

const (
	// queriedNodesMax is the size of a cluster up to which each scrape queries all nodes. Sharing
	// would cost as much.
	queriedNodesMax = 5
	// GaugesAgeMax is how long shared metrics are reused, from the start of their queries. With a
	// scrape of each node every 15 s, a node is queried three times in that period.
	GaugesAgeMax = 5 * time.Second
)

// clusterGauge is one series of the cluster's metrics.
type clusterGauge struct {
	Name   string   `json:"n"`
	Labels []string `json:"l,omitempty"`
	Value  float64  `json:"v,omitempty"`
}

// recentGauges are the metrics that a node shares. They are read-only.
type recentGauges struct {
	began  time.Time
	gauges []clusterGauge
}

// gauges returns the metrics for a scrape, from the catalog's leader if possible. Otherwise this
// node queries the others, so that the metrics do not vanish with the leader or the quorum.
func (n *Cluster) gauges(ctx context.Context) []clusterGauge {
	if member := n.System.Member(); member != nil && len(n.Directory.All()) > queriedNodesMax {
		if leader, known := member.Leader(); known {
			shared, err := gaugesMethod.Call(ctx, n.Log, leader, peer.None{})
			if err == nil {
				return shared
			}
		}
	}
	return n.gaugesOf(n.status(ctx, true))
}

// reachesAllUp reports whether this node is connected to every node that gauges show as up.
func (n *Cluster) reachesAllUp(gauges []clusterGauge) bool {
	return !slices.ContainsFunc(gauges, func(g clusterGauge) bool {
		return g.Name == gaugeNodeUp && g.Value == 1 && g.Labels[0] != n.Node && !n.Log.Connected(g.Labels[0])
	})
}

// answerGauges handles gaugesMethod.
func (n *Cluster) answerGauges(ctx context.Context, _ peer.None) ([]clusterGauge, error) {
	gauges := n.gathering.Do(ctx, func(ctx context.Context) []clusterGauge {
		if r := n.recent.Load(); r != nil && time.Since(r.began) < GaugesAgeMax && n.reachesAllUp(r.gauges) {
			return r.gauges
		}
		r := &recentGauges{began: time.Now()}
		r.gauges = n.gaugesOf(n.status(ctx, true))
		if ctx.Err() == nil {
			n.recent.Store(r)
		}
		return r.gauges
	})
	if ctx.Err() != nil { // the nodes that had no time to respond would count as down
		return nil, ctx.Err()
	}
	return gauges, nil
}
