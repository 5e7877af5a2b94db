package cold

// The operator's requests about entire destinations: nyala tablet sweep, and nyala unsafe forget-cold.

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/http/params"
	"nyala/connector/web"
)

// requestView returns the latest view, or the error for a request.
func (s *Service) requestView(ctx context.Context) (*catalog.Snapshot, error) {
	view, err := s.latest(ctx)
	if err != nil {
		return nil, web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "%v", err)
	}
	return view, nil
}

func (s *Service) serveSweep(w http.ResponseWriter, r *http.Request) error {
	view, err := s.requestView(r.Context())
	if err != nil {
		return err
	}

	out := api.ColdSweep{Destinations: []api.ColdDestination{}}
	for _, known := range view.ColdStoresInUse() {
		swept, err := s.sweepDestination(r.Context(), known.To, sweepOptions{})
		if err == nil {
			err = swept.stopped // the unknown objects may then be those of the other cluster
		}
		if err != nil {
			return unavailable(err)
		}

		for _, o := range swept.unknown {
			out.Unknown = append(out.Unknown, api.ColdObject{Location: view.ColdRoot(known.To) + "/" + o.name, Bytes: o.bytes})
		}
		now, _ := s.Catalog.Snapshot().ColdStore(known.To)
		out.Destinations = append(out.Destinations, describeDestination(now, s.Clocks.Times().Timestamp))
	}
	return web.WriteJSON(w, out)
}

func (s *Service) serveForget(w http.ResponseWriter, r *http.Request) error {
	q := params.Of(r.URL.Query())
	to, isDry := q.Get("to"), q.Bool("dry_run")
	if q.Err != nil {
		return q.Err
	}
	view, err := s.requestView(r.Context())
	if err != nil {
		return err
	}

	known, ok := view.ColdStore(to)
	if !ok {
		known, ok = view.ColdStore(strings.TrimRight(to, "/"))
	}
	if !ok {
		return web.Errorf(http.StatusNotFound, "unknown_destination",
			"no table has had cold ranges in %s: nyala status lists the locations", to)
	}
	if user := view.ColdUser(known); user != nil {
		return web.Errorf(http.StatusConflict, "cold_in_use", "table %s may have rows in %s, so that cannot be forgotten; see %s",
			user.Name, known.To, forgetRunbook)
	}

	out := api.ColdForget{Prefix: view.ColdRoot(known.To)}
	if isDry {
		return web.WriteJSON(w, out)
	}
	_, err = s.commit(r.Context(), catalog.ForgetCold{To: known.To})
	if errors.As(err, new(*catalog.RefusedError)) {
		return web.Errorf(http.StatusConflict, "cold_in_use", "%v", err)
	}
	if err != nil {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "%v", err)
	}
	out.Forgotten = true
	return web.WriteJSON(w, out)
}
