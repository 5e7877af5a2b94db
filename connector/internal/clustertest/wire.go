package clustertest

// The link between a node and Kafka.

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
)

// Wire is a node's link to Kafka. Breaking it resets its connections and rejects new ones. Stalling
// it holds back traffic, so that the group evicts a member that does not notice: a zombie.
type Wire struct {
	mu       sync.Mutex
	broken   bool
	rejected string        // the broker with this address is unreachable
	stalled  chan struct{} // closed when the stall ends; nil if there is none
	Conns    map[*WireConn]bool
}

func (w *Wire) Set(broken bool) {
	w.mu.Lock()
	var conns []*WireConn
	w.broken = broken
	for c := range w.Conns {
		if broken {
			conns = append(conns, c)
			delete(w.Conns, c)
		}
	}
	w.mu.Unlock()
	for _, c := range conns {
		c.Close()
	}
}

// Reset closes all connections, but allows new ones.
func (w *Wire) Reset() {
	w.mu.Lock()
	broken := w.broken
	w.mu.Unlock()
	w.Set(true)
	w.Set(broken)
}

// Reject makes one broker unreachable, or none for "".
func (w *Wire) Reject(addr string) {
	w.mu.Lock()
	changed := w.rejected != addr
	w.rejected = addr
	w.mu.Unlock()
	if changed && addr != "" {
		w.Reset()
	}
}

func (w *Wire) Stall(on bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	switch {
	case on && w.stalled == nil:
		w.stalled = make(chan struct{})
	case !on && w.stalled != nil:
		close(w.stalled)
		w.stalled = nil
	}
}

var errBroken = errors.New("the way to kafka is cut")

func (w *Wire) dial(ctx context.Context, k *kfake.VirtualNetwork, addr string) (net.Conn, error) {
	w.mu.Lock()
	broken, stalled := w.broken || w.rejected == addr, w.stalled
	w.mu.Unlock()
	if broken {
		return nil, errBroken
	}
	if stalled != nil {
		select {
		case <-stalled:
		case <-ctx.Done():
			return nil, ctx.Err()
		}
	}
	conn, err := k.DialContext(ctx, "tcp", addr)
	if err != nil {
		return nil, err
	}
	c := &WireConn{Conn: conn, wire: w, closed: make(chan struct{})}
	c.mu.changed = make(chan struct{})
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.broken {
		conn.Close()
		return nil, errBroken
	}
	w.Conns[c] = true
	return c, nil
}

// wireDelay is a request's latency. Without it, time would never advance while the client
// immediately retries an error that lasts until its metadata is old enough to refresh
// (FENCED_LEADER_EPOCH).
const wireDelay = 50 * time.Microsecond

// WireConn is a connection over a wire.
type WireConn struct {
	net.Conn
	wire   *Wire
	once   sync.Once
	closed chan struct{}
	mu     struct {
		sync.Mutex
		read, write time.Time     // deadlines
		changed     chan struct{} // closed and replaced when a deadline changes
	}
}

// pass waits while the wire is stalled, until the deadline, which may be set meanwhile.
func (c *WireConn) pass(deadline func() (time.Time, chan struct{})) error {
	for {
		c.wire.mu.Lock()
		stalled := c.wire.stalled
		c.wire.mu.Unlock()
		if stalled == nil {
			return nil
		}
		left := time.Hour
		d, changed := deadline()
		if !d.IsZero() {
			left = time.Until(d)
		}
		timer := time.NewTimer(left)
		var err error
		select {
		case <-stalled:
		case <-changed:
		case <-c.closed:
			err = net.ErrClosed
		case <-timer.C:
			err = os.ErrDeadlineExceeded
		}
		timer.Stop()
		if err != nil {
			return err
		}
	}
}

func (c *WireConn) readDeadline() (time.Time, chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.read, c.mu.changed
}

func (c *WireConn) writeDeadline() (time.Time, chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.write, c.mu.changed
}

func (c *WireConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		return n, err
	}
	return n, c.pass(c.readDeadline)
}

func (c *WireConn) Write(b []byte) (int, error) {
	if err := c.pass(c.writeDeadline); err != nil {
		return 0, err
	}
	if err := c.travel(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}

// travel waits for wireDelay, or until the deadline or Close. The client holds a lock while it
// waits for its writes, and the bubble's time cannot advance while a goroutine waits for that lock.
func (c *WireConn) travel() error {
	there := time.NewTimer(wireDelay)
	defer there.Stop()
	for {
		d, changed := c.writeDeadline()
		if !d.IsZero() && !time.Now().Before(d) {
			return os.ErrDeadlineExceeded
		}
		select {
		case <-there.C:
			return nil
		case <-changed:
		case <-c.closed:
			return net.ErrClosed
		}
	}
}

func (c *WireConn) set(deadline *time.Time, t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*deadline = t
	close(c.mu.changed)
	c.mu.changed = make(chan struct{})
}

func (c *WireConn) SetReadDeadline(t time.Time) error {
	c.set(&c.mu.read, t)
	return c.Conn.SetReadDeadline(t)
}

func (c *WireConn) SetWriteDeadline(t time.Time) error {
	c.set(&c.mu.write, t)
	return c.Conn.SetWriteDeadline(t)
}

func (c *WireConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *WireConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	c.wire.mu.Lock()
	delete(c.wire.Conns, c)
	c.wire.mu.Unlock()
	return c.Conn.Close()
}
