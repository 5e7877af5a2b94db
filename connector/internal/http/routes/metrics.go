package routes

// The metrics of requests at the http address.

import (
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/internal/status/history"
)

// requestMetrics are labelled with patterns of the route table, so clients cannot add series.
type requestMetrics struct {
	requests, errors *prometheus.CounterVec
	seconds          *prometheus.HistogramVec
	charted          map[string]*history.Requests // by pattern: the routes that the console shows
}

func newRequestMetrics(registry prometheus.Registerer) *requestMetrics {
	m := &requestMetrics{
		requests: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "nyala_http_requests_total", Help: "Requests at the http address that have ended. " +
				"The label route is the route's pattern, or / if none matches, and appears with its first request."}, []string{"route"}),
		errors: prometheus.NewCounterVec(prometheus.CounterOpts{
			Name: "nyala_http_errors_total", Help: "Requests that have failed, by HTTP status. The status aborted is an error after the " +
				"response began, and cancelled means that the client left or the node is stopping."}, []string{"route", "status"}),
		seconds: prometheus.NewHistogramVec(prometheus.HistogramOpts{
			Name: "nyala_http_request_seconds", Help: "From a request's headers to the end of its response.",
			Buckets: prometheus.ExponentialBuckets(125e-6, 2, 19)}, []string{"route"}),
	}
	registry.MustRegister(m.requests, m.errors, m.seconds)
	return m
}

// measure counts and times the requests of a route. Its series appear with its first request.
func (m *requestMetrics) measure(pattern string, next http.Handler) http.Handler {
	route, charted := strings.TrimSuffix(pattern, "{$}"), m.charted[pattern]
	series := sync.OnceValues(func() (prometheus.Counter, prometheus.Observer) {
		return m.requests.WithLabelValues(route), m.seconds.WithLabelValues(route)
	})
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		out, began, returned := &outcome{ResponseWriter: w}, time.Now(), false
		defer func() { // also if a panic aborts the response
			requests, seconds := series()
			requests.Inc()
			took, status := time.Since(began), out.errorStatus(r, returned)
			seconds.Observe(took.Seconds())
			if charted != nil {
				charted.Observe(took, status)
			}
			if status != "" {
				m.errors.WithLabelValues(route, status).Inc()
			}
		}()
		next.ServeHTTP(out, r)
		returned = true
	})
}

// outcome is a response that notes how it ends.
type outcome struct {
	http.ResponseWriter
	status int // 0 unless WriteHeader was called
	failed bool
}

// errorStatus returns the label of an error, or "". A client that leaves must not alert anyone.
func (o *outcome) errorStatus(r *http.Request, returned bool) string {
	switch aborted := o.failed || !returned; {
	case !aborted && o.status < http.StatusBadRequest:
		return ""
	case (aborted || o.status >= http.StatusInternalServerError) && r.Context().Err() != nil:
		return "cancelled"
	case o.status < http.StatusBadRequest:
		return "aborted"
	}
	return strconv.Itoa(o.status)
}

// WriteHeader implements http.ResponseWriter.
func (o *outcome) WriteHeader(status int) {
	o.status = status
	o.ResponseWriter.WriteHeader(status)
}

// NoteFailure is for web.NoteFailure.
func (o *outcome) NoteFailure() { o.failed = true }

// Unwrap is for http.ResponseController.
func (o *outcome) Unwrap() http.ResponseWriter { return o.ResponseWriter }
