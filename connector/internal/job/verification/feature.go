package verification

// What verifications and traces add to a node.

import (
	"path"

	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/connectors"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/live"
	"nyala/connector/verify"
)

const tracesMax = 2 // concurrent traces per node; each may read entire topics

// Service compares tables with their topics.
type Service struct{ *verify.Server }

// New returns a Service. It keeps what does not fit in memory in dir, a folder of the data directory.
func New(h *feature.Host, running *connectors.Set, engines *live.Server, dir string) *Service {
	return &Service{&verify.Server{
		Reader: h.Reader, Begun: h.Catalog.Begun, Connectors: h.Definition.Connectors, Options: h.OptionsOf, InRun: running.OptionsInRun,
		FS: h.FS, Dir: path.Join(h.Self.Data, dir), DiskPercent: h.StartConfig.Node.DiskPercent,
		Watch: h.Runner.Watch, Positions: engines.Positions,
	}}
}

// Parts implements feature.Feature.
func (s *Service) Parts() feature.Parts { return feature.Parts{Routes: s.routes()} }

func (s *Service) routes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Admin, "GET /api/v1/tables/{table}/verify", s.ServeVerification, openapi.Operation{
			ID: "verifyTable", Summary: "Compare a table with its topics",
			Out:     openapi.Content{openapi.NDJSON: []api.VerifyEvent{}},
			Headers: []openapi.Parameter{feature.ReadAt},
			Query: []openapi.Parameter{
				openapi.Optional("limit", openapi.Count, "The maximum number of differences."),
				openapi.Optional("values", false, "Include their values."),
				openapi.OrEmpty("since", "", "Compare only the records and rows since this time, or of this last period, such as 1h."),
				openapi.Optional("strict", false, "Also count and list the differences that direct writes may explain."),
			},
			Details: "There is one line per step and per difference, and the last is the result.",
		}),
		feature.UserRoute(access.Admin, "GET /api/v1/trace",
			feature.AtMost(tracesMax, "traces", s.ServeTrace), openapi.Operation{
				ID: "traceRecord", Summary: "What became of a Kafka record", Out: []api.Trace{},
				Query: []openapi.Parameter{openapi.Required("record", "", "topic:partition:offset")},
			}),
	}
}
