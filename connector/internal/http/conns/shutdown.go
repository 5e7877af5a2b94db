package conns

// Closes a listener and its connections so that each client knows the outcome of its write.

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"sync"
	"time"

	"nyala/connector/api"
	"nyala/connector/web"
	"nyala/internal/wait"
)

// The time that requests have from the start of a shutdown.
const (
	ReadGrace   = 2 * time.Second  // any request but a write; its client can repeat or resume it
	UploadGrace = 10 * time.Second // the body of a write
	WriteGrace  = 15 * time.Second // a write
)

// ShutdownPoll is the interval at which a shutdown checks the connections.
const ShutdownPoll = 5 * time.Millisecond

const (
	busyGrace  = 2 * time.Second        // replaces reuseGrace if a request is likely, since its sender may be overloaded
	reuseGrace = 250 * time.Millisecond // a connection that was used this recently is likely to be used again
	roundTrip  = 20 * time.Millisecond  // the wait for packets that a client has already sent
)

// The values of conn.use.
const (
	unused int32 = iota
	servesRead
	servesWrite
	dismissed // it serves no further request
)

const stoppingText = "the node is stopping, and has not processed the request: send it to another node"

var (
	errStopping  = web.Errorf(http.StatusServiceUnavailable, "not_ready", stoppingText)
	errDismissed = &web.Error{Status: http.StatusRequestTimeout, Code: "not_ready", Text: stoppingText}
)

// Shutdown rejects new connections, and returns when the others are closed, after WriteGrace at the
// latest. Each connection is served one more request, whose response has Connection: close.
//
// http.Server.Shutdown would not do. It resets the connections in the kernel's backlog, drops
// requests that it has just read, and closes idle connections while a request is on its way. A client
// cannot distinguish any of these from a node that has applied its write and then crashed.
func (l *Listener) Shutdown(ctx context.Context) {
	began := time.Now()
	l.stopping.Store(true)
	var work sync.WaitGroup
	defer work.Wait()
	ctx, cancel := context.WithTimeout(ctx, WriteGrace)
	defer cancel()
	work.Go(func() {
		emptyBacklog(ctx, l.Listener)
		l.Listener.Close()
	})
	for wait.Sleep(ctx, ShutdownPoll) {
		if l.acceptedAll.Load() && len(l.slots) == 0 {
			return
		}
		for c, outer := range l.connections() {
			switch use := c.use.Load(); {
			case use == unused && outer != nil && !l.expectsRequest(c, began) && c.use.CompareAndSwap(unused, dismissed):
				work.Go(func() { c.dismiss(ctx, outer) })
			case use == servesRead && time.Since(began) >= ReadGrace && c.use.CompareAndSwap(servesRead, dismissed):
				c.reset()
			case use == servesWrite && time.Since(began) >= UploadGrace && c.inBody.Load():
				c.tooLate.Store(true)
				_ = c.Conn.SetReadDeadline(time.Now()) // fails only if the connection is already closed
			}
		}
	}
	l.Close()
	for c := range l.connections() {
		c.reset()
	}
}

// expectsRequest reports whether an unused connection may be about to get a request. It is best to
// serve that, because not all clients retry a 408. On a busy node this holds for any connection, since
// a pool turns to its older ones as the others close.
func (l *Listener) expectsRequest(c *conn, shutdown time.Time) bool {
	busy := l.lastWrite.Load() > shutdown.Add(-busyGrace).UnixNano()
	if busy || !c.served.Load() {
		return c.silence() < busyGrace || busy && time.Since(shutdown) < busyGrace
	}
	return c.silence() < reuseGrace
}

// dismiss closes an unused connection, with a response to the request that may be on its way. outer
// is the connection above TLS. The status is 408, which HTTP libraries expect on an idle connection.
func (c *conn) dismiss(ctx context.Context, outer net.Conn) {
	body, _ := json.Marshal(api.Error{Error: api.ErrorBody{Code: errDismissed.Code, Message: errDismissed.Text}}) // it has only strings
	ctx, cancel := context.WithTimeout(ctx, ReadGrace)
	defer cancel()
	defer context.AfterFunc(ctx, c.reset)() // the write waits for an unfinished TLS handshake
	fmt.Fprintf(outer, "HTTP/1.1 %d %s\r\nConnection: close\r\nContent-Type: application/json\r\n"+
		"Content-Length: %d\r\n\r\n%s", errDismissed.Status, http.StatusText(errDismissed.Status), len(body), body)
	for wait.Sleep(ctx, roundTrip) { // many clients read the response only if they could send all of the request
		if c.silence() >= reuseGrace {
			break
		}
	}
	outer.Close()
}

// admit marks a connection as used by a request. It aborts a request that dismiss responds to.
func (l *Listener) admit(c *conn, w http.ResponseWriter, r *http.Request) {
	use := servesRead
	if l.IsWrite != nil && l.IsWrite(r) {
		use = servesWrite
		l.lastWrite.Store(time.Now().UnixNano())
	}
	if !c.use.CompareAndSwap(unused, use) {
		_, _ = io.Copy(io.Discard, r.Body) // an error also ends the context
		<-r.Context().Done()
		panic(http.ErrAbortHandler)
	}
	c.served.Store(true)
	if l.stopping.Load() {
		w.Header().Set("Connection", "close")
	}
}
