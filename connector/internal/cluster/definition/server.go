package definition

// Server, and the routes that read the definition and restart a connector.

import (
	"context"
	"log/slog"
	"net/http"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/control"
	"nyala/connector/internal/cluster/probe"
	"nyala/connector/internal/cluster/reread"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/cluster/trial"
	"nyala/connector/internal/http/params"
	"nyala/connector/web"
	"nyala/ingest"
)

// Server serves the definition over HTTP.
type Server struct {
	*Keeper
	System *system.Group
	Nodes  func(context.Context) control.Nodes
	Logger *slog.Logger
	Prober *probe.Prober
	Kafkas trial.Kafkas
	// OptionsOf returns the options with which a connector would connect to Kafka.
	OptionsOf func(configs.Connector) (ingest.Options, error)
	Rereads   *reread.Checker
	// CheckCopy is rebuild.Planner.Check.
	CheckCopy func(context.Context, *catalog.BeginRebuild, *configs.Config, *catalog.Snapshot) (notes []string, no []configs.Rejection)
}

// latest returns a view with everything committed before a request.
func (s *Server) latest(r *http.Request) (*catalog.Snapshot, error) {
	ctx, cancel := context.WithTimeout(r.Context(), s.System.Timeout())
	defer cancel()
	return s.System.Latest(ctx)
}

// ServeDefinition responds with a revision, by default the newest. Before the first revision, it
// responds with the definition in this node's file.
func (s *Server) ServeDefinition(w http.ResponseWriter, r *http.Request) error {
	view, err := s.latest(r)
	if err != nil {
		return err
	}
	all, chosen := view.Definition.Revisions, view.Definition.Newest()
	if query := params.Of(r.URL.Query()); query.Has("revision") {
		i := slices.IndexFunc(all, func(r catalog.Revision) bool { return int64(r.Number) == query.Count("revision") })
		if i < 0 || all[i].Text == "" {
			return web.Errorf(http.StatusNotFound, "revision_not_found",
				"the cluster does not have the text of revision %q: nyala config history lists the revisions", query.Get("revision"))
		}
		chosen = all[i]
	}
	d := s.At(view).File
	if chosen.Number > 0 {
		d = s.fromRevision(d, chosen)
	}
	if err := d.readable(); err != nil {
		return err
	}
	out := api.Definition{Revision: chosen.Number, Text: d.Config.ShownDefinition(), Format: view.Format}
	if newest := view.Definition.Newest().Number; newest != chosen.Number {
		out.Newest = newest
	}
	return web.WriteJSON(w, out)
}

// readable returns an error for a revision that this node could not parse.
func (d *Definition) readable() error {
	if d.Digest != "" && !d.Config.HasDefinition() {
		return web.Errorf(http.StatusConflict, "revision_unreadable", "this node: %s", d.errors[0])
	}
	return nil
}

// ServeRevisions responds with the history, oldest first.
func (s *Server) ServeRevisions(w http.ResponseWriter, r *http.Request) error {
	view, err := s.latest(r)
	if err != nil {
		return err
	}
	out := []api.Revision{}
	for _, r := range view.Definition.Revisions {
		out = append(out, api.Revision{
			Revision: r.Number, Time: time.UnixMicro(int64(r.Time)).UTC(), Author: r.Author, Origin: r.Origin, Summary: r.Summary,
		})
	}
	return web.WriteJSON(w, out)
}

// ServeProgress responds with what the newest revision waits for.
func (s *Server) ServeProgress(w http.ResponseWriter, r *http.Request) error {
	view, err := s.latest(r)
	if err != nil {
		return err
	}
	nodes := s.Nodes(r.Context())
	waits := Waits(s.Wanted(view), view, nodes)
	return web.WriteJSON(w, api.RevisionProgress{Revision: view.Definition.Newest().Number, InForce: waits == nil, Waits: waits,
		Rebuild: RebuildOf(view, nodes), RebuildError: view.RebuildError})
}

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
