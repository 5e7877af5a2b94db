package seek

// The routes below /api/v1/connectors/{connector}.

import (
	"encoding/json"
	"net/http"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
)

const requestBytesMax = 4 << 20

// ServeDesired returns the route that sets a desired state, and responds like ServeCheckpoints.
func (s *Server) ServeDesired(desired catalog.Desired) func(http.ResponseWriter, *http.Request) error {
	return func(w http.ResponseWriter, r *http.Request) error {
		if err := s.SetDesired(r.Context(), r.PathValue("connector"), desired); err != nil {
			return err
		}
		return s.ServeCheckpoints(w, r)
	}
}

// ServeCheckpoints responds with api.Checkpoints.
func (s *Server) ServeCheckpoints(w http.ResponseWriter, r *http.Request) error {
	out, err := s.Checkpoints(r.Context(), r.PathValue("connector"))
	if err != nil {
		return err
	}
	return web.WriteJSON(w, out)
}

// ServeSeek takes an api.SeekRequest, and responds with an api.SeekPlan.
func (s *Server) ServeSeek(w http.ResponseWriter, r *http.Request) error {
	var req api.SeekRequest
	body := json.NewDecoder(http.MaxBytesReader(w, r.Body, requestBytesMax))
	body.DisallowUnknownFields()
	if err := body.Decode(&req); err != nil {
		return web.BadRequest(`want a JSON object of at most 4 MiB, such as {"to": "-24h", "dry_run": true}: %v`, err)
	}
	plan, err := s.Seek(r.Context(), r.PathValue("connector"), req)
	if err != nil {
		return err
	}
	return web.WriteJSON(w, plan)
}
