package restore

// What restores add to a node.

import (
	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/internal/status"
)

// New returns the restores of a node.
func New(h *feature.Host) *Service { return &Service{Host: h} }

// Parts implements feature.Feature.
func (s *Service) Parts() feature.Parts {
	return feature.Parts{
		Routes: s.routes(),
		Jobs:   s.jobs,
		Status: status.Source{Report: func(out *api.Local) { out.Restore = s.Status() }, Check: checkStatus},
	}
}

func (s *Service) routes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Admin, "POST /api/v1/restore",
			feature.AtMost(feature.ChangesMax, "restores", s.ServeBegin), openapi.Operation{
				ID: "beginRestore", Summary: "Verify a backup, and begin to restore it", In: api.RestoreRequest{},
				Out: openapi.Content{openapi.NDJSON: []api.BackupEvent{}},
			}),
		feature.UserRoute(access.Progress, "GET /api/v1/restore", s.ServeProgress, openapi.Operation{
			ID: "getRestore", Summary: "The running restore", Out: api.RestoreProgress{}, Lenient: true,
		}),
		feature.UserRoute(access.Admin, "DELETE /api/v1/restore", s.ServeCancel, openapi.Operation{
			ID: "cancelRestore", Summary: "Cancel the running restore", Out: openapi.Empty, Lenient: true,
		}),
		feature.PeerRoute("GET "+ObjectsPath+"{hash}/{offset}", s.ServeObject),
	}
}
