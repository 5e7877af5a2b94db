package connector

// The HTTP routes of a node.

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"slices"
	"sync"

	"nyala/connector/api"
	"nyala/connector/internal/conns"
	"nyala/connector/internal/status"
	"nyala/connector/live"
	"nyala/connector/web"
	"nyala/store"
)

// site answers what is asked of a node over HTTP: by users at its http address, and by other nodes
// over connections of its peer port.
type site struct {
	n            *Node
	users, peers *http.ServeMux // empty until addRoutes
	servers      []*http.Server
	fromPeers    *handedConns // takes the connections that the log has accepted
}

// newSite begins to listen. Until the node has opened its files, it answers that the node is alive
// and not ready.
func newSite(n *Node, l net.Listener) *site {
	s := &site{n: n, users: http.NewServeMux(), peers: http.NewServeMux(), fromPeers: newHandedConns(l.Addr())}
	users := s.newServer(s.users)
	s.serve(users, conns.Limit(users, l, userConnections(&n.options)))
	// Peers get no stall timeout: a merge leaves a tablet's rows unread for as long as others come first.
	s.serve(s.newServer(s.peers), s.fromPeers)
	return s
}

func (s *site) newServer(routes http.Handler) *http.Server {
	return &http.Server{
		Handler: s.sameOrigin(s.onceOpened(routes)), ReadHeaderTimeout: conns.HeaderTimeout, IdleTimeout: conns.IdleTimeout,
		BaseContext: func(net.Listener) context.Context { return s.n.ctx },
	}
}

// serve answers the connections of a listener until the node's context ends.
func (s *site) serve(server *http.Server, l net.Listener) {
	s.servers = append(s.servers, server)
	s.n.work.Go(func() {
		if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) && s.n.ctx.Err() == nil {
			s.n.log.Error("http server stopped", "error", err)
		}
	})
	s.n.work.Go(func() {
		<-s.n.ctx.Done()
		server.Close()
	})
}

// close ends all connections.
func (s *site) close() (err error) {
	for _, server := range s.servers {
		err = errors.Join(err, server.Close())
	}
	return err
}

// onceOpened answers for a node that is still opening its files, which may take a while after a
// crash.
func (s *site) onceOpened(routes http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-s.n.opened:
			if err := s.n.admission.checkRequest(r); err != nil {
				web.WriteError(w, r, s.n.log, err)
				return
			}
			routes.ServeHTTP(w, r)
		default:
			if r.URL.Path == "/health" {
				getHealth(w, r)
				return
			}
			web.WriteError(w, r, s.n.log, web.Errorf(http.StatusServiceUnavailable, "not_ready", "the node is opening its files"))
		}
	})
}

