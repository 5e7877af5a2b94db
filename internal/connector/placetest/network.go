package placetest

// A network of HTTP servers in memory, with faults.

import (
	"context"
	"io"
	"log"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"syscall"
	"testing"
)

// Network connects clients with the servers of a test, and with nothing else.
type Network struct {
	t  testing.TB
	mu struct {
		sync.Mutex
		listeners map[string]*listener
		fault     func(*http.Request) Fault
	}
}

// NewNetwork returns a network without servers.
func NewNetwork(t testing.TB) *Network {
	n := &Network{t: t}
	n.mu.listeners = map[string]*listener{}
	return n
}

// Serve runs a server at host:port until the test ends.
func (n *Network) Serve(address string, h http.Handler) {
	l := &listener{conns: make(chan net.Conn), closed: make(chan struct{})}
	server := &http.Server{ErrorLog: log.New(io.Discard, "", 0), Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if fault := n.faultOf(r); fault != nil {
			fault(w, r, h)
		} else {
			h.ServeHTTP(w, r)
		}
	})}
	go server.Serve(l)
	n.t.Cleanup(func() { server.Close() })

	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.listeners[address] = l
}

// Dial is for place.Options.
func (n *Network) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	n.mu.Lock()
	l := n.mu.listeners[address]
	n.mu.Unlock()

	if l != nil {
		near, far := net.Pipe()
		select {
		case l.conns <- far:
			return near, nil
		case <-l.closed:
		case <-ctx.Done():
		}
	}
	return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
}

// SetFaults sets the function that chooses each request's fault, or nil for none. Its calls do not overlap.
func (n *Network) SetFaults(choose func(*http.Request) Fault) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.fault = choose
}

func (n *Network) faultOf(r *http.Request) Fault {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mu.fault == nil {
		return nil
	}
	return n.mu.fault(r)
}

// Fault handles a request instead of its server.
type Fault func(w http.ResponseWriter, r *http.Request, server http.Handler)

// Reset closes the connection, and the request has no effect.
func Reset(http.ResponseWriter, *http.Request, http.Handler) { panic(http.ErrAbortHandler) }

// LoseResponse closes the connection after the request has had its effect.
func LoseResponse(_ http.ResponseWriter, r *http.Request, server http.Handler) {
	server.ServeHTTP(httptest.NewRecorder(), r)
	panic(http.ErrAbortHandler)
}

// Truncate closes the connection in the middle of the response.
func Truncate(w http.ResponseWriter, r *http.Request, server http.Handler) {
	response := httptest.NewRecorder()
	server.ServeHTTP(response, r)
	maps.Copy(w.Header(), response.Header())
	w.WriteHeader(response.Code)
	_, _ = w.Write(response.Body.Next(response.Body.Len() / 2)) // the connection breaks anyway
	_ = http.NewResponseController(w).Flush()
	panic(http.ErrAbortHandler)
}

// Hang never responds.
func Hang(_ http.ResponseWriter, r *http.Request, _ http.Handler) {
	_, _ = io.Copy(io.Discard, r.Body) // only then does the server notice that the client has left
	<-r.Context().Done()
	panic(http.ErrAbortHandler)
}

// Respond returns a fault that sends a fixed response.
func Respond(status int, body string) Fault {
	return func(w http.ResponseWriter, r *http.Request, _ http.Handler) {
		_, _ = io.Copy(io.Discard, r.Body) // a pipe has no buffer
		http.Error(w, body, status)
	}
}

type listener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

// Accept implements net.Listener.
func (l *listener) Accept() (net.Conn, error) {
	select {
	case conn := <-l.conns:
		return conn, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

// Close implements net.Listener.
func (l *listener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

// Addr implements net.Listener.
func (l *listener) Addr() net.Addr { return &net.UnixAddr{Name: "pipe"} }
