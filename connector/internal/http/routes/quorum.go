package routes

// Holds back changes until the catalog has a format that this release writes, and ends the requests
// that wait for a lost quorum, with the error no_quorum.

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"nyala/connector/catalog"
	"nyala/connector/internal/access"
	"nyala/connector/internal/cluster/system"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/status"
	"nyala/connector/live"
	"nyala/connector/web"
	"nyala/internal/codes"
	"nyala/internal/wait"
)

// A request ends after quorumChecks checks in a row have found no quorum. Elections are shorter.
const (
	quorumInterval = time.Second
	quorumChecks   = 10
)

// needsQuorum reports whether a route may wait for a leader. Profiles and recoveries take long, and
// must work without one.
func (e entry) needsQuorum() bool {
	return e.At&feature.Users != 0 && e.Need > access.Public && !e.WithoutQuorum
}

// withQuorum cancels a request while a quorum that it needs is lost, and reports any server error of
// such a request as no_quorum. A deadline would not do, because reads and changes may take hours.
func (s *Routes) withQuorum(changes bool, next feature.Handler) feature.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithCancelCause(r.Context())
		defer cancel(nil)
		q := &quorumWatch{ResponseWriter: w, routes: s, request: r.WithContext(ctx)}
		defer time.AfterFunc(quorumInterval, func() { q.run(changes, cancel) }).Stop()
		err := next(q, q.request)
		known, _ := errors.AsType[*web.Error](err)
		if err != nil && !q.began.Load() {
			q.lost = q.explain(mayLackQuorum(err))
		}
		if q.lost == nil {
			return err
		}
		out := *q.lost
		if known != nil && ctx.Err() == nil {
			out.Text += ": " + known.Text
		} else if changes {
			out.Text += ". The request may have taken effect, or a part of it: send it again"
		}
		if isConnect(r) || live.IsObject(r) || strings.HasPrefix(r.URL.Path, live.CatalogPath+"/") { // their errors have no such codes
			out.Text = out.Code + ": " + out.Text
		}
		w.Header().Del("Content-Length")
		s.fail(w, r, &out)
		return nil
	}
}

// mayLackQuorum reports whether a lost quorum can be the cause of a route's error. An outage of cold storage
// has its own remedy, and may coincide with an election.
func mayLackQuorum(err error) bool {
	status, _ := web.Describe(err)
	outage := codes.Find(err, codes.ColdUnavailable)
	return status >= http.StatusInternalServerError && outage == nil
}

// quorumWatch is the response to a request that needs a quorum.
type quorumWatch struct {
	http.ResponseWriter
	routes  *Routes
	request *http.Request
	began   atomic.Bool
	lost    *web.Error // replaces the route's response; owned by the request's goroutine
}

// run returns when the request ends. A read that has begun to respond needs no leader any more.
func (q *quorumWatch) run(changes bool, cancel context.CancelCauseFunc) {
	for failed := 0; wait.Sleep(q.request.Context(), quorumInterval); {
		if !changes && q.began.Load() {
			return
		}
		lost := q.noQuorum(!q.began.Load())
		failed++
		if lost == nil {
			failed = 0
		} else if failed == quorumChecks {
			cancel(lost)
		}
	}
}

// noQuorum checks the catalog, and the table or tablet that the request names. If it names none and
// has stalled, it may be waiting for any tablet.
func (q *quorumWatch) noQuorum(stalled bool) *web.Error {
	r := q.request
	table, named := q.routes.Catalog.Snapshot().Table(tableOf(r))
	return q.routes.Local.NoQuorum(func(t *catalog.Tablet) bool {
		if id := r.PathValue("tablet"); id != "" {
			return status.TabletID(t.ID) == id
		}
		return named && t.Table == table.ID || !named && stalled
	})
}

// explain returns the lost quorum that has ended the request or has made it fail, or nil.
func (q *quorumWatch) explain(failed bool) *web.Error {
	lost, ended := errors.AsType[*web.Error](context.Cause(q.request.Context()))
	if ended || !failed {
		return lost
	}
	return q.noQuorum(false)
}

// passes reports whether the route's response is sent. Some routes write their own errors.
func (q *quorumWatch) passes(status int) bool {
	if !q.began.Swap(true) {
		q.lost = q.explain(status >= http.StatusInternalServerError)
	}
	return q.lost == nil
}

// WriteHeader implements http.ResponseWriter.
func (q *quorumWatch) WriteHeader(status int) {
	if q.passes(status) {
		q.ResponseWriter.WriteHeader(status)
	}
}

// Write implements io.Writer.
func (q *quorumWatch) Write(b []byte) (int, error) {
	if !q.passes(http.StatusOK) {
		return len(b), nil
	}
	return q.ResponseWriter.Write(b)
}

// FlushError is for http.ResponseController.
func (q *quorumWatch) FlushError() error {
	if !q.passes(http.StatusOK) {
		return nil
	}
	return http.NewResponseController(q.ResponseWriter).Flush()
}

// Unwrap is for http.ResponseController.
func (q *quorumWatch) Unwrap() http.ResponseWriter { return q.ResponseWriter }

// throughElections keeps an operator's command from failing only because the catalog elects a leader.
func throughElections(next feature.Handler) feature.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		return next(w, r.WithContext(system.ThroughElections(r.Context())))
	}
}

// raiseLimit is how long a request waits for the format. A new cluster raises it within moments.
const raiseLimit = 20 * time.Second

// changes reports whether a route lets a user change data or the cluster. It excludes a recovery,
// which must work on an old directory: without a quorum, its format cannot be raised.
func (e entry) changes() bool {
	return (e.Need == access.Admin || e.Need == access.Write) && !strings.HasPrefix(e.Pattern, "GET ") && !e.WithoutQuorum
}

// afterRaise makes a route wait until the catalog has catalog.RollingFormat, so that no handler has
// to check the formats up to that one.
func (s *Routes) afterRaise(next feature.Handler) feature.Handler {
	return func(w http.ResponseWriter, r *http.Request) error {
		ctx, cancel := context.WithTimeout(r.Context(), raiseLimit)
		defer cancel()
		if s.Catalog.AwaitFormat(ctx, catalog.RollingFormat) != nil {
			return web.Errorf(http.StatusServiceUnavailable, "not_ready", "the node is not ready: %s", s.Local.NotReady())
		}
		return next(w, r)
	}
}
