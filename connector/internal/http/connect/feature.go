package connect

// What Kafka Connect's REST interface adds to a node.

import (
	"context"

	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/seek"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
)

// New returns the Server of a node. kafkaID queries the id of the default Kafka cluster.
func New(h *feature.Host, seeker *seek.Server, kafkaID func(context.Context) (string, error)) *Server {
	return &Server{Host: h, Seeker: seeker, KafkaID: kafkaID}
}

// Parts implements feature.Feature. As in Kafka Connect, each path may also end in a slash.
func (s *Server) Parts() (parts feature.Parts) {
	for _, route := range s.routes() {
		withSlash := route
		withSlash.Pattern, withSlash.Alias = route.Pattern+"/{$}", true
		parts.Routes = append(parts.Routes, route, withSlash)
	}
	return parts
}

func (s *Server) routes() []feature.Route {
	changes := func(next feature.Handler) feature.Handler {
		return feature.AtMost(feature.ChangesMax, "changes of connectors", next)
	}
	return []feature.Route{
		feature.UserRoute(access.Monitor, "GET /connect", s.ServeRoot, openapi.Operation{
			ID: "connectGetServer", Summary: "The versions of Nyala and of Kafka Connect's API", Out: openapi.Object{},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connectors", s.ServeList, openapi.Operation{
			ID: "connectList", Summary: "The connectors' names, or an object with their details", Out: new(any),
			Query: []openapi.Parameter{openapi.OrEmpty("expand", []string{}, "status or info.")},
		}),
		feature.UserRoute(access.Admin, "POST /connect/connectors", changes(s.ServeCreate), openapi.Operation{
			ID: "connectCreate", Summary: "Create a connector", In: Creation{}, Out: Info{}, Status: []int{201},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connectors/{connector}", s.On(s.ServeInfo), openapi.Operation{
			ID: "connectGet", Summary: "A connector's configuration and tasks", Out: Info{},
		}),
		feature.UserRoute(access.Admin, "DELETE /connect/connectors/{connector}", changes(s.On(s.ServeDelete)), openapi.Operation{
			ID: "connectDelete", Summary: "Remove a connector", Status: []int{204},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connectors/{connector}/config", s.On(s.ServeConfig), openapi.Operation{
			ID: "connectGetConfig", Summary: "A connector's configuration", Out: map[string]string{},
		}),
		feature.UserRoute(access.Admin, "PUT /connect/connectors/{connector}/config", changes(s.ServeChange), openapi.Operation{
			ID: "connectPutConfig", Summary: "Create or replace a connector", In: openapi.Object{}, Out: Info{},
			Status: []int{200, 201},
		}),
		feature.UserRoute(access.Admin, "PATCH /connect/connectors/{connector}/config", changes(s.ServeChange), openapi.Operation{
			ID: "connectPatchConfig", Summary: "Change some keys", In: openapi.Object{}, Out: Info{},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connectors/{connector}/status", s.On(s.ServeStatus), openapi.Operation{
			ID: "connectGetStatus", Summary: "A connector's state", Out: Status{},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connectors/{connector}/tasks", s.On(s.ServeTasks), openapi.Operation{
			ID: "connectListTasks", Summary: "A connector's tasks, one per node", Out: []openapi.Object{},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connectors/{connector}/tasks/{task}/status",
			s.On(s.ServeTaskStatus), openapi.Operation{
				ID: "connectGetTask", Summary: "A task's state", Out: State{},
			}),
		feature.UserRoute(access.Admin, "POST /connect/connectors/{connector}/tasks/{task}/restart",
			s.On(s.ServeRestartTask), openapi.Operation{
				ID: "connectRestartTask", Summary: "Restart all tasks", Status: []int{204},
			}),
		feature.UserRoute(access.Admin, "POST /connect/connectors/{connector}/restart", s.On(s.ServeRestart), openapi.Operation{
			ID: "connectRestart", Summary: "Restart a connector", Out: Status{}, Status: []int{202, 204},
			Query: []openapi.Parameter{
				openapi.Optional("includeTasks", false, "Return the status."),
				openapi.Optional("onlyFailed", false, "Only if a task has failed."),
			},
		}),
		feature.UserRoute(access.Admin, "PUT /connect/connectors/{connector}/pause", s.ServeDesired(catalog.Paused), openapi.Operation{
			ID: "connectPause", Summary: "Pause a connector", Status: []int{202},
		}),
		feature.UserRoute(access.Admin, "PUT /connect/connectors/{connector}/resume", s.ServeDesired(catalog.Running), openapi.Operation{
			ID: "connectResume", Summary: "Resume a connector", Status: []int{202},
		}),
		feature.UserRoute(access.Admin, "PUT /connect/connectors/{connector}/stop", s.ServeDesired(catalog.Stopped), openapi.Operation{
			ID: "connectStop", Summary: "Stop a connector", Status: []int{204},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connectors/{connector}/topics", s.On(s.ServeTopics), openapi.Operation{
			ID: "connectGetTopics", Summary: "A connector's topics", Out: map[string]map[string][]string{},
		}),
		feature.UserRoute(access.Admin, "PUT /connect/connectors/{connector}/topics/reset", ServeResetTopics, openapi.Operation{
			ID: "connectResetTopics", Summary: "Has no effect: no past topics are kept", Status: []int{202},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connectors/{connector}/offsets", s.On(s.ServeOffsets), openapi.Operation{
			ID: "connectGetOffsets", Summary: "The next offset to read in each partition", Out: openapi.Object{},
		}),
		feature.UserRoute(access.Admin, "PATCH /connect/connectors/{connector}/offsets", s.On(s.ServeAlterOffsets), openapi.Operation{
			ID: "connectAlterOffsets", Summary: "Move a stopped connector", In: openapi.Object{}, Out: openapi.Object{},
		}),
		feature.UserRoute(access.Admin, "DELETE /connect/connectors/{connector}/offsets", s.On(s.ServeResetOffsets), openapi.Operation{
			ID: "connectResetOffsets", Summary: "Move a stopped connector to start_from", Out: openapi.Object{},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connector-plugins", s.ServePlugins, openapi.Operation{
			ID: "connectListPlugins", Summary: "The one plugin", Out: []openapi.Object{},
		}),
		feature.UserRoute(access.Monitor, "GET /connect/connector-plugins/{plugin}/config", ServeKeys, openapi.Operation{
			ID: "connectListKeys", Summary: "The plugin's keys", Out: []openapi.Object{},
		}),
		feature.UserRoute(access.Admin, "PUT /connect/connector-plugins/{plugin}/config/validate",
			changes(s.ServeValidate), openapi.Operation{
				ID: "connectValidate", Summary: "The errors of a configuration, by key", In: openapi.Object{}, Out: openapi.Object{},
			}),
	}
}
