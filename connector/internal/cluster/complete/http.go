package complete

// The route that nyala wait polls.

import (
	"context"
	"net/http"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/openapi"
	"nyala/connector/internal/http/params"
	"nyala/connector/web"
)

func (s *Service) routes() []feature.Route {
	return []feature.Route{
		feature.UserRoute(access.Read, "GET /api/v1/tables/{table}/completeness", s.getCompleteness, openapi.Operation{
			ID: "getCompleteness", Summary: "The times through which a table and its exports are complete", Out: api.Completeness{},
			Query: []openapi.Parameter{
				openapi.Optional("explain", false, "Also report what holds them back. That costs as much as the cluster's status."),
			},
		}),
	}
}

func (s *Service) getCompleteness(w http.ResponseWriter, r *http.Request) error {
	q := params.Of(r.URL.Query())
	explained := q.Bool("explain")
	if q.Err != nil {
		return web.BadRequest("%v", q.Err)
	}

	// A stale view could lack a new connector or a seek.
	known := s.known()
	ctx, cancel := context.WithTimeout(r.Context(), s.System.Timeout())
	defer cancel()
	view, err := s.System.Current(ctx)
	if err != nil {
		return err
	}
	name := r.PathValue("table")
	t, exists := view.Table(name)
	if !exists || catalog.IsHidden(name) {
		return web.NoTable(name)
	}

	through, _ := known.through(view, t)
	out := api.Completeness{Table: name, Now: api.Instant(known.now), CompleteThrough: api.Instant(through)}
	for _, e := range s.Definition.At(view).Config.Exports {
		if e.Table == name {
			duty, _ := view.Duty(catalog.DutyID{Kind: catalog.DutyExport, Subject: e.Location()})
			out.Exports = append(out.Exports, api.ExportCompleteness{To: e.To, Location: e.Location(), EverySeconds: e.Every.Seconds(),
				CompleteThrough: api.Instant(duty.Delivery.ThroughOf(t)), ByPeriod: e.By != "", WaitSeconds: e.Wait.Seconds()})
		}
	}
	if explained {
		addCauses(&out, s.SharedCluster.Brief(r.Context()))
	}
	return web.WriteJSON(w, out)
}

// addCauses copies from the status why a table and its exports are not complete through a later time.
func addCauses(out *api.Completeness, s api.Status) {
	for _, t := range s.Tables {
		if t.Name == out.Table {
			out.HeldBy = t.HeldBy
		}
	}
	for i := range out.Exports {
		for _, e := range s.Exports {
			if e.To == out.Exports[i].Location {
				out.Exports[i].State, out.Exports[i].Reason = e.State, e.Reason
			}
		}
	}
}
