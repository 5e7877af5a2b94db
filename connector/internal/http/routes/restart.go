package routes

// Requests to a node that is stopping or starting. A put is served, or rejected as unwritten.

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"strings"
	"time"

	"nyala/connector/api"
	"nyala/connector/internal/http/conns"
	"nyala/connector/web"
	"nyala/internal/wait"
)

// joinLimit is how long a put waits for its node to join. It is well below the clients' timeout,
// after which they could not know the outcome.
const joinLimit = 5 * time.Second

// ShutdownUsers closes the http address, and waits for its requests as conns.Listener.Shutdown does.
func (s *Server) ShutdownUsers(ctx context.Context) { s.fromUsers.Shutdown(ctx) }

// ShutdownPeers rejects further requests of other nodes, which then use another replica. It waits
// briefly for those in progress.
func (s *Server) ShutdownPeers(ctx context.Context) {
	s.closing.Store(true)
	ctx, cancel := context.WithTimeout(ctx, conns.ReadGrace)
	defer cancel()
	for conn := range s.busyPeers.Range {
		for busy := true; busy && wait.Sleep(ctx, conns.ShutdownPoll); {
			_, busy = s.busyPeers.Load(conn)
		}
	}
}

// notePeerState is http.Server.ConnState. A handler returns before its response is sent completely.
func (s *Server) notePeerState(conn net.Conn, state http.ConnState) {
	if state == http.StateActive {
		s.busyPeers.Store(conn, nil)
	} else {
		s.busyPeers.Delete(conn)
	}
}

func isPut(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.HasSuffix(r.URL.Path, "/rows")
}

// awaitJoin holds back a put while the node is starting. One with a source is safe to resend anyway.
func (s *Routes) awaitJoin(r *http.Request) error {
	if s.Local.Phase().Text == "" || !isPut(r) || r.URL.Query().Get("source") != "" {
		return nil
	}
	select {
	case <-s.Joined:
		return nil
	case <-r.Context().Done():
	case <-time.After(joinLimit):
	}
	return web.Errorf(http.StatusServiceUnavailable, "not_ready", "the node is not ready: %s", s.Local.NotReady())
}

// discardRejectedPut reads the body of a put that the node is not ready for. Otherwise a client that
// is still sending would get a reset instead of the error.
func discardRejectedPut(r *http.Request, err error) {
	if known, ok := errors.AsType[*web.Error](err); ok && known.Code == "not_ready" && isPut(r) {
		_, _ = io.CopyN(io.Discard, r.Body, api.WriteBytesMax) // the response is the same after an error
	}
}
