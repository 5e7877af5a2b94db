package conns

// Listener limits the number of connections, and evicts idle ones for new clients.

import (
	"context"
	"errors"
	"maps"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"
)

// The timeouts of a connection.
const (
	HeaderTimeout = 10 * time.Second // for the header of a request
	IdleTimeout   = 2 * time.Minute  // between requests
	StallTimeout  = 30 * time.Second // without a byte of a request body or a response
)

// When all connections are in use, one may be closed early for a new client.
const (
	idleGrace  = 500 * time.Millisecond // after this long without a request, whose header may be in flight
	stallGrace = 5 * time.Second        // after this long without a byte of a request body or a response
	fullPoll   = 20 * time.Millisecond  // between searches for such a connection
)

// Listener accepts a bounded number of connections. At the bound it closes the connection that has
// waited longest for its client. If all are busy, new clients wait in the kernel's backlog, which
// takes no file descriptors.
//
// A plain semaphore would not do: idle keep-alive connections would lock out everybody else,
// including health checks.
type Listener struct {
	net.Listener
	// IsWrite selects the requests that Shutdown waits for longest. Set it before the first Accept.
	IsWrite func(*http.Request) bool

	stopping    atomic.Bool   // Shutdown has begun
	lastWrite   atomic.Int64  // when it arrived, in nanoseconds since 1970
	acceptedAll atomic.Bool   // Accept has found the inner listener closed
	slots       chan struct{} // one element for each open connection
	closed      chan struct{}
	closing     sync.Once
	mu          struct {
		sync.Mutex
		open map[*conn]net.Conn // each as the server sees it, which may be with TLS; nil until it does
	}
}

// Limit wraps l so that at most n of its connections are served at once, and sets up server to serve
// them, also through DetectTLS. The server's Handler must be set.
func Limit(server *http.Server, l net.Listener, n int) *Listener {
	out := &Listener{Listener: l, slots: make(chan struct{}, n), closed: make(chan struct{})}
	out.mu.open = map[*conn]net.Conn{}
	server.ConnState = out.noteState
	server.ConnContext = func(ctx context.Context, c net.Conn) context.Context { return context.WithValue(ctx, connKey{}, c) }
	next := server.Handler
	server.Handler = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		c := r.Context().Value(connKey{}).(net.Conn)
		if r.Body != http.NoBody {
			limited(c).inBody.Store(true)
		}
		out.admit(limited(c), w, r)
		r.TLS = TLSState(c)
		next.ServeHTTP(w, r)
	})
	return out
}

// noteState is http.Server.ConnState.
func (l *Listener) noteState(outer net.Conn, state http.ConnState) {
	c := limited(outer)
	c.setIdle(state == http.StateNew || state == http.StateIdle)
	if use := c.use.Load(); state == http.StateIdle && use != dismissed {
		c.noteActivity()
		c.use.CompareAndSwap(use, unused)
	}
	if state == http.StateNew {
		l.mu.Lock()
		defer l.mu.Unlock()
		if _, open := l.mu.open[c]; open {
			l.mu.open[c] = outer
		}
	}
}

func (l *Listener) connections() map[*conn]net.Conn {
	l.mu.Lock()
	defer l.mu.Unlock()
	return maps.Clone(l.mu.open)
}

type connKey struct{}

// RemoteAddress returns the address of a request's client, or "" if ctx does not belong to a user's request.
func RemoteAddress(ctx context.Context) string {
	if c, ok := ctx.Value(connKey{}).(net.Conn); ok {
		return c.RemoteAddr().String()
	}
	return ""
}

// limited returns the Listener's own connection, which may be below TLS.
func limited(c net.Conn) *conn {
	if outer, ok := c.(*tlsConn); ok {
		c = outer.Conn
	}
	return c.(*conn)
}

// Accept implements net.Listener.
func (l *Listener) Accept() (net.Conn, error) {
	inner, err := l.Listener.Accept()
	if err != nil {
		l.acceptedAll.Store(errors.Is(err, net.ErrClosed))
		return nil, err
	}
	if !l.takeSlot() {
		inner.Close()
		return nil, net.ErrClosed
	}
	c := &conn{Conn: inner, listener: l, opened: time.Now()}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.mu.open[c] = nil
	return c, nil
}

// takeSlot returns false if the listener is closed first.
func (l *Listener) takeSlot() bool {
	for {
		select {
		case l.slots <- struct{}{}:
			return true
		default:
		}
		if c := l.longestWaiting(); c != nil {
			c.evict()
			continue
		}
		select {
		case l.slots <- struct{}{}:
			return true
		case <-time.After(fullPoll):
		case <-l.closed:
			return false
		}
	}
}

// longestWaiting returns the connection that has been evictable for the longest time, or nil.
func (l *Listener) longestWaiting() (found *conn) {
	l.mu.Lock()
	defer l.mu.Unlock()
	earliest := time.Now()
	for c := range l.mu.open {
		if after := c.evictable.Load(); after != 0 {
			if at := c.opened.Add(time.Duration(after)); !at.After(earliest) {
				found, earliest = c, at
			}
		}
	}
	return found
}

// release frees the slot of a connection. It is idempotent.
func (l *Listener) release(c *conn) {
	l.mu.Lock()
	_, open := l.mu.open[c]
	delete(l.mu.open, c)
	l.mu.Unlock()
	if open {
		<-l.slots
	}
}

// Close implements net.Listener.
func (l *Listener) Close() error {
	l.closing.Do(func() { close(l.closed) })
	return l.Listener.Close()
}
