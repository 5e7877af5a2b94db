package fakeregistry

// Schemas by id, and failure injection.

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
)

// Registry serves Avro schemas by id.
type Registry struct {
	server  http.Server
	schemas sync.Map // by path
	failure atomic.Int64
}

// The failure modes other than HTTP statuses.
const (
	Works = 0
	Hangs = -1
)

// Serve serves until Close.
func Serve(l net.Listener) *Registry {
	r := &Registry{}
	r.server.Handler = http.HandlerFunc(r.answer)
	go r.server.Serve(l)
	return r
}

// Close closes the listener and all connections.
func (r *Registry) Close() { r.server.Close() }

// Add registers a schema.
func (r *Registry) Add(id int, text string) { r.schemas.Store(fmt.Sprint("/schemas/ids/", id), text) }

// Fail sets how requests are handled: an HTTP status, Hangs or Works.
func (r *Registry) Fail(how int) { r.failure.Store(int64(how)) }

func (r *Registry) answer(w http.ResponseWriter, request *http.Request) {
	text, known := r.schemas.Load(request.URL.Path)
	switch how := int(r.failure.Load()); {
	case how == Hangs:
		<-request.Context().Done()
	case how != Works:
		http.Error(w, "<html>a proxy's page</html>", how)
	case !known:
		http.Error(w, `{"error_code":40403,"message":"Schema not found"}`, http.StatusNotFound)
	default:
		_ = json.NewEncoder(w).Encode(map[string]any{"schema": text}) // the client may have disconnected
	}
}
