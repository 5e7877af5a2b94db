package definition

// Removes a connector on request.

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
)

// ServeRemove removes a connector from the definition, and responds with the plan.
func (s *Server) ServeRemove(w http.ResponseWriter, r *http.Request) error {
	query := r.URL.Query()
	if value := query.Get("dry_run"); query.Has("dry_run") && value != "true" && value != "false" {
		return web.BadRequest("dry_run: got %q, want true or false", value)
	}
	plan, err := s.Remove(r.Context(), r.PathValue("connector"), query.Get("dry_run") == "true")
	if faults, ok := errors.AsType[configs.Faults](err); ok {
		return web.Errorf(http.StatusBadRequest, api.DefinitionRejected, "%v", faults[:min(len(faults), faultsMax)])
	} else if err != nil {
		return err
	}
	plan.Warnings = slices.DeleteFunc(plan.Warnings, func(w string) bool { return strings.HasPrefix(w, "text:") }) // about other lines
	return web.WriteJSON(w, plan)
}

// Remove removes a connector by the name that the definition has for it.
func (s *Server) Remove(ctx context.Context, name string, dryRun bool) (api.Plan, error) {
	return s.Edit(ctx, dryRun, func(current *configs.Config) (in configs.Submission, _ error) {
		next := *current
		next.Connectors = slices.DeleteFunc(slices.Clone(next.Connectors), func(k configs.Connector) bool {
			return current.WrittenName(k) == name
		})
		next.Creators = slices.DeleteFunc(slices.Clone(next.Creators), func(k configs.Connector) bool { return k.Name == name })
		if len(next.Connectors) < len(current.Connectors) || current.Creator(name) != nil {
			return configs.Submission{Text: next.ShownDefinition()}, nil
		}
		if i := slices.IndexFunc(next.Connectors, func(k configs.Connector) bool { return k.Name == name }); i >= 0 {
			return in, web.BadRequest("%s is a part of connector %s: remove that, or take the topic out of it with nyala apply",
				name, current.WrittenName(next.Connectors[i]))
		}
		return in, web.Errorf(http.StatusNotFound, catalog.ConnectorNotFound.String(),
			"there is no connector %q; `nyala connector list` shows the connectors", name)
	})
}
