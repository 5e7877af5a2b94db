package status

// The status for callers that do not need every tablet.

import (
	"context"
	"slices"

	"nyala/connector/api"
)

// Brief is Status without the hashes of replicas, which no verdict uses. Each costs its node the encoding
// of a manifest, and is a third of its replica's report.
func (s *Shared) Brief(ctx context.Context) api.Status {
	return s.briefs.Do(ctx, func(ctx context.Context) api.Status { return s.status(ctx, true) })
}

// Listing returns the status with the tablets that a value of the parameter "tablets" selects. The verdict
// is always that of all tablets.
func (s *Shared) Listing(ctx context.Context, tablets string) api.Status {
	if tablets != api.TabletsNone && tablets != api.TabletsIncomplete {
		return s.Status(ctx)
	}
	out := s.Brief(ctx)
	listed := []api.Tablet{}
	if tablets == api.TabletsIncomplete {
		for _, t := range out.Tablets {
			if isIncomplete(t) {
				listed = append(listed, t)
			}
		}
	}
	out.Tablets = listed
	return out
}

// isIncomplete reports whether a tablet lacks a leader, or has a replica that neither runs nor sleeps.
func isIncomplete(t api.Tablet) bool {
	isAbsent := func(r api.Replica) bool { return r.State != api.ReplicaRunning && r.State != api.ReplicaAsleep }
	return (t.Leader == "" && !t.Asleep) || slices.ContainsFunc(t.Replicas, isAbsent)
}
