package history

// GET /api/v1/history and /api/v1/events, which merge the responses of all nodes.

import (
	"context"
	"encoding/json"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/peer"
	"nyala/connector/internal/http/params"
	"nyala/connector/internal/status"
	"nyala/connector/web"
)

// The routes for other nodes.
const (
	SamplesPath = "/internal/v1/history/" // followed by the parameter since
	EventsPath  = "/internal/v1/events"
)

// sampleDelay is how long a step is withheld, so that all nodes have sampled it.
const sampleDelay = time.Second

// ServeHistory responds with api.History.
func (r *Recorder) ServeHistory(w http.ResponseWriter, req *http.Request) error {
	now := r.Now()
	since := max(params.Of(req.URL.Query()).Count("since"), now.Add(-span).Unix())
	parts, _ := gather(req.Context(), r, SamplesPath+strconv.FormatInt(since, 10), r.own(since))
	return web.WriteCompactJSON(w, merge(parts, now.Add(-sampleDelay).Unix()))
}

// ServeOwnSamples responds with this node's api.History.
func (r *Recorder) ServeOwnSamples(w http.ResponseWriter, req *http.Request) error {
	since, err := parseSince(req.PathValue("since"))
	if err != nil {
		return err
	}
	return web.WriteCompactJSON(w, r.own(since))
}

// ServeEvents responds with api.Events.
func (r *Recorder) ServeEvents(w http.ResponseWriter, req *http.Request) error {
	r.events.add(append(catalogEvents(r.View()), r.FeatureEvents()...)...)
	parts, missing := gather(req.Context(), r, EventsPath, r.ownEvents())
	var all eventLog
	all.add(slices.Concat(parts...)...)
	admin := access.Allows(req.Context(), "admin")
	return web.WriteJSON(w, api.Events{Missing: missing, Events: slices.DeleteFunc(all.list(), func(e api.Event) bool {
		return !admin && (e.Kind == api.EventDefinition || e.Kind == api.EventRequest)
	})})
}

// ServeOwnEvents responds with this node's events.
func (r *Recorder) ServeOwnEvents(w http.ResponseWriter, _ *http.Request) error {
	return web.WriteCompactJSON(w, r.ownEvents())
}

func parseSince(text string) (int64, error) {
	since, err := strconv.ParseInt(text, 10, 64)
	if err != nil {
		return 0, web.BadRequest("since: got %.40q, want seconds since 1970", text)
	}
	return since, nil
}

// gather returns own and the other nodes' responses. A node is missing if it is down, or runs a release
// without the route.
func gather[T any](ctx context.Context, r *Recorder, path string, own T) (parts []T, missing []string) {
	others := r.Nodes.Others()
	reports, failed := peer.QueryEach(ctx, others, status.Timeout, func(ctx context.Context, node string) (out T, _ error) {
		body, err := r.Peers.Stream(ctx, node, path)
		if err != nil {
			return out, err
		}
		defer body.Close()
		err = json.NewDecoder(body).Decode(&out)
		return out, err
	})
	return append(slices.Collect(maps.Values(reports)), own), slices.Sorted(maps.Keys(failed))
}

// merge combines the nodes' samples up to a time.
func merge(parts []api.History, until int64) api.History {
	out := api.History{StepSeconds: int64(step.Seconds()), Samples: []api.Sample{}, Versions: map[string]string{}}
	steps := map[int64]api.Sample{}
	for _, part := range parts {
		maps.Copy(out.Versions, part.Versions)
		for _, s := range part.Samples {
			sum, ok := steps[s.Time]
			if !ok {
				sum = api.Sample{Time: s.Time, Nodes: map[string]api.NodeSample{}, Connectors: map[string]api.ConnectorSample{}}
				steps[s.Time] = sum
			}
			maps.Copy(sum.Nodes, s.Nodes)
			for name, c := range s.Connectors {
				sum.Connectors[name] = combine(sum.Connectors[name], c)
			}
		}
	}
	for _, at := range slices.Sorted(maps.Keys(steps)) {
		for name, c := range steps[at].Connectors {
			if c.Sampled == 0 && c.Partitions > 0 { // only standbys have responded
				c.LagUnknown = true
				steps[at].Connectors[name] = c
			}
		}
		if at <= until {
			out.Samples = append(out.Samples, steps[at])
		}
	}
	return out
}

func combine(a, b api.ConnectorSample) api.ConnectorSample {
	return api.ConnectorSample{
		Produced: a.Produced + b.Produced, Consumed: a.Consumed + b.Consumed, DeadLetters: a.DeadLetters + b.DeadLetters,
		LagRecords: a.LagRecords + b.LagRecords, LagUnknown: a.LagUnknown || b.LagUnknown,
		FreshnessSeconds: max(a.FreshnessSeconds, b.FreshnessSeconds), Sampled: a.Sampled + b.Sampled,
		Partitions: max(a.Partitions, b.Partitions),
	}
}
