package gateway

// The Server: its start, its connections and its stop.

import (
	"cmp"
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"os"
	"runtime"
	"sync"
	"time"

	"golang.org/x/sync/semaphore"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/dialect"
	"nyala/connector/internal/gateway/engine"
	"nyala/connector/internal/gateway/fastpath"
	"nyala/connector/internal/gateway/relay"
	"nyala/connector/internal/gateway/spool"
	"nyala/connector/internal/gateway/sqlstate"
	"nyala/connector/internal/utctime"
	"nyala/internal/wait"
)

const (
	sessionsMax = 500
	// loginsMax bounds the connections that have not logged in yet. They are counted apart, so that they cannot displace
	// sessions, and so that a request to cancel still arrives when all sessions are in use.
	loginsMax   = 500
	stopTimeout = 25 * time.Second // how long running statements may continue after the signal to stop
)

// Options configures a Server. The flags of nyala sql have the defaults of its limits.
type Options struct {
	Program engine.Program
	Nodes   []*api.Client // without tokens
	Logger  *slog.Logger

	CertFile, KeyFile string         // with them, clients must use TLS
	ClusterCAs        *x509.CertPool // to recognize a node's certificate; may be nil

	Concurrency int           // how many statements run at a time; 0 means the number of cores
	MemoryBytes int64         // of each engine
	ResultBytes int64         // of each statement's rows
	SpoolBytes  int64         // of the temporary file for all rows that clients have not read yet
	ColdBytes   int64         // that each statement may read from cold storage; 0 means no limit
	Timeout     time.Duration // of each statement, including its wait for an engine
	Slow        time.Duration // statements that take longer are logged
}

// Server is a gateway.
type Server struct {
	options     Options
	cluster     *relay.Cluster
	pool        *engine.Pool
	spools      *spool.Store
	tokenizing  *semaphore.Weighted // see reserveTokens
	planner     fastpath.Planner
	fetching    *semaphore.Weighted // the memory of the nodes' responses; see fetchedBytesMax
	certificate *certificate        // nil without TLS
	metrics     *metrics

	stopping chan struct{} // closed when the stop begins
	logins   chan struct{} // has a slot for each connection that has not logged in yet
	mu       struct {
		sync.Mutex
		sessions map[cancelKey]*session
	}
}

var (
	errStopping = sqlstate.Errorf(sqlstate.AdminShutdown, "the gateway is stopping: connect again")
	errNeedsTLS = sqlstate.Errorf(sqlstate.InvalidAuthorization,
		"the cluster is secured, so the gateway needs --cert-file and --key-file: nyala access cert --sql HOST creates them")
)

// New checks the certificate, the nodes that respond, and DuckDB's confinement. The cluster may still be down.
func New(ctx context.Context, o Options) (*Server, error) {
	s, err := newServer(ctx, o)
	if err != nil {
		return nil, err
	}
	return s, s.pool.CheckConfinement(ctx)
}

func newServer(ctx context.Context, o Options) (_ *Server, err error) {
	o.Concurrency = cmp.Or(o.Concurrency, runtime.GOMAXPROCS(0))
	s := &Server{
		options: o, cluster: relay.NewCluster(o.Nodes, o.Logger), stopping: make(chan struct{}), logins: make(chan struct{}, loginsMax),
	}
	s.cluster.ColdBytesMax = o.ColdBytes
	s.spools = spool.NewStore(os.TempDir(), o.SpoolBytes, o.Logger)
	s.tokenizing = semaphore.NewWeighted(messageBytesMax)
	s.fetching = semaphore.NewWeighted(allFetchedBytesMax)
	s.mu.sessions = map[cancelKey]*session{}
	s.pool = engine.NewPool(engine.Options{
		Program: o.Program, Cluster: s.cluster, Concurrency: o.Concurrency, MemoryBytes: o.MemoryBytes,
		Setup: dialect.Setup + fastpath.Setup + utctime.Setup(o.Program.Version),
	})
	if o.CertFile != "" {
		if s.certificate, err = loadCertificate(o); err != nil {
			return nil, err
		}
	}
	s.metrics = newMetrics(s)
	s.cluster.Probe(ctx)
	for _, node := range s.cluster.States() {
		if node.IsMisconfigured {
			return nil, fmt.Errorf("server %s: %w", node.Server, node.Err)
		}
	}
	return s, s.checkTLS()
}

