package seek

// Acknowledging the changes at a connector's source.

import (
	"net/http"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/web"
)

// ServeAcknowledge takes the open changes out of the status, and responds with api.Acknowledged.
func (s *Server) ServeAcknowledge(w http.ResponseWriter, r *http.Request) error {
	_, k, err := s.find(r.Context(), r.PathValue("connector"))
	if err != nil {
		return err
	}
	open, out := k.Mirror.Open(), api.Acknowledged{Changes: []string{}}
	if len(open) > 0 {
		if err := s.commit(r.Context(), catalog.AcknowledgeSource{Connector: k.Name, Changes: open}); err != nil {
			return err
		}
	}
	for _, c := range open {
		what, _ := c.Explain()
		out.Changes = append(out.Changes, "table "+k.Table+": "+what)
	}
	return web.WriteJSON(w, out)
}
