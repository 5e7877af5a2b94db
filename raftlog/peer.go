package raftlog

// peer: the connection to another node.

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"nyala/internal/wait"
)

var (
	// errUnsent means that a request never left this node.
	errUnsent = errors.New("raftlog: request was not sent")
	// errConnectionLost means that the connection broke before the response, so the request may
	// have arrived.
	errConnectionLost = errors.New("raftlog: connection lost before the response")
)

const (
	queuedBytesMax = 64 << 20 // total size of the unwritten requests to one peer
	dialLimit      = 3 * time.Second
	readBuffer     = 64 << 10
)

// peer owns the connection from this node to another one. All groups share it. The run goroutine
// dials on the first request, and writes. A reader goroutine lives as long as the connection, and
// run waits for it. After a failure, run redials with jittered backoff: on the next request, or
// without one if a connection has just ended.
//
// While a peer is unreachable, requests fail immediately with errUnsent instead of queueing. All
// callers retry.
type peer struct {
	log     *Log
	node    string
	wake    chan struct{}           // capacity 1: a request arrived while there was no connection
	back    chan struct{}           // capacity 1: the peer has connected to this node, which ends run's backoff
	slow    atomic.Bool             // its last ping response reported a slow disk
	starved atomic.Bool             // or long waits for a CPU
	ended   atomic.Bool             // its process has exited: the last dial got ECONNREFUSED, and it has been silent since
	contact atomic.Pointer[contact] // of the last roster that it responded to on this connection

	responded *contact     // its last message on any connection that this node dialled
	roundTrip atomic.Int64 // of the last ping

	mu struct {
		sync.Mutex
		link        *link // nil if neither connected nor dialling
		down        bool  // run is backing off before it redials
		incarnation string
		conn        net.Conn // nil unless it is established
		err         error    // why the last connection or dial ended
		losses      int64    // established connections that have ended
		pending     map[uint64]*request
		next        uint64
		queued      int           // bytes of unwritten requests
		shrunk      chan struct{} // closed and replaced when queued shrinks
	}
}

// request is a request awaiting its response.
type request struct {
	size int
	sent bool                  // it was written to the connection
	done func(*message, error) // called once, must not block
}

func newPeer(l *Log, node string) *peer {
	p := &peer{log: l, node: node, wake: make(chan struct{}, 1), back: make(chan struct{}, 1), responded: newContact()}
	p.mu.pending = map[uint64]*request{}
	p.mu.shrunk = make(chan struct{})
	return p
}

// send queues a request and returns its id. done is called once, with the response or an error.
func (p *peer) send(m *message, urgent bool, done func(*message, error)) uint64 {
	p.mu.Lock()
	id, err := p.sendLocked(m, urgent, done)
	p.mu.Unlock()
	if err != nil {
		done(nil, err)
		return 0
	}
	return id
}

func (p *peer) sendLocked(m *message, urgent bool, done func(*message, error)) (uint64, error) {
	if p.mu.down || p.log.ctx.Err() != nil {
		return 0, fmt.Errorf("%w: no connection to %s", errUnsent, p.node)
	}
	p.linkLocked()
	p.mu.next++
	m.id = p.mu.next
	if err := p.mu.link.put(m, urgent); err != nil {
		return 0, fmt.Errorf("%w: %w", errUnsent, err)
	}
	r := &request{size: m.size(), done: done}
	p.mu.pending[m.id] = r
	p.mu.queued += r.size
	return m.id, nil
}

// linkLocked creates the link in which requests queue until the connection is established, and
// wakes run.
func (p *peer) linkLocked() {
	if p.mu.link != nil {
		return
	}
	p.mu.link = newLink()
	wait.Signal(p.wake)
}

// reserve waits until the queue has space for a large request. It returns false if abort is closed
// or the timeout expires first.
func (p *peer) reserve(abort <-chan struct{}, limit time.Duration) bool {
	var timer *time.Timer
	for {
		p.mu.Lock()
		free := p.mu.queued < queuedBytesMax
		shrunk := p.mu.shrunk
		p.mu.Unlock()
		if free {
			return true
		}
		if timer == nil {
			timer = time.NewTimer(limit)
			defer timer.Stop()
		}
		select {
		case <-shrunk:
		case <-abort:
			return false
		case <-timer.C:
			return false
		}
	}
}

// backlog returns the number of bytes waiting to be written.
func (p *peer) backlog() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.queued
}

// forget drops a request whose caller no longer waits, and reports whether it may have been sent.
// If it is still in the queue, it never will be.
func (p *peer) forget(id uint64) (sent bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	r := p.mu.pending[id]
	if r == nil {
		return true
	}
	delete(p.mu.pending, id)
	if !r.sent {
		p.shrinkLocked(r.size)
	}
	return r.sent
}

func (p *peer) shrinkLocked(size int) {
	p.mu.queued -= size
	close(p.mu.shrunk)
	p.mu.shrunk = make(chan struct{})
}

// take is called by the writer for each request that leaves the queue. If it returns false, the
// request is not sent.
func (p *peer) take(m *message) bool {
	if m.kind == kindPing {
		return true
	}
	p.mu.Lock()
	r := p.mu.pending[m.id]
	if r == nil {
		p.mu.Unlock()
		return false
	}
	p.shrinkLocked(r.size)
	if m.to != "" && m.to != p.mu.incarnation {
		delete(p.mu.pending, m.id)
		has := p.mu.incarnation
		p.mu.Unlock()
		r.done(nil, fmt.Errorf("%w: node %s has incarnation %s, want %s", errUnsent, p.node, has, m.to))
		return false
	}
	r.sent = true
	p.mu.Unlock()
	return true
}

