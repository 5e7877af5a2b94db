package feature

// The HTTP routes of a feature.

import (
	"net/http"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/read"
	"nyala/connector/web"
)

// Route is an HTTP route. Package routes wraps it in the checks of its right and its parameters, and adds
// it to the metrics, the OpenAPI document and the manual.
type Route struct {
	At      Ports
	Need    access.Need
	Pattern string // as in http.ServeMux
	Serve   Handler
	// Operation describes the route. A request with other query parameters is rejected, unless Operation
	// is zero.
	Operation openapi.Operation
	// Alias marks another path of a route. The OpenAPI document and the manual omit it.
	Alias bool
	// WithoutQuorum marks a route that must work while the cluster has lost its quorum. Other requests
	// then end with the error no_quorum.
	WithoutQuorum bool
}

// Handler handles a request, or returns the error to respond with.
type Handler = func(http.ResponseWriter, *http.Request) error

// Ports is a set of the addresses at which a route is served.
type Ports int

// The addresses of a node.
const (
	Users Ports = 1 << iota // the http address
	Peers                   // the peer port
	// Fallback is the http address, unless access is enforced. A node without an access section uses it
	// for a minute after the peer port has failed, which happens in every restart (peer.Client).
	Fallback
)

// ChangesMax is the number of requests per node and route that may change the definition at once. Each
// parses up to three files.
const ChangesMax = 2

// ReadAt describes the response header with the timestamp of a read.
var ReadAt = openapi.Required(api.TimestampHeader, int64(0), "The read's timestamp, in microseconds since 1970.")

// UserRoute returns a route at the http address, for clients that have a right.
func UserRoute(need access.Need, pattern string, serve Handler, o openapi.Operation) Route {
	return Route{At: Users, Need: need, Pattern: pattern, Serve: serve, Operation: o}
}

// PeerRoute returns a route that only other nodes may call. Use it for a response that is long or slow,
// and a peer.Method otherwise.
func PeerRoute(pattern string, serve Handler) Route {
	return Route{At: Peers, Need: access.Node, Pattern: pattern, Serve: serve}
}

// WithoutQuorum sets the field of that name in routes, and returns them.
func WithoutQuorum(routes []Route) []Route {
	for i := range routes {
		routes[i].WithoutQuorum = true
	}
	return routes
}

// AtMost limits a route to n concurrent requests. Further requests wait as long as a read would.
func AtMost(n int, what string, next Handler) Handler {
	running := make(chan struct{}, n)
	return func(w http.ResponseWriter, r *http.Request) error {
		select {
		case running <- struct{}{}:
			defer func() { <-running }()
			return next(w, r)
		case <-time.After(read.AdmitTimeout):
			return web.Errorf(http.StatusServiceUnavailable, "busy", "the node is busy with %d other %s: retry later or on another node",
				n, what)
		case <-r.Context().Done():
			return r.Context().Err()
		}
	}
}