func (s *Server) checkTLS() error {
	if s.certificate == nil && s.cluster.IsSecured() {
		return errNeedsTLS
	}
	return nil
}

// Serve accepts clients until ctx is done, and then stops gracefully. monitoring is the listener for the probes and the
// metrics, and may be nil. Serve closes both listeners.
func (s *Server) Serve(ctx context.Context, clients, monitoring net.Listener) {
	running, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	var background, sessions sync.WaitGroup
	background.Go(func() { s.cluster.Run(running) })
	background.Go(func() { s.pool.Run(running) })
	if s.certificate != nil {
		background.Go(func() { s.certificate.run(running) })
	}
	web := &http.Server{Handler: s.monitoringRoutes(), ReadHeaderTimeout: loginTimeout, IdleTimeout: idleTimeout}
	if monitoring != nil {
		background.Go(func() { _ = web.Serve(monitoring) }) // the probes fail if it ends early
	}
	s.logStart(clients.Addr())
	s.spools.Check()
	sessions.Go(func() { s.accept(running, clients, &sessions) })

	<-ctx.Done()
	s.options.Logger.Info("gateway stopping", "statements", s.pool.Stats().Running)
	close(s.stopping)
	clients.Close()
	deadline := time.AfterFunc(stopTimeout, func() { abort(errStopping) })
	sessions.Wait()
	deadline.Stop()
	abort(errStopping)
	web.Close()
	background.Wait()
	s.pool.Close()
	s.options.Logger.Info("gateway stopped")
}

func (s *Server) logStart(address net.Addr) {
	o := s.options
	o.Logger.Info("gateway listening", "address", address.String(), "tls", s.certificate != nil, "duckdb", o.Program.Version,
		"concurrency", o.Concurrency, "memory", o.MemoryBytes, "max_result", o.ResultBytes, "max_spool", o.SpoolBytes,
		"timeout", o.Timeout)
	if tcp, ok := address.(*net.TCPAddr); ok && !tcp.IP.IsLoopback() && !s.cluster.IsSecured() {
		o.Logger.Warn("the cluster is not secured, so anyone who reaches the gateway can read all tables", "address", address.String())
	}
}

func (s *Server) accept(ctx context.Context, clients net.Listener, sessions *sync.WaitGroup) {
	for {
		select {
		case s.logins <- struct{}{}:
		case <-s.stopping:
			return
		}
		conn, err := clients.Accept()
		if err == nil {
			sessions.Go(func() { s.serve(ctx, conn, func() { <-s.logins }) })
			continue
		}
		<-s.logins
		if errors.Is(err, net.ErrClosed) {
			return
		}
		s.options.Logger.Warn("connection not accepted", "error", err)
		wait.SleepUnless(s.stopping, time.Second)
	}
}

func (s *Server) isStopping() bool {
	select {
	case <-s.stopping:
		return true
	default:
		return false
	}
}

func (s *Server) register(c *session) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.mu.sessions) >= sessionsMax {
		return sqlstate.Errorf(sqlstate.TooManyConnections, "the gateway already has %d connections: close some, or start another gateway",
			sessionsMax)
	}
	s.mu.sessions[c.key] = c
	return nil
}

func (s *Server) unregister(c *session) {
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.mu.sessions, c.key)
}

// sessionWith returns nil for an unknown key.
func (s *Server) sessionWith(key cancelKey) *session {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.mu.sessions[key]
}

func (s *Server) sessionCount() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.mu.sessions)
}
