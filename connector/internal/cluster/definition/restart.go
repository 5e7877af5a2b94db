package definition

// Restarts a connector on request.

import (
	"context"
	"net/http"
	"slices"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/web"
)

// ServeRestart responds once the catalog has the request. Each node then restarts its instance.
func (s *Server) ServeRestart(w http.ResponseWriter, r *http.Request) error {
	view, err := s.latest(r)
	if err != nil {
		return err
	}
	name := r.PathValue("connector")
	if !slices.ContainsFunc(s.At(view).Config.Connectors, func(k configs.Connector) bool { return k.Name == name }) {
		return web.Errorf(http.StatusNotFound, catalog.ConnectorNotFound.String(),
			"there is no connector %q; `nyala connector list` shows the connectors", name)
	}
	if err := s.Restart(r.Context(), name); err != nil {
		return err
	}
	w.WriteHeader(http.StatusAccepted)
	return nil
}

// Restart makes each node restart its instance of a connector.
func (s *Server) Restart(ctx context.Context, name string) error {
	ctx, cancel := context.WithTimeout(ctx, s.System.Timeout())
	defer cancel()
	if _, err := s.System.Propose(ctx, catalog.RestartConnector{Connector: name}); err != nil {
		return system.AsConflict(err)
	}
	s.Logger.Info("connector restart requested", "connector", name)
	return nil
}
