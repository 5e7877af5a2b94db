package connector

import (
	"context"
	"errors"
	"net"
	"os"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
)

// wire is a node's link to Kafka. Cutting it resets its connections and rejects new ones. Stalling
// it holds back traffic, so that the group evicts a member that does not notice: a zombie.
type wire struct {
	mu       sync.Mutex
	cut      bool
	rejected string        // the broker with this address is unreachable
	stalled  chan struct{} // closed when the stall ends; nil if there is none
	conns    map[*wireConn]bool
}

func (w *wire) set(cut bool) {
	w.mu.Lock()
	var conns []*wireConn
	w.cut = cut
	for c := range w.conns {
		if cut {
			conns = append(conns, c)
			delete(w.conns, c)
		}
	}
	w.mu.Unlock()
	for _, c := range conns {
		c.Close()
	}
}

// reset closes all connections, but allows new ones.
func (w *wire) reset() {
	w.mu.Lock()
	cut := w.cut
	w.mu.Unlock()
	w.set(true)
	w.set(cut)
}

// reject makes one broker unreachable, or none for "".
func (w *wire) reject(addr string) {
	w.mu.Lock()
	changed := w.rejected != addr
	w.rejected = addr
	w.mu.Unlock()
	if changed && addr != "" {
		w.reset()
	}
}

func (w *wire) stall(on bool) {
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

var errCut = errors.New("the way to kafka is cut")

func (w *wire) dial(ctx context.Context, k *kfake.VirtualNetwork, addr string) (net.Conn, error) {
	w.mu.Lock()
	cut, stalled := w.cut || w.rejected == addr, w.stalled
	w.mu.Unlock()
	if cut {
		return nil, errCut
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
	c := &wireConn{Conn: conn, wire: w, closed: make(chan struct{})}
	c.mu.changed = make(chan struct{})
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.cut {
		conn.Close()
		return nil, errCut
	}
	w.conns[c] = true
	return c, nil
}

// wireDelay is a request's latency. Without it, time would never advance while the client
// immediately retries an error that lasts until its metadata is old enough to refresh
// (FENCED_LEADER_EPOCH).
const wireDelay = 50 * time.Microsecond

// wireConn is a connection over a wire.
type wireConn struct {
	net.Conn
	wire   *wire
	once   sync.Once
	closed chan struct{}
	mu     struct {
		sync.Mutex
		read, write time.Time     // deadlines
		changed     chan struct{} // closed and replaced when a deadline changes
	}
}

// pass waits while the wire is stalled, until the deadline, which may be set meanwhile.
func (c *wireConn) pass(deadline func() (time.Time, chan struct{})) error {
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

func (c *wireConn) readDeadline() (time.Time, chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.read, c.mu.changed
}

func (c *wireConn) writeDeadline() (time.Time, chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.mu.write, c.mu.changed
}

func (c *wireConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	if err != nil {
		return n, err
	}
	return n, c.pass(c.readDeadline)
}

func (c *wireConn) Write(b []byte) (int, error) {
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
func (c *wireConn) travel() error {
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

func (c *wireConn) set(deadline *time.Time, t time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	*deadline = t
	close(c.mu.changed)
	c.mu.changed = make(chan struct{})
}

func (c *wireConn) SetReadDeadline(t time.Time) error {
	c.set(&c.mu.read, t)
	return c.Conn.SetReadDeadline(t)
}

func (c *wireConn) SetWriteDeadline(t time.Time) error {
	c.set(&c.mu.write, t)
	return c.Conn.SetWriteDeadline(t)
}

func (c *wireConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}

func (c *wireConn) Close() error {
	c.once.Do(func() { close(c.closed) })
	c.wire.mu.Lock()
	delete(c.wire.conns, c)
	c.wire.mu.Unlock()
	return c.Conn.Close()
}
