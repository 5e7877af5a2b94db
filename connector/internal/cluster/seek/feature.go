package seek

// What pauses and seeks add to a node.

import (
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
)

const jobsAtOnce = 4 // of the pauses that wait for a topic

// New returns the Server of a node.
func New(h *feature.Host) *Server { return &Server{h} }

// Parts implements feature.Feature.
func (s *Server) Parts() feature.Parts { return feature.Parts{Routes: s.routes(), Jobs: s.jobs} }

func (s *Server) routes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Admin, "GET /api/v1/connectors/{connector}/offsets", s.ServeCheckpoints, openapi.Operation{
			ID: "getCheckpoints", Summary: "A connector's checkpoints", Out: api.Checkpoints{},
		}),
		feature.UserRoute(access.Admin, "POST /api/v1/connectors/{connector}/pause",
			s.ServeDesired(catalog.Paused), openapi.Operation{
				ID: "pauseConnector", Summary: "Start to pause a connector", Out: api.Checkpoints{},
				Details: "It does not wait: the connector's offsets show when the pause is complete.",
				Event:   "pause connector {connector}",
			}),
		feature.UserRoute(access.Admin, "POST /api/v1/connectors/{connector}/resume",
			s.ServeDesired(catalog.Running), openapi.Operation{
				ID: "resumeConnector", Summary: "Resume a connector", Out: api.Checkpoints{},
				Event: "resume connector {connector}",
			}),
		feature.UserRoute(access.Admin, "POST /api/v1/connectors/{connector}/seek", s.ServeSeek, openapi.Operation{
			ID: "seekConnector", Summary: "Move the checkpoints of a paused connector", In: api.SeekRequest{},
			Out: api.SeekPlan{},
			Details: "An example of the body is `{\"to\": \"-24h\", \"dry_run\": true}`. " +
				"With `\"to\": \"mirror\"`, `map` may give the name of each topic's copy.",
			Event: "seek connector {connector}",
		}),
		feature.UserRoute(access.Admin, "POST /api/v1/connectors/{connector}/acknowledge", s.ServeAcknowledge, openapi.Operation{
			ID: "acknowledgeSourceChanges", Out: api.Acknowledged{},
			Summary: "Take the changes of a connector's source table out of the status",
			Event:   "acknowledge the source changes of connector {connector}",
		}),
	}
}
