package seek

// Server, its routes below /api/v1/connectors/{connector}, and the desired state and checkpoints of
// a connector.

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/status"
	"nyala/connector/read"
	"nyala/connector/web"
	"nyala/ingest"
	"nyala/offsets"
)

// namesTimeout bounds the lookup of topic names. A pause must work without Kafka.
const namesTimeout = 2 * time.Second

// Server operates the connectors of the definition.
type Server struct{ *feature.Host }

// SetDesired pauses, stops or resumes a connector. It does not wait for the cut.
func (s *Server) SetDesired(ctx context.Context, name string, desired catalog.Desired) error {
	_, k, err := s.find(ctx, name)
	if err != nil || k.Desired == catalog.Running && desired == catalog.Running { // a pause may be a rebuild's, which the catalog checks
		return err
	}
	if err := s.commit(ctx, catalog.SetDesired{Connector: name, Desired: desired}); err != nil {
		return err
	}
	s.Logger.Info("connector state set", "connector", name, "desired", desired)
	return nil
}

// Checkpoints lists a connector's checkpoints, sorted by topic and partition.
func (s *Server) Checkpoints(ctx context.Context, name string) (api.Checkpoints, error) {
	c, _, err := s.find(ctx, name)
	if err != nil {
		return api.Checkpoints{}, err
	}
	names := s.topicNames(ctx, c)
	k, ok := s.System.Catalog.Snapshot().Connector(name)
	if !ok {
		return api.Checkpoints{}, notFound(name)
	}
	out := api.Checkpoints{Connector: name, State: status.StateOf(k, s.System.Catalog.Checkpoint), Partitions: []api.Checkpoint{}}
	if out.State == api.ConnectorPausing {
		out.Waits = s.waits(k, names, k.Unread)
	}
	at, _ := s.System.Catalog.Cut(name)
	for _, p := range at {
		out.Partitions = append(out.Partitions,
			api.Checkpoint{Topic: names[p.Topic], TopicID: read.TopicID(p.Topic), Partition: p.Partition, Offset: p.Next})
	}
	slices.SortStableFunc(out.Partitions, func(a, b api.Checkpoint) int { return cmp.Compare(a.Topic, b.Topic) })
	return out, nil
}

// waits describes why a cut is not complete, apart from some topics.
func (s *Server) waits(k *catalog.Connector, names map[offsets.TopicID]string, except []offsets.TopicID) string {
	for _, p := range k.InForce().From {
		next, _ := s.System.Catalog.Checkpoint(p.Source(k.Name))
		if next < p.Next && k.Coming == nil && !slices.Contains(except, p.Topic) {
			return fmt.Sprintf("partition %d of %s must be read from offset %d to %d",
				p.Partition, cmp.Or(names[p.Topic], "topic "+read.TopicID(p.Topic)), next, p.Next)
		}
	}
	return "its tablets are being fenced"
}

// topicNames returns the names of a connector's topics, or none if Kafka does not respond.
func (s *Server) topicNames(ctx context.Context, c configs.Connector) map[offsets.TopicID]string {
	o, err := s.OptionsOf(c)
	if err != nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, namesTimeout)
	defer cancel()
	logs, err := ingest.OpenLogs(ctx, o)
	if err != nil {
		return nil
	}
	defer logs.Close()
	names := map[offsets.TopicID]string{}
	for _, p := range logs.Partitions {
		names[p.Source.Topic] = p.Topic
	}
	return names
}

// find returns a connector as of everything committed before the call.
func (s *Server) find(ctx context.Context, name string) (configs.Connector, *catalog.Connector, error) {
	ctx, cancel := context.WithTimeout(ctx, s.System.Timeout())
	defer cancel()
	view, err := s.System.Latest(ctx)
	if err != nil {
		return configs.Connector{}, nil, err
	}
	all := s.Definition.Connectors()
	i := slices.IndexFunc(all, func(c configs.Connector) bool { return c.Name == name })
	if i < 0 {
		return configs.Connector{}, nil, notFound(name)
	}
	k, ok := view.Connector(name)
	if !ok {
		return all[i], nil, web.Errorf(http.StatusConflict, "not_ready", "connector %s has not been created yet: see nyala status", name)
	}
	return all[i], k, nil
}

func notFound(name string) error {
	return web.Errorf(http.StatusNotFound, "connector_not_found", "there is no connector %q; `nyala connector list` lists them", name)
}

func (s *Server) commit(ctx context.Context, c catalog.Command) error {
	ctx, cancel := context.WithTimeout(ctx, s.System.Timeout())
	defer cancel()
	_, err := s.System.Commit(ctx, c)
	if _, rejected := errors.AsType[*catalog.RefusedError](err); err == nil || rejected {
		return system.AsConflict(err)
	}
	return web.Errorf(http.StatusServiceUnavailable, "catalog_unavailable",
		"the catalog did not respond, so the change may or may not have been applied: run the command again: %v", err)
}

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
	body := web.JSONBody(w, r, requestBytesMax)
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
