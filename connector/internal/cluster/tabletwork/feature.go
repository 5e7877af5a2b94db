package tabletwork

// What flushes and compactions on request add to a node.

import (
	"context"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
)

// Service flushes and compacts the tablets of the cluster.
type Service struct {
	*feature.Host
	moveBack func(context.Context, catalog.TabletID) error
}

// New returns a Service. moveBack returns the compacted files of a cold tablet to cold storage.
func New(h *feature.Host, moveBack func(context.Context, catalog.TabletID) error) *Service {
	return &Service{h, moveBack}
}

// Parts implements feature.Feature.
func (s *Service) Parts() feature.Parts { return feature.Parts{Routes: s.routes()} }

func (s *Service) routes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Admin, "POST /api/v1/tablets/{tablet}/flush", s.postWork(Flush, s.RunOnLeader), openapi.Operation{
			ID: "flushTablet", Summary: "Flush a tablet's rows to a file", Out: api.TabletWork{},
			Details: "It responds when that is done.",
			Event:   "flush tablet {tablet}",
		}),
		feature.UserRoute(access.Admin, "POST /api/v1/tablets/{tablet}/compact", s.postWork(Compact, s.runAndMoveBack), openapi.Operation{
			ID: "compactTablet", Summary: "Compact a tablet's small files", Out: api.TabletWork{},
			Details: "It removes deleted rows, and responds when that is done, or with `no_room`.",
			Event:   "compact tablet {tablet}",
		}),
		feature.PeerRoute("POST /internal/v1/tablets/{tablet}/flush", s.postWork(Flush, s.workOn)),
		feature.PeerRoute("POST /internal/v1/tablets/{tablet}/compact", s.postWork(Compact, s.workOn)),
	}
}