// run is the peer's goroutine. Log.Close waits for it.
func (p *peer) run() {
	backoff := wait.Jittered(p.log.o.Timings.Heartbeat/10, 2*p.log.o.Timings.Heartbeat)
	var redialUntil time.Time // until then, run redials without a request to detect whether the peer has exited
	for {
		select {
		case <-p.wake:
		case <-p.log.ctx.Done():
			p.drop(errUnsent)
			return
		}

		// connect returns when the dial has failed or the connection has ended. From then until the
		// end of the pause, the peer is down, and requests fail without queueing.
		dialled := time.Now()
		established, err := p.connect()
		stopped := p.log.ctx.Err() != nil
		p.drop(err)
		if stopped {
			return
		}

		// A broken connection does not show whether the process has exited. Only the next dial
		// does.
		switch {
		case established:
			redialUntil = time.Now().Add(2 * p.log.o.Timings.Heartbeat)
		case errors.Is(err, syscall.ECONNREFUSED) && !p.log.connectedFrom(p.node):
			// The machine is up, but no process is listening. If the node's own connection is still
			// open, a firewall has rejected this one.
			redialUntil = time.Time{}
			p.noteExit()
		}

		// Only an attempt that lasted resets the backoff. Otherwise a peer that accepts connections
		// and drops them would be dialled at the highest rate.
		if time.Since(dialled) > 2*p.log.o.Timings.Heartbeat {
			backoff.Reset()
		}
		pause := backoff.NextBackOff()
		level := slog.LevelInfo
		if errors.Is(err, errHandshakeRejected) {
			level = slog.LevelError
		}
		p.log.logger.Log(p.log.ctx, level, "peer connection ended", "peer", p.node, "err", err, "pause", pause)

		// A peer that connects to this node has returned, so there is no need to wait any longer.
		back := p.back
		if established {
			back = nil // otherwise two nodes whose connections keep breaking would cancel each other's backoff
		}
		select {
		case <-back:
		case <-time.After(pause):
		case <-p.log.ctx.Done():
		}

		p.mu.Lock()
		p.mu.down = false
		if time.Now().Before(redialUntil) {
			p.linkLocked()
		}
		p.mu.Unlock()
	}
}

// Connected reports whether this node has a connection to another one. Without one, a request may
// block for seconds, because a machine without power does not respond to a dial.
func (l *Log) Connected(node string) bool {
	p := l.knownPeer(node)
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.incarnation != ""
}

// connectedFrom reports whether a node has a connection open to this one. Its caller has none to it.
func (l *Log) connectedFrom(node string) bool {
	for _, other := range l.connections() {
		if other.Node == node {
			return true
		}
	}
	return false
}

// Connect starts to dial a node, unless it is connected. It does not block.
func (l *Log) Connect(node string) {
	if l.o.Address(node) == "" {
		return
	}
	p, err := l.peer(node)
	if err != nil {
		return // the log is being closed
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	p.linkLocked()
}

// drop ends the link. Unsent requests fail with errUnsent, and the others with errConnectionLost.
func (p *peer) drop(cause error) {
	p.mu.Lock()
	pending := p.mu.pending
	p.mu.pending = map[uint64]*request{}
	if p.mu.incarnation != "" {
		p.mu.losses++
	}
	p.mu.link = nil
	p.mu.down = true
	p.mu.incarnation = ""
	p.mu.err = cause
	p.mu.conn = nil
	p.contact.Store(nil)
	p.mu.queued = 0
	p.shrinkLocked(0)
	p.mu.Unlock()
	for _, r := range pending {
		if r.sent {
			r.done(nil, fmt.Errorf("%w: %s: %w", errConnectionLost, p.node, cause))
		} else {
			r.done(nil, fmt.Errorf("%w: %s: %w", errUnsent, p.node, cause))
		}
	}
}

// connect dials, performs the handshake, and serves the connection until it ends. established
// reports whether the handshake succeeded.
func (p *peer) connect() (established bool, err error) {
	ctx, cancel := context.WithTimeout(p.log.ctx, dialLimit)
	conn, other, err := p.log.dial(ctx, p.node, purposeMessages)
	cancel()
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer p.log.track(conn, other)()

	p.ended.Store(false)
	p.responded.renew()
	p.roundTrip.Store(0)
	p.mu.Lock()
	p.mu.incarnation = other.Incarnation
	p.mu.conn = conn
	link := p.mu.link
	p.mu.Unlock()

	// The reader and the writer each close the connection when they end, which ends the other.
	var reader sync.WaitGroup
	var readErr error
	reader.Go(func() {
		readErr = p.log.readMessages(conn, p.dispatch)
		close(link.broken)
		conn.Close() // ends a write
	})
	stop := context.AfterFunc(p.log.ctx, func() { conn.Close() })
	defer stop()
	var pings sync.WaitGroup
	pings.Go(func() { p.ping(link) })

	w := &writer{l: link, conn: conn, take: p.take}
	err = w.run()
	conn.Close()
	reader.Wait()
	pings.Wait()

	// If the reader ended first, the writer's error is only a consequence.
	if errors.Is(err, net.ErrClosed) && readErr != nil {
		return true, readErr
	}
	return true, err
}

// dispatch passes a response to its caller.
func (p *peer) dispatch(m *message) error {
	p.contact.Load().renew()
	p.responded.renew()
	switch m.kind {
	case kindPing:
		p.pong(m)
	case kindReply, kindBeatReply:
		p.answer(m.id, m)
	default:
		return fmt.Errorf("raftlog: response of unknown kind %d from %s", m.kind, p.node)
	}
	return nil
}

func (p *peer) answer(id uint64, m *message) {
	p.mu.Lock()
	r := p.mu.pending[id]
	delete(p.mu.pending, id)
	p.mu.Unlock()
	if r != nil {
		r.done(m, nil)
	}
}
