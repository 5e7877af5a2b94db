package connect

// Creating, changing and deleting connectors.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"nyala/configs"
	"nyala/connector/catalog"
	"nyala/connector/web"
)

const (
	configExample = `{"topics": "orders", "table": "orders"}`
	tasksNote     = "tasks.max has no effect: each node runs one task"
)

// toConnect adds Connect's own keys.
func toConnect(p configs.Properties) configs.Properties {
	out := maps.Clone(p)
	out["connector.class"] = class
	if pattern := p["topics_regex"]; pattern != "" {
		out["topics.regex"] = pattern
		delete(out, "topics_regex")
	}
	return out
}

// invalid lists the errors of a configuration by key.
type invalid map[string][]string

func (v invalid) Error() string {
	var lines []string
	for _, key := range slices.Sorted(maps.Keys(v)) {
		lines = append(lines, v[key]...)
	}
	return "the connector's configuration is invalid:\n" + strings.Join(lines, "\n")
}

// fromConnect is the inverse of toConnect. Connect also takes numbers and booleans, and null for no value.
func fromConnect(config object) (configs.Properties, error) {
	p := configs.Properties{}
	for key, value := range config {
		switch value.(type) {
		case nil:
		case object, []any:
			return nil, invalid{key: {key + ": want a string; join nested keys with dots, and elements with commas"}}
		default:
			p[key] = fmt.Sprint(value)
		}
	}
	if given := p["connector.class"]; given != "" && !isClass(given) {
		return nil, invalid{"connector.class": {fmt.Sprintf("connector.class: got %q, want %s", given, class)}}
	}
	if pattern := p["topics.regex"]; pattern != "" && p["topics_regex"] != "" {
		return nil, invalid{"topics.regex": {"got topics.regex and topics_regex, want one of them"}}
	} else if pattern != "" {
		p["topics_regex"] = pattern
	}
	for _, key := range []string{"connector.class", "topics.regex", "tasks.max"} {
		delete(p, key)
	}
	return p, nil
}

// submit validates the configuration that edit returns, and stores it unless dryRun is set. edit gets the
// connector's current one, or nil. Errors in the configuration are of type invalid.
func (s *Server) submit(ctx context.Context, name string, dryRun bool, edit func(configs.Properties) (object, error)) ([]string, error) {
	var keyOfLine map[int]string
	var notes []string
	plan, err := s.Changes.Edit(ctx, dryRun, func(current *configs.Config) (in configs.Submission, _ error) {
		config, err := edit(current.ConnectorProperties()[name])
		if err != nil {
			return in, err
		}
		p, err := fromConnect(config)
		if err != nil {
			return in, err
		}
		p["name"] = cmp.Or(p["name"], name)
		if p["name"] != name {
			return in, invalid{"name": {fmt.Sprintf("name: got %q, but the request is for %q", p["name"], name)}}
		}
		if config["tasks.max"] != nil {
			notes = append(notes, tasksNote)
		}
		in, keyOfLine = p.Submission()
		return in, nil
	})
	if faults, ok := errors.AsType[configs.Faults](err); ok {
		byKey := invalid{}
		for _, f := range faults {
			key := strings.Replace(cmp.Or(f.Missing, keyOfLine[f.Line], "name"), "topics_regex", "topics.regex", 1)
			byKey[key] = append(byKey[key], strings.TrimSuffix(f.Message+"; "+f.Hint, "; "))
		}
		return nil, byKey
	}
	return append(notes, plan.Warnings...), err
}

// store is submit for a route. It responds when the catalog has the connector, so that it can be paused.
func (s *Server) store(w http.ResponseWriter, r *http.Request, name string, edit func(configs.Properties) (object, error)) error {
	created := false
	notes, err := s.submit(r.Context(), name, false, func(current configs.Properties) (object, error) {
		created = current == nil
		return edit(current)
	})
	if errors.As(err, new(invalid)) {
		return web.BadRequest("%v", err)
	} else if err != nil {
		return err
	}
	for _, note := range notes {
		note, _, _ = strings.Cut(note, "\n")
		w.Header().Add("Warning", "299 - "+strconv.QuoteToASCII(note))
	}
	k := s.find(s.latest(r.Context()), name)
	if k == nil {
		return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable", "the change is stored, but this node does not have it yet")
	}
	if !created {
		return web.WriteJSON(w, s.info(k))
	}
	if s.await(r.Context(), k, func(state string) bool { return state != unassigned }) {
		if err := s.setDesired(r.Context(), k, catalog.Running); err != nil { // it may have been deleted while paused
			return err
		}
	}
	w.Header().Set("Location", Path+"/connectors/"+name)
	return respond(w, http.StatusCreated, s.info(k))
}

// Creation is the request of ServeCreate.
type Creation struct {
	Name   string `json:"name"`
	Config object `json:"config"`
	State  string `json:"initial_state,omitempty"`
}

// ServeCreate creates a connector.
func (s *Server) ServeCreate(w http.ResponseWriter, r *http.Request) error {
	var body Creation
	if err := decode(w, r, &body, `{"name": "orders", "config": `+configExample+`}`); err != nil {
		return err
	}
	if body.State != "" && !strings.EqualFold(body.State, running) {
		return web.BadRequest("initial_state must be RUNNING: to choose where a connector starts, set start_from")
	}
	name := strings.TrimSpace(body.Name)
	return s.store(w, r, name, func(current configs.Properties) (object, error) {
		if current != nil {
			return nil, web.Errorf(http.StatusConflict, "exists", "connector %s already exists", name)
		}
		return body.Config, nil
	})
}

// ServeChange creates or replaces a connector's configuration on PUT, and changes some keys on PATCH.
func (s *Server) ServeChange(w http.ResponseWriter, r *http.Request) error {
	name, body := r.PathValue("connector"), object{}
	if err := decode(w, r, &body, configExample); err != nil {
		return err
	}
	return s.store(w, r, name, func(current configs.Properties) (object, error) {
		if r.Method == http.MethodPut {
			return body, nil
		}
		if current == nil {
			return nil, noConnector(name)
		}
		config := object{}
		for key, text := range toConnect(current) {
			config[key] = text
		}
		maps.Copy(config, body)
		return config, nil
	})
}

// ServeDelete removes a connector from the definition. Its table and its checkpoints stay.
func (s *Server) ServeDelete(w http.ResponseWriter, r *http.Request, k *Connector) error {
	if _, err := s.Changes.Remove(r.Context(), k.name, false); err != nil {
		return err
	}
	return respond(w, http.StatusNoContent, nil)
}
