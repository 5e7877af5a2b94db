package routes

// The routes of one node: its probes, its console and its profiles.

import (
	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/console"
	"nyala/connector/internal/http/openapi"
)

var html, text = openapi.Content{"text/html": nil}, openapi.Content{"text/plain": nil}

func (s *Routes) nodeRoutes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Probe, "GET /health", s.getHealth, openapi.Operation{
			ID: "getHealth", Summary: "Liveness probe: 200 as soon as the process listens", Out: text,
		}),
		feature.UserRoute(access.User, "GET /{$}", polled(s.getPage), openapi.Operation{
			ID: "getConsole", Summary: "The console", Out: html, Status: []int{200, 303, 403}, Lenient: true,
			Details: "The token needs `monitor`, or the right to read a table. Without JavaScript, the page is a summary.",
		}),
		feature.UserRoute(access.Public, "GET /console/{file...}", console.ServeFile, openapi.Operation{
			ID: "getConsoleFile", Summary: "A script or style of the console", Status: []int{200, 304},
			Out: openapi.Content{"text/javascript": nil, "text/css": nil, "image/svg+xml": nil, "text/plain": nil},
		}),
		feature.UserRoute(access.Public, "GET /console/manual", s.getManualSection, openapi.Operation{
			ID: "getManualSection", Summary: "A section of the manual, for the console", Out: openapi.Object{},
			Query:   []openapi.Parameter{openapi.Required("name", "", "A page and its anchor, as in the `runbook` of a problem.")},
			Details: "The form of the response may change with the console.",
		}),
		feature.UserRoute(access.Public, "GET /docs/{page...}", s.getManualPage, openapi.Operation{
			ID: "getManualPage", Summary: "A page of this release's manual", Out: html, Lenient: true,
			Query:   []openapi.Parameter{openapi.OrEmpty("q", "", "Words to search the manual for, instead of showing the page.")},
			Status:  []int{200, 302},
			Details: "`/docs/README.md` lists the pages. A page that has moved redirects to its new address.",
		}),
		feature.UserRoute(access.Probe, "GET /ready", s.getReady, openapi.Operation{
			ID: "getReady", Summary: "Readiness probe: 503 until the node participates in the cluster", Out: text,
			Details: "It is also 503 without a quorum of the catalog. Later tables and failing connectors do not affect it. " +
				"For the SQL gateway, the header `Nyala-Bucket` identifies the cluster, and `Nyala-Secured` is set if it needs tokens.",
		}),
		feature.UserRoute(access.Public, "GET /openapi.json", s.serveDocument(), openapi.Operation{
			ID: "getOpenAPI", Summary: "The OpenAPI document of this API", Out: openapi.Object{},
		}),
		feature.UserRoute(access.Public, "GET /login", s.getLogin, openapi.Operation{
			ID: "getLogin", Summary: "The login form for browsers", Out: html, Status: []int{200, 303},
		}),
		feature.UserRoute(access.Public, "POST /login", s.postLogin, openapi.Operation{
			ID: "logIn", Summary: "Check a token, and set the cookie", Out: html, Status: []int{303, 401},
			In: openapi.Content{"application/x-www-form-urlencoded": struct {
				Token string `json:"token"`
			}{}},
		}),
		feature.UserRoute(access.Public, "POST /logout", postLogout, openapi.Operation{
			ID: "logOut", Summary: "Delete the cookie", Status: []int{303},
		}),
		feature.UserRoute(access.Monitor, "GET /metrics", plain(s.Metrics.Handler(s.Local, s.Cluster)), openapi.Operation{
			ID: "getMetrics", Summary: "Metrics for Prometheus", Out: text, Lenient: true,
		}),
		{At: feature.Users | feature.Peers, Need: access.Public, Pattern: "/", Serve: noRoute},
	}
}

func (s *Routes) debugRoutes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Admin, "GET /debug/pprof/{$}", listProfiles, openapi.Operation{
			ID: "listProfiles", Summary: "The names of this node's profiles", Out: []string{},
			Query: []openapi.Parameter{openapi.Optional("debug", openapi.Count, "Has no effect on the list.")},
		}),
		feature.UserRoute(access.Admin, "GET /debug/pprof/{name}", feature.AtMost(profilesMax, "profiles", getProfile), openapi.Operation{
			ID: "getProfile", Summary: "A profile for go tool pprof",
			Out: openapi.Content{"application/octet-stream": nil, "text/plain": nil},
			Query: []openapi.Parameter{
				openapi.Optional("seconds", openapi.Count,
					"Only for `profile`: how long to record the CPU. The default is 30, and the maximum 300."),
				openapi.Optional("debug", openapi.Count, "1 or 2 for text."),
				openapi.Optional("gc", openapi.Count, "1 collects garbage first."),
			},
			Details: "A node records one CPU profile at a time. There is no `cmdline` or `trace`.",
		}),
		feature.UserRoute(access.Admin, "GET /debug/config", s.getConfig, openapi.Operation{
			ID: "getConfig", Summary: "This node's configuration as YAML, without secrets", Out: text,
		}),
	}
}
