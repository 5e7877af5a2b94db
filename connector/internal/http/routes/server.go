package routes

// The listeners, and the checks that precede every route.

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"net/http"
	"sync"
	"sync/atomic"

	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/feature"
	"nyala/connector/internal/http/connect"
	"nyala/connector/internal/http/conns"
	"nyala/connector/web"
)

// Server serves a node's HTTP requests: from users at its http address, and from other nodes over
// connections to its peer port.
type Server struct {
	log       *slog.Logger
	routes    atomic.Pointer[Routes] // nil until Serve
	fromPeers *handedConns           // receives the connections that the log has accepted
	fromUsers *conns.Listener
	busyPeers sync.Map    // the connections of peers that have a request in progress
	closing   atomic.Bool // requests of peers are rejected
}

// Listen starts listening. Until the node has opened its files, it reports that the node is alive
// but not ready. It stops when ctx is done, and work counts its goroutines.
func Listen(ctx context.Context, work *sync.WaitGroup, l net.Listener, connections int, guard *access.Guard, log *slog.Logger) *Server {
	s := &Server{log: log, fromPeers: newHandedConns(l.Addr())}
	serve := func(server *http.Server, l net.Listener) {
		work.Go(func() {
			if err := server.Serve(l); !errors.Is(err, net.ErrClosed) && ctx.Err() == nil {
				log.Error("http server stopped", "error", err)
			}
		})
		work.Go(func() {
			<-ctx.Done()
			server.Close()
		})
	}
	server := s.newServer(ctx, feature.Users)
	s.fromUsers = conns.Limit(server, l, connections)
	s.fromUsers.IsWrite = isPut
	serve(server, guard.ListenUsers(s.fromUsers))
	// Peers get no stall timeout, because a merging read leaves one tablet's rows unread while
	// other tablets' rows sort first.
	forPeers := s.newServer(ctx, feature.Peers)
	forPeers.MaxHeaderBytes = 8 * api.ScanBytesMax // a scan's conditions arrive in the URL
	forPeers.ConnState = s.notePeerState
	serve(forPeers, s.fromPeers)
	return s
}

// Serve starts to serve the routes.
func (s *Server) Serve(r *Routes) { s.routes.Store(r) }

// AcceptPeer serves a connection that the log has accepted at the peer port.
func (s *Server) AcceptPeer(conn net.Conn) { s.fromPeers.take(conn) }

func (s *Server) newServer(ctx context.Context, at feature.Ports) *http.Server {
	return &http.Server{
		Handler: s.sameOrigin(s.onceOpened(at)), ReadHeaderTimeout: conns.HeaderTimeout, IdleTimeout: conns.IdleTimeout,
		BaseContext: func(net.Listener) context.Context { return ctx },
	}
}

// onceOpened responds on behalf of a node that is still opening its files, which may take a while
// after a crash.
func (s *Server) onceOpened(at feature.Ports) http.Handler {
	return withErrors(s.log, func(w http.ResponseWriter, r *http.Request) error {
		routes := s.routes.Load()
		if routes == nil && r.URL.Path == "/health" {
			return writeAlive(w)
		}
		if routes == nil {
			return web.Errorf(http.StatusServiceUnavailable, "not_ready", "the node is opening its files")
		}
		if at == feature.Peers && s.closing.Load() {
			return web.Errorf(http.StatusServiceUnavailable, "stopping", "the node is stopping")
		}
		if at == feature.Peers {
			routes.peers.ServeHTTP(w, r)
		} else {
			routes.Users().ServeHTTP(w, r)
		}
		return nil
	})
}

// withErrors adapts a route to http.Handler: it responds with the error that the route returns.
func withErrors(log *slog.Logger, next feature.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if err := next(w, r); err != nil && isConnect(r) {
			connect.WriteError(w, err)
		} else if err != nil {
			discardRejectedPut(r, err)
			web.WriteError(w, r, log, err)
		}
	})
}

// handedConns is a net.Listener for connections that were accepted elsewhere.
type handedConns struct {
	addr   net.Addr
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func newHandedConns(addr net.Addr) *handedConns {
	return &handedConns{addr: addr, conns: make(chan net.Conn), closed: make(chan struct{})}
}

// take passes a connection to Accept, or closes it if the listener is closed.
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
