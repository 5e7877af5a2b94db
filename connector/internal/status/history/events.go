package history

// Events: those that the catalog and the features show, failures, recoveries, and administrators' requests.

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/http/params"
	"nyala/connector/internal/status"
)

// eventsMax bounds the events of each kind, so that frequent exports do not displace a node's failure.
const eventsMax = 100

// eventLog is a set of recent events. Adding is idempotent, so each node derives the same events from
// any view of the catalog, and needs no diff of two views.
type eventLog struct {
	mu struct {
		sync.Mutex
		events []api.Event // newest first
	}
}

func (l *eventLog) add(events ...api.Event) {
	if len(events) == 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	all := append(l.mu.events, events...)
	slices.SortFunc(all, func(a, b api.Event) int { return cmp.Or(b.Time.Compare(a.Time), cmp.Compare(a.Text, b.Text)) })
	all = slices.CompactFunc(all, func(a, b api.Event) bool { return a.Time.Equal(b.Time) && a.Text == b.Text })
	kinds := map[string]int{}
	l.mu.events = slices.DeleteFunc(all, func(e api.Event) bool {
		kinds[e.Kind]++
		return kinds[e.Kind] > eventsMax
	})
}

func (l *eventLog) list() []api.Event {
	l.mu.Lock()
	defer l.mu.Unlock()
	return append([]api.Event{}, l.mu.events...)
}

func newEvent(at time.Time, kind, format string, args ...any) api.Event {
	return api.Event{Time: at.UTC(), Kind: kind, Text: fmt.Sprintf(format, args...)}
}

// ownEvents returns this node's events. Its start is dated by its uptime, because it may not have
// known the time then.
func (r *Recorder) ownEvents() []api.Event {
	started := r.Wall().Add(-time.Since(r.started)).Round(time.Millisecond)
	return append(r.events.list(), newEvent(started, api.EventNode, "node %s started, with version %s", r.Node, r.Version))
}

// failure is a failure that lasts.
type failure struct {
	since    time.Time
	recorded bool
}

// noteFailures records the failures that two calls in a row have seen, and their ends.
func (r *Recorder) noteFailures() {
	now, texts := r.Wall(), r.ActiveFailures()
	for text, t := range r.failures {
		lasts := slices.Contains(texts, text)
		if lasts && !t.recorded {
			t.recorded = true
			r.events.add(newEvent(now.Add(-time.Since(t.since)), api.EventFailure, "%s", text))
		} else if !lasts && t.recorded {
			r.events.add(newEvent(now, api.EventRecovery, "resolved: %s", text))
		}
		if !lasts {
			delete(r.failures, text)
		}
	}
	for _, text := range texts {
		if r.failures[text] == nil {
			r.failures[text] = &failure{since: time.Now()}
		}
	}
}

// catalogEvents lists the changes whose times the catalog still has. The first nodes register before
// they know the time, so nothing is dated before the cluster's creation.
func catalogEvents(view *catalog.Snapshot) (out []api.Event) {
	if view.Cluster.ID == "" {
		return nil
	}
	add := func(at catalog.Micros, kind, format string, args ...any) {
		out = append(out, newEvent(time.UnixMicro(int64(max(at, view.Cluster.Created))), kind, format, args...))
	}
	for _, n := range view.Nodes {
		add(n.Registered, api.EventNode, "node %s joined the cluster", n.Name)
		if n.Since != n.Registered {
			add(n.Since, api.EventNode, "node %s was marked as %s", n.Name, n.State)
		}
	}
	for _, t := range view.Tables {
		if catalog.IsHidden(t.Name) || strings.HasPrefix(t.Name, "nyala.") {
			continue
		}
		add(t.Created, api.EventTable, "table %s was created", t.Name)
		for _, d := range t.Dropped {
			add(d.Dropped, api.EventTable, "table %s dropped the range %s", t.Name, status.RangeText(t.Schema, d.Partition))
		}
	}
	for _, p := range view.Purges {
		add(p.At, api.EventTable, "rows of table %s were purged", p.Table)
	}
	for _, c := range view.Connectors {
		if c.Since != 0 {
			add(c.Since, api.EventConnector, "connector %s was set to %s", c.Name, c.Desired)
		}
		for _, run := range c.Ended {
			add(run.Ended, api.EventConnector, "the checkpoints of connector %s were moved", c.Name)
		}
		for i := 1; i < len(c.Versions); i++ { // a pause also starts a version, with the same settings
			before, v := c.Versions[i-1], c.Versions[i]
			if v.Schema != before.Schema {
				add(v.Since, api.EventTable, "the columns of table %s changed to version %d", c.Table, v.Schema)
			}
			if v.Settings != before.Settings {
				add(v.Since, api.EventConnector, "the settings of connector %s changed to version %d", c.Name, v.Version)
			}
		}
	}
	for _, r := range view.Definition.Revisions {
		add(r.Time, api.EventDefinition, "revision %d: %s", r.Number, r.Summary)
		out[len(out)-1].Who = r.Author
	}
	return out
}

var wildcard = regexp.MustCompile(`\{\w+\}`)

type route = func(http.ResponseWriter, *http.Request) error

// Recording wraps an administrator's route, and records the requests for changes that it accepts. Like
// the audit log, it omits the query and the body, which may contain users' data. description is the
// route's openapi.Operation.Event.
func (r *Recorder) Recording(pattern, description string, next route) route {
	if strings.HasPrefix(pattern, "GET ") || strings.Contains(pattern, "/validate") {
		return next
	}
	return func(w http.ResponseWriter, req *http.Request) error {
		var body bytes.Buffer // has only what the route reads, which it limits
		began, teed := r.Wall(), req.WithContext(req.Context())
		teed.Body = struct {
			io.Reader
			io.Closer
		}{io.TeeReader(req.Body, &body), req.Body}
		if err := next(w, teed); err != nil || isDryRun(req, body.Bytes()) {
			return err
		}
		text := wildcard.ReplaceAllStringFunc(description, func(name string) string {
			return req.PathValue(strings.Trim(name, "{}"))
		})
		e := newEvent(began, api.EventRequest, "%.300s", cmp.Or(text, req.Method+" "+req.URL.Path))
		host, _, _ := net.SplitHostPort(req.RemoteAddr)
		e.Who = cmp.Or(access.Name(req.Context()), host)
		r.events.add(e)
		return nil
	}
}

func isDryRun(r *http.Request, body []byte) bool {
	var fields struct {
		DryRun bool `json:"dry_run"`
	}
	_ = json.Unmarshal(body, &fields) // most requests have no body
	return params.Of(r.URL.Query()).Bool("dry_run") || fields.DryRun
}
