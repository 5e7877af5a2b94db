package connect

// The Server, and what its routes share.

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/seek"
	"nyala/connector/internal/feature"
	"nyala/connector/web"
)

// Path is the prefix of all routes.
const Path = "/connect"

const (
	level        = "4.3.0" // of the interface; kcctl decides by it what it may request
	class        = "nyala.NyalaSinkConnector"
	bodyBytesMax = 2 << 20
	briefLimit   = 2 * time.Second  // for what a response can do without
	awaitLimit   = 20 * time.Second // for a change to reach the state that a client's next request expects
)

// Server serves the interface. It is safe for concurrent use.
type Server struct {
	*feature.Host
	Seeker  *seek.Server
	KafkaID func(context.Context) (string, error)

	kafkaID atomic.Pointer[string] // nil until Kafka has responded
	mu      struct {
		sync.Mutex
		config     *configs.Config
		connectors map[string]*Connector // those of config, without a view; read-only
	}
}

// object is a JSON object.
type object = map[string]any

// Error is the body of an error response.
type Error struct {
	Code    int    `json:"error_code"`
	Message string `json:"message"`
}

// WriteError responds with an error as Connect does.
func WriteError(w http.ResponseWriter, err error) {
	code := http.StatusInternalServerError
	if known, ok := errors.AsType[*web.Error](err); ok {
		code = known.Status
	}
	_ = respond(w, code, Error{code, err.Error()}) // strings and numbers cannot fail
}

// respond writes a response. A nil body is an empty one.
func respond(w http.ResponseWriter, code int, body any) error {
	if body == nil {
		w.WriteHeader(code)
		return nil
	}
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(code)
	return web.WriteJSON(w, body)
}

func decode(w http.ResponseWriter, r *http.Request, into any, example string) error {
	in := web.JSONBody(w, r, bodyBytesMax)
	in.UseNumber()
	if err := in.Decode(into); err != nil {
		return web.BadRequest("want at most 2 MiB of JSON such as %s: %v", example, err)
	}
	return nil
}

func notFound(format string, args ...any) error {
	return web.Errorf(http.StatusNotFound, "not_found", format, args...)
}

// ServeRoot describes the server.
func (s *Server) ServeRoot(w http.ResponseWriter, r *http.Request) error {
	if s.kafkaID.Load() == nil {
		ctx, cancel := context.WithTimeout(r.Context(), briefLimit)
		defer cancel()
		if id, err := s.KafkaID(ctx); err == nil { // tools must be able to connect while Kafka is down
			s.kafkaID.Store(&id)
		}
	}
	version := s.SharedCluster.Version
	return web.WriteJSON(w, object{"version": level, "commit": version, "nyala_version": version, "kafka_cluster_id": s.kafkaID.Load()})
}

// Connector is a connector as written in the definition.
type Connector struct {
	name       string
	properties configs.Properties
	parts      []configs.Connector
	view       *catalog.Snapshot
}

// latest returns a catalog with the earlier changes at any node, unless there is no quorum.
func (s *Server) latest(ctx context.Context) *catalog.Snapshot {
	ctx, cancel := context.WithTimeout(ctx, briefLimit)
	defer cancel()
	view, err := s.System.Latest(ctx)
	if err != nil {
		return s.System.Catalog.Snapshot()
	}
	return view
}

// find returns a connector of a view, or nil.
func (s *Server) find(view *catalog.Snapshot, name string) *Connector {
	k := s.all(view)[name]
	if k == nil {
		return nil
	}
	return &Connector{name, k.properties, k.parts, view}
}

// all returns the connectors by name. It derives them once per definition, which it must print and parse.
func (s *Server) all(view *catalog.Snapshot) map[string]*Connector {
	config := s.Changes.At(view).Config
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.mu.config == config {
		return s.mu.connectors
	}
	out := map[string]*Connector{}
	for name, properties := range config.ConnectorProperties() {
		out[name] = &Connector{name: name, properties: properties}
	}
	for _, part := range config.Connectors {
		if k := out[config.WrittenName(part)]; k != nil {
			k.parts = append(k.parts, part)
		}
	}
	s.mu.config, s.mu.connectors = config, out
	return out
}

// On returns a route for the connector in {connector}.
func (s *Server) On(serve func(http.ResponseWriter, *http.Request, *Connector) error) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		k := s.find(s.latest(r.Context()), r.PathValue("connector"))
		if k == nil {
			return noConnector(r.PathValue("connector"))
		}
		return serve(w, r, k)
	}
}

func noConnector(name string) error { return notFound("there is no connector %q", name) }
