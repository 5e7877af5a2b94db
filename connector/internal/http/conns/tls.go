package conns

// TLS and plain text on one port.

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"net"
	"sync"
	"sync/atomic"
	"time"
)

const (
	handshakeRecord = 0x16     // the first byte of TLS; neither HTTP nor a peer's hello starts with it
	peerReadBuffer  = 64 << 10 // crypto/tls alone needs a system call for each record of 16 KiB
	joinedMax       = 256 << 10
	closeLimit      = time.Second // for the alert that ends a user's connection
)

// DetectTLS wraps l so that its connections use TLS if their client does. So a port keeps its address
// when TLS is turned on. The first Read decides, because a silent client must not block Accept.
func DetectTLS(l net.Listener, config func() *tls.Config) net.Listener { return &detector{l, config} }

type detector struct {
	net.Listener
	config func() *tls.Config
}

// Accept implements net.Listener.
func (d *detector) Accept() (net.Conn, error) {
	inner, err := d.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := newTLSConn(inner)
	c.undecided = d.config
	return c, nil
}

// ClientTLS performs the handshake on a connection to a peer. It closes the connection on an error.
func ClientTLS(ctx context.Context, inner net.Conn, config *tls.Config) (net.Conn, error) {
	c := newTLSConn(inner)
	c.tls.Store(tls.Client(&c.socket, config))
	if err := c.tls.Load().HandshakeContext(ctx); err != nil {
		inner.Close()
		return nil, err
	}
	return c, nil
}

// TLSState returns the state of a connection that has been read from, or nil if it is plain text.
func TLSState(c net.Conn) *tls.ConnectionState {
	if c, ok := c.(*tlsConn); ok && c.tls.Load() != nil {
		return new(c.tls.Load().ConnectionState())
	}
	return nil
}

// tlsConn is a connection that may use TLS. Unlike tls.Conn, it exposes the options of its socket.
// It supports one reader and one writer at a time.
type tlsConn struct {
	socket
	undecided func() *tls.Config       // owned by the reader; nil after the first byte
	tls       atomic.Pointer[tls.Conn] // nil for plain text
	// notify makes Close send the alert that marks an HTTP/1.0 response as complete. Peers frame their
	// messages, and their Close must not block.
	notify atomic.Bool
}

func newTLSConn(inner net.Conn) *tlsConn {
	c := &tlsConn{socket: socket{Conn: inner}}
	if _, user := inner.(*conn); user {
		c.notify.Store(true)
		c.in = bufio.NewReaderSize(inner, 0)
	} else {
		c.in = bufio.NewReaderSize(inner, peerReadBuffer)
	}
	return c
}

// Read implements net.Conn.
func (c *tlsConn) Read(b []byte) (int, error) {
	if c.undecided != nil {
		first, err := c.in.Peek(1)
		if err != nil {
			return 0, err
		}
		if first[0] == handshakeRecord {
			c.tls.Store(tls.Server(&c.socket, c.undecided()))
		}
		c.undecided = nil
	}
	if secure := c.tls.Load(); secure != nil {
		return secure.Read(b)
	}
	return c.in.Read(b)
}

// Write implements net.Conn.
func (c *tlsConn) Write(b []byte) (int, error) {
	if c.tls.Load() == nil {
		return c.Conn.Write(b)
	}
	if err := c.WriteBuffers(net.Buffers{b}); err != nil {
		return 0, err
	}
	return len(b), nil
}

// WriteBuffers writes buffers with few system calls.
func (c *tlsConn) WriteBuffers(bufs net.Buffers) error {
	secure := c.tls.Load()
	if secure == nil {
		_, err := bufs.WriteTo(c.Conn)
		return err
	}
	if c.notify.Load() { // a stalled user must not hold a large buffer
		_, err := bufs.WriteTo(secure)
		return err
	}
	c.join()
	_, err := bufs.WriteTo(secure)
	return cmp.Or(c.flush(), err)
}

// Close implements net.Conn.
func (c *tlsConn) Close() error {
	if secure := c.tls.Load(); secure != nil && c.notify.Load() {
		defer time.AfterFunc(closeLimit, func() { c.Conn.Close() }).Stop()
		return secure.Close()
	}
	return c.Conn.Close()
}

// SetLinger forwards to the socket. The caller wants a reset, so Close sends no alert.
func (c *tlsConn) SetLinger(seconds int) error {
	c.notify.Store(false)
	if inner, ok := c.Conn.(*conn); ok {
		return inner.SetLinger(seconds)
	}
	return nil
}

// CloseWrite ends the sending side, for net/http.
func (c *tlsConn) CloseWrite() error {
	if secure := c.tls.Load(); secure != nil {
		return secure.CloseWrite()
	}
	if inner, ok := c.Conn.(*conn); ok {
		return inner.CloseWrite()
	}
	return nil
}

// NetConn returns the connection below TLS, as that of tls.Conn does.
func (c *tlsConn) NetConn() net.Conn { return c.Conn }

// SetWriteBuffer forwards to net.TCPConn.
func (c *tlsConn) SetWriteBuffer(bytes int) error {
	if tcp, ok := c.Conn.(interface{ SetWriteBuffer(int) error }); ok {
		return tcp.SetWriteBuffer(bytes)
	}
	return nil
}

// socket is the connection below TLS. Between join and flush it collects the records that it is given.
type socket struct {
	net.Conn
	in  *bufio.Reader
	out struct {
		sync.Mutex // held across a write, because the reader also sends records, such as alerts
		joined     *bufio.Writer
	}
}

var joinBuffers = sync.Pool{New: func() any { return bufio.NewWriterSize(nil, joinedMax) }}

// Read implements net.Conn.
func (s *socket) Read(b []byte) (int, error) { return s.in.Read(b) }

// Write implements net.Conn.
func (s *socket) Write(b []byte) (int, error) {
	s.out.Lock()
	defer s.out.Unlock()
	if s.out.joined != nil {
		return s.out.joined.Write(b)
	}
	return s.Conn.Write(b)
}

func (s *socket) join() {
	s.out.Lock()
	defer s.out.Unlock()
	if s.out.joined == nil {
		s.out.joined = joinBuffers.Get().(*bufio.Writer)
		s.out.joined.Reset(s.Conn)
	}
}

func (s *socket) flush() (err error) {
	s.out.Lock()
	defer s.out.Unlock()
	if w := s.out.joined; w != nil {
		err, s.out.joined = w.Flush(), nil
		joinBuffers.Put(w)
	}
	return err
}
