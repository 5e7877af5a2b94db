package gateway

// The probes and the metrics.

import (
	"cmp"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promauto"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"nyala/connector/internal/gateway/sqlstate"
)

func (s *Server) monitoringRoutes() http.Handler {
	mux := http.NewServeMux()
	mux.HandleFunc("GET /health", func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "alive\n") })
	mux.HandleFunc("GET /ready", func(w http.ResponseWriter, _ *http.Request) {
		if err := s.ready(); err != nil {
			http.Error(w, err.Error(), http.StatusServiceUnavailable)
			return
		}
		io.WriteString(w, "ready\n")
	})
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.metrics.registry, promhttp.HandlerOpts{}))
	return mux
}

// ready returns why a new client would not get current rows, or nil.
func (s *Server) ready() error {
	if s.isStopping() {
		return errStopping
	}
	if s.certificate != nil && time.Now().After(s.certificate.expires()) {
		return fmt.Errorf("the certificate in %s has expired: renew it", s.options.CertFile)
	}
	if err := s.cluster.Ready(); err != nil {
		return fmt.Errorf("no node is ready:\n%w", err)
	}
	return cmp.Or(s.checkTLS(), s.cluster.CheckClock(), s.pool.Ready())
}

type metrics struct {
	registry          *prometheus.Registry
	statements, paths *prometheus.CounterVec
	fallbacks         prometheus.Counter
	seconds           prometheus.Histogram
	rows, bytes       prometheus.Counter
	failedLogins      prometheus.Counter
}

func newMetrics(s *Server) *metrics {
	m := &metrics{registry: prometheus.NewRegistry()}
	m.registry.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	with := promauto.With(m.registry)
	counter := func(name, help string) prometheus.Counter {
		return with.NewCounter(prometheus.CounterOpts{Name: name, Help: help})
	}
	m.statements = with.NewCounterVec(prometheus.CounterOpts{Name: "nyala_sql_statements_total", Help: "Queries that have ended."},
		[]string{"result"})
	for _, result := range []string{"ok", "invalid", "cancelled", "limit", "failed"} {
		m.statements.WithLabelValues(result)
	}
	m.paths = with.NewCounterVec(prometheus.CounterOpts{
		Name: "nyala_sql_path_statements_total", Help: "Queries that have ended, by what has computed their result.",
	}, []string{"path"})
	for _, path := range []string{pathNode, pathBoth, pathDuckDB} {
		m.paths.WithLabelValues(path)
	}
	m.fallbacks = counter("nyala_sql_fast_path_fallbacks_total", "Queries that were sent to a node, but that DuckDB had to run after all.")
	m.seconds = with.NewHistogram(prometheus.HistogramOpts{
		Name: "nyala_sql_statement_seconds", Help: "Time from a query's arrival to its last row.",
		Buckets: prometheus.ExponentialBuckets(0.01, 2, 16),
	})
	m.rows = counter("nyala_sql_result_rows_total", "Rows sent to clients.")
	m.bytes = counter("nyala_sql_result_bytes_total", "Bytes of the rows sent to clients.")
	m.failedLogins = counter("nyala_sql_failed_logins_total", "Connections that were rejected.")
	with.NewCounterFunc(prometheus.CounterOpts{Name: "nyala_sql_engine_starts_total", Help: "DuckDB processes started for queries."},
		func() float64 { return float64(s.pool.Stats().Starts) })
	with.NewCounterFunc(prometheus.CounterOpts{
		Name: "nyala_sql_spool_stalls_total", Help: "Queries whose engine had to wait for the client, because the spool had no space.",
	}, func() float64 { return float64(s.spools.Stats().Stalls) })
	s.addGauges(with)
	return m
}

func (s *Server) addGauges(with promauto.Factory) {
	gauge := func(name, help string, labels prometheus.Labels, value func() int64) {
		with.NewGaugeFunc(prometheus.GaugeOpts{Name: name, Help: help, ConstLabels: labels}, func() float64 { return float64(value()) })
	}
	gauge("nyala_sql_ready", "1 if GET /ready succeeds.", nil, func() int64 { return oneIfNil(s.ready()) })
	gauge("nyala_sql_connections", "Clients that are logged in.", nil, func() int64 { return int64(s.sessionCount()) })
	gauge("nyala_sql_statements_running", "Queries that are running.", nil, func() int64 { return s.pool.Stats().Running })
	gauge("nyala_sql_statements_waiting", "Queries that wait for their turn.", nil, func() int64 { return s.pool.Stats().Waiting })
	gauge("nyala_sql_engines", "DuckDB processes, busy or idle.", nil, func() int64 { return s.pool.Stats().Engines })
	gauge("nyala_sql_spool_bytes", "Memory and disk space of the rows that clients have not read yet.", nil,
		func() int64 { return s.spools.Stats().Bytes })
	for i, node := range s.options.Nodes {
		gauge("nyala_sql_server_ready", "1 if a node was ready at its last probe.", prometheus.Labels{"server": node.Server},
			func() int64 { return oneIfNil(s.cluster.States()[i].Err) })
	}
	if s.certificate != nil {
		gauge("nyala_sql_certificate_expiry_timestamp_seconds", "When the gateway's certificate expires.", nil,
			func() int64 { return s.certificate.expires().Unix() })
	}
}

func oneIfNil(err error) int64 {
	if err == nil {
		return 1
	}
	return 0
}

// resultOf returns the label for the end of a query. Only "failed" is the fault of the gateway or the cluster.
func resultOf(err error) string {
	if err == errCancelled || err == errClientLeft || err == errStopping {
		return "cancelled"
	}
	switch sqlstate.Of(err) {
	case "":
		return "ok"
	case sqlstate.QueryCanceled, sqlstate.OutOfMemory, sqlstate.DiskFull, sqlstate.ProgramLimitExceeded:
		return "limit"
	case sqlstate.CannotConnectNow, sqlstate.IOError, sqlstate.SnapshotTooOld, sqlstate.InternalError:
		return "failed"
	}
	return "invalid"
}
