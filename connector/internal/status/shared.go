package status

// The view of the cluster that HTTP requests get.

import (
	"context"

	"nyala/connector/api"
	"nyala/connector/control"
	"nyala/internal/wait"
)

// Shared is a Cluster whose concurrent callers share their queries and results, so that the work
// does not grow with the number of clients. The results are read-only.
type Shared struct {
	*Cluster
	statuses wait.Shared[api.Status]
	reports  wait.Shared[control.Nodes]
	offsets  wait.Shared[[]api.Offset]
}

// Status is Cluster.Status.
func (s *Shared) Status(ctx context.Context) api.Status { return s.statuses.Do(ctx, s.Cluster.Status) }

// Nodes is Cluster.Nodes.
func (s *Shared) Nodes(ctx context.Context) control.Nodes { return s.reports.Do(ctx, s.Cluster.Nodes) }

// Offsets is Cluster.Offsets.
func (s *Shared) Offsets(ctx context.Context) []api.Offset {
	return s.offsets.Do(ctx, s.Cluster.Offsets)
}
