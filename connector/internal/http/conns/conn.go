package conns

// A connection that fails when its client has stalled.

import (
	"errors"
	"fmt"
	"net"
	"os"
	"sync/atomic"
	"time"
)

// writePoll is how often a blocked write is retried. The kernel wakes a writer only when much of
// the socket's buffer is free, which takes a slow client longer than StallTimeout.
const writePoll = time.Second

type conn struct {
	net.Conn
	listener *Listener
	opened   time.Time

	// evictable is the time after opened from which the listener may close the connection, or 0
	// while the node is working on a request.
	evictable atomic.Int64
	inBody    atomic.Bool // reads are of a request's body
	writing   atomic.Bool
	idle      atomic.Bool // no request is in progress

	// For Listener.Shutdown.
	use     atomic.Int32 // a request and the shutdown compete for an unused connection
	active  atomic.Int64 // the time after opened at which the last read or request ended
	served  atomic.Bool  // it has had a request
	tooLate atomic.Bool  // the rest of the body is not read
}

func (c *conn) noteActivity() { c.active.Store(int64(time.Since(c.opened))) }

func (c *conn) silence() time.Duration { return time.Since(c.opened) - time.Duration(c.active.Load()) }

func (c *conn) evictableAfter(grace time.Duration) {
	c.evictable.Store(int64(time.Since(c.opened) + grace))
}

func (c *conn) setIdle(idle bool) {
	c.idle.Store(idle)
	if idle {
		c.evictableAfter(idleGrace)
	} else {
		c.evictable.Store(0)
	}
}

// Read implements net.Conn. The timeout is here and not around Request.Body, because net/http
// itself reads a body that the handler ignores.
func (c *conn) Read(b []byte) (int, error) {
	defer c.noteActivity()
	if !c.inBody.Load() {
		return c.Conn.Read(b)
	}
	if c.tooLate.Load() {
		return 0, errStopping
	}
	if err := c.Conn.SetReadDeadline(time.Now().Add(StallTimeout)); err != nil {
		return 0, err
	}
	c.evictableAfter(stallGrace)
	defer c.evictable.Store(0)
	n, err := c.Conn.Read(b)
	if err != nil {
		c.inBody.Store(false) // an expired deadline stays, so further reads do not wait again
		if c.tooLate.Load() {
			err = errStopping
		}
	}
	return n, err
}

// SetReadDeadline implements net.Conn. net/http calls it at the end of a body, before it watches for
// a disconnect or waits for the next request. Those reads may take any time.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.inBody.Store(false)
	return c.Conn.SetReadDeadline(t)
}

// Write implements net.Conn.
func (c *conn) Write(b []byte) (written int, _ error) {
	c.writing.Store(true)
	defer c.writing.Store(false)
	defer c.setIdle(c.idle.Load()) // a TLS handshake writes without a request
	c.evictableAfter(stallGrace)
	for moved := time.Now(); time.Since(moved) < StallTimeout; {
		if err := c.Conn.SetWriteDeadline(time.Now().Add(writePoll)); err != nil {
			return written, err
		}
		n, err := c.Conn.Write(b[written:])
		written += n
		if !errors.Is(err, os.ErrDeadlineExceeded) {
			return written, err
		}
		if n > 0 {
			moved = time.Now()
			c.evictableAfter(stallGrace)
		}
	}
	c.evict()
	return written, fmt.Errorf("the client has read nothing for %s: %w", StallTimeout, os.ErrDeadlineExceeded)
}

// evict closes the connection. An unfinished response ends with a reset, because an HTTP/1.0 client
// would treat a normal close as the end of the body.
func (c *conn) evict() {
	if c.writing.Load() {
		c.reset()
	} else {
		c.Close()
	}
}

// reset closes the connection so that its response cannot look complete.
func (c *conn) reset() {
	_ = c.SetLinger(0) // fails only if the connection is already broken
	c.Close()
}

// Close implements net.Conn.
func (c *conn) Close() error {
	defer c.listener.release(c)
	return c.Conn.Close()
}

// SetLinger forwards to net.TCPConn.
func (c *conn) SetLinger(seconds int) error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.SetLinger(seconds)
	}
	return nil
}

// CloseWrite forwards to net.TCPConn. net/http uses it so that a client that is still sending
// receives the error text.
func (c *conn) CloseWrite() error {
	if tcp, ok := c.Conn.(*net.TCPConn); ok {
		return tcp.CloseWrite()
	}
	return nil
}