// addRoutes lists all that can be asked. The parts of the node that answer must be there.
func (s *site) addRoutes() {
	handle := func(mux *http.ServeMux, pattern string, h func(http.ResponseWriter, *http.Request) error) {
		mux.HandleFunc(pattern, func(w http.ResponseWriter, r *http.Request) {
			if err := h(w, r); err != nil {
				web.WriteError(w, r, s.n.log, err)
			}
		})
	}
	s.users.HandleFunc("GET /health", getHealth)
	handle(s.users, "GET /{$}", s.getPage)
	handle(s.users, "GET /ready", s.getReady)
	handle(s.users, "GET /api/v1/status", s.getStatus)
	handle(s.users, "GET /api/v1/nodes", s.getNodes)
	handle(s.users, "POST /api/v1/nodes/{node}/drain", s.n.drainNode)
	handle(s.users, "POST /api/v1/nodes/{node}/undrain", s.n.undrainNode)
	handle(s.users, "POST /api/v1/nodes/{node}/replace", s.n.replaceNode)
	handle(s.users, "DELETE /api/v1/nodes/{node}", s.n.removeNode)
	handle(s.users, "GET /api/v1/offsets", s.getOffsets)
	handle(s.users, "GET /api/v1/tables", s.getTables)
	handle(s.users, "GET /api/v1/tables/{table}", s.getTable)
	handle(s.users, "DELETE /api/v1/tables/{table}", s.n.deleteTable)
	handle(s.users, "GET /api/v1/tables/{table}/rows", s.n.clocks.WithTimestamps(s.n.reader.ServeRows))
	handle(s.users, "GET /api/v1/tables/{table}/snapshot", s.admitted(s.n.clocks.WithTimestamps(s.n.exports.ServeSnapshot)))
	handle(s.users, "GET /api/v1/tables/{table}/verify", s.n.verifier.ServeVerification)
	writes := s.n.newWriteServer()
	handle(s.users, "POST /api/v1/tables/{table}/rows", writes.ServeRows)
	handle(s.users, "GET /api/v1/tables/{table}/sources/{source...}", writes.ServeSource)
	handle(s.users, "GET /api/v1/tablets/{tablet}", s.getTablet)
	handle(s.users, "POST /api/v1/tablets/{tablet}/flush", flushTablet.post(s))
	handle(s.users, "POST /api/v1/tablets/{tablet}/compact", compactTablet.post(s))
	handle(s.users, "POST /api/v1/dead-letters/replay", atMost(replaysMax, "replays", s.n.replayer.ServeReplay))
	handle(s.users, "POST /api/v1/exports", s.n.postExports)
	handle(s.users, "GET /api/v1/clock", s.n.clocks.ServeClock)
	handle(s.users, "POST /api/v1/clock/confirm", s.n.clocks.ServeConfirm)
	handle(s.users, "GET /api/v1/recovery", s.n.recoverer.ServePlan)
	handle(s.users, "POST /api/v1/recovery", s.n.recoverer.ServeRecover)
	engines := live.New(s.n.reader, s.n.tablets)
	engines.Clock = s.n.clocks
	s.users.Handle(live.CatalogPath+"/", engines.Admitted(engines.Catalog()))
	objects := engines.Admitted(http.HandlerFunc(engines.ServeObject))
	s.users.Handle("GET /metrics", s.n.metrics.Handler(s.n.local))
	handle(s.peers, "POST /internal/v1/exports/{location}", s.n.postExportHere)
	handle(s.peers, "POST /internal/v1/tablets/{tablet}/flush", flushTablet.postHere(s))
	handle(s.peers, "POST /internal/v1/tablets/{tablet}/compact", compactTablet.postHere(s))
	// The routes below are also served at the http address. A node, also one of release bf2ae78, uses it
	// for a minute after the peer port has failed, which happens in every restart (peer.Client).
	handle(s.peers, "GET /internal/v1/tablets/{tablet}/rows", s.n.reader.ServeTabletRows)
	handle(s.users, "GET /internal/v1/tablets/{tablet}/rows", s.n.reader.ServeTabletRowsAdmitted)
	handle(s.peers, "GET "+live.PiecePath, engines.ServePiece)
	handle(s.users, "GET "+live.PiecePath, s.admitted(engines.ServePiece))
	for _, mux := range []*http.ServeMux{s.peers, s.users} {
		handle(mux, "GET /internal/v1/local", s.getLocal)
		handle(mux, "GET /internal/v1/tablets/{tablet}/ledger", s.n.reader.ServeTabletLedger)
		handle(mux, "GET "+live.ListingPath, engines.ServeListing)
		handle(mux, "GET "+live.KeepPath, engines.ServeKeep)
		handle(mux, "/", func(w http.ResponseWriter, r *http.Request) error {
			if live.IsObject(r) {
				objects.ServeHTTP(w, r)
				return nil
			}
			return web.Errorf(http.StatusNotFound, "not_found", "there is nothing at %s %s", r.Method, r.URL.Path)
		})
	}
}

func getHealth(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, "alive\n") }

func (s *site) getReady(w http.ResponseWriter, _ *http.Request) error {
	if reason := s.n.local.NotReady(); reason != "" {
		return web.Errorf(http.StatusServiceUnavailable, "not_ready", "%s", reason)
	}
	io.WriteString(w, "ready\n")
	return nil
}

func (s *site) getStatus(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, s.n.cluster.Status(r.Context()))
}

func (s *site) getLocal(w http.ResponseWriter, r *http.Request) error {
	if r.URL.Query().Has("brief") {
		return web.WriteJSON(w, s.n.local.Report((*store.Tablet).Brief))
	}
	return web.WriteJSON(w, s.n.local.Report((*store.Tablet).Status))
}

func (s *site) getOffsets(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, s.n.cluster.Offsets(r.Context()))
}

func (s *site) getTables(w http.ResponseWriter, r *http.Request) error {
	return web.WriteJSON(w, s.n.cluster.Status(r.Context()).Tables)
}

func (s *site) getTable(w http.ResponseWriter, r *http.Request) error {
	t, ok := s.n.catalog.Snapshot().Table(r.PathValue("table"))
	if !ok {
		return web.NoTable(r.PathValue("table"))
	}
	return web.WriteJSON(w, status.TableDetail(t))
}

func (s *site) getTablet(w http.ResponseWriter, r *http.Request) error {
	tablets := s.n.cluster.Status(r.Context()).Tablets
	i := slices.IndexFunc(tablets, func(t api.Tablet) bool { return t.ID == r.PathValue("tablet") })
	if i < 0 {
		return noTablet(r.PathValue("tablet"))
	}
	return web.WriteJSON(w, tablets[i])
}

// handedConns is a net.Listener for connections that something else has accepted.
type handedConns struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newHandedConns(addr net.Addr) *handedConns {
	return &handedConns{addr: addr, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// take gives a connection to Accept, or closes it if nobody accepts any more.
func (h *handedConns) take(conn net.Conn) {
	select {
	case h.conns <- conn:
	case <-h.closed:
		conn.Close()
	}
}

// Accept implements net.Listener.
func (h *handedConns) Accept() (net.Conn, error) {
	select {
	case conn := <-h.conns:
		return conn, nil
	case <-h.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (h *handedConns) Close() error {
	h.once.Do(func() { close(h.closed) })
	return nil
}

// Addr implements net.Listener.
func (h *handedConns) Addr() net.Addr { return h.addr }
