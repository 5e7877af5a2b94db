package raftlog

// peer: the connection to another node.

import (
	"bufio"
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
	// errUnsent says of a request that it never left this node.
	errUnsent = errors.New("raftlog: request was not sent")
	// errConnectionLost says of a request that it may have arrived: the connection broke before its
	// answer.
	errConnectionLost = errors.New("raftlog: connection lost before the answer")
)

const (
	queuedBytesMax = 64 << 20 // of requests to one peer that wait for its connection or are being written
	dialLimit      = 3 * time.Second
	readBuffer     = 64 << 10
)

// peer owns the connection from this node to another one. All groups share it. The goroutine run
// dials when the first request comes, and writes. A reader goroutine lives as long as the
// connection, and run waits for it. After a failure run dials again with a jittered backoff, when
// the next request comes or, soon after a connection has ended, by itself.
//
// While a peer cannot be reached, requests fail at once with errUnsent and do not pile up: all
// callers try again.
type peer struct {
	log   *Log
	node  string
	wake  chan struct{} // capacity 1: a request came while there was no connection
	beats *time.Timer   // fires when the frame of heartbeats is due; each group has one under way at most
	back  chan struct{} // capacity 1: it has connected to this node, which ends a pause of run
	slow  atomic.Bool   // its last answer to a ping said that its disk is slow
	ended atomic.Bool   // its process has ended: it refused the last connection, and has sent nothing since
	mu    struct {
		sync.Mutex
		link        *link // nil: not connected and not dialling
		down        bool  // run pauses before it dials again
		incarnation string
		pending     map[uint64]*request
		next        uint64
		queued      int           // bytes of requests that are not written yet
		shrunk      chan struct{} // closed and replaced when queued shrinks
		heartbeats  []*message    // of this tick: each with the meta of one heartbeat
		due         time.Time     // when they go
	}
}

// request waits for its answer.
type request struct {
	size int
	sent bool                  // it was written to the connection
	done func(*message, error) // called once, must not block
}

func newPeer(l *Log, node string) *peer {
	p := &peer{log: l, node: node, wake: make(chan struct{}, 1), beats: time.NewTimer(time.Hour), back: make(chan struct{}, 1)}
	p.beats.Stop()
	p.mu.pending = map[uint64]*request{}
	p.mu.shrunk = make(chan struct{})
	return p
}

// send queues a request and returns its number. done is called once with the answer or an error.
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

// linkLocked makes the link that requests wait in until the connection stands, and wakes run.
func (p *peer) linkLocked() {
	if p.mu.link != nil {
		return
	}
	p.mu.link = newLink()
	select {
	case p.wake <- struct{}{}:
	default:
	}
}

// reserve waits until the queue has room for a large request. It returns false if abort is closed
// or the limit is over first.
func (p *peer) reserve(abort <-chan struct{}, limit time.Duration) bool {
	var timer *time.Timer
	for {
		p.mu.Lock()
		free, shrunk := p.mu.queued < queuedBytesMax, p.mu.shrunk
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

// backlog returns how many bytes wait to be written.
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
	pause := wait.Jittered(p.log.o.Timings.Heartbeat/10, 2*p.log.o.Timings.Heartbeat)
	var redialUntil time.Time // until then run dials by itself, to see whether the other process has ended
	for {
		select {
		case <-p.wake:
		case <-p.log.ctx.Done():
			p.drop(errUnsent)
			return
		}
		since := time.Now()
		stood, err := p.connect()
		stopped := p.log.ctx.Err() != nil
		p.drop(err)
		if stopped {
			return
		}
		switch {
		case stood:
			redialUntil = time.Now().Add(2 * p.log.o.Timings.Heartbeat)
		case errors.Is(err, syscall.ECONNREFUSED): // the machine is there, and nobody listens
			redialUntil = time.Time{}
			p.ended.Store(true)
			p.log.leaderEnded(p.node)
		}
		if time.Since(since) > 2*p.log.o.Timings.Heartbeat {
			pause.Reset()
		}
		wait := pause.NextBackOff()
		level := slog.LevelInfo
		if errors.Is(err, errRefused) {
			level = slog.LevelError
		}
		p.log.logger.Log(p.log.ctx, level, "peer connection ended", "peer", p.node, "err", err, "pause", wait)
		back := p.back
		if stood {
			back = nil // or two nodes whose connections break at once would hurry each other for ever
		}
		timer := time.NewTimer(wait)
		select {
		case <-back:
		case <-timer.C:
		case <-p.log.ctx.Done():
		}
		timer.Stop()
		p.mu.Lock()
		p.mu.down = false
		if time.Now().Before(redialUntil) {
			p.linkLocked()
		}
		p.mu.Unlock()
	}
}

// Connected tells whether this node has a connection to another one. Without one a request may wait for
// seconds: a machine that has no power refuses nothing.
func (l *Log) Connected(node string) bool {
	p := l.knownPeer(node)
	if p == nil {
		return false
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.mu.incarnation != ""
}

// redial connects to a node whose connection to this one has ended, unless there is a connection.
// If its process has ended too, that shows now, and what it led gets another leader.
func (l *Log) redial(node string) {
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

// drop ends the link: requests that never left fail with errUnsent, the others with
// errConnectionLost.
func (p *peer) drop(cause error) {
	p.mu.Lock()
	pending := p.mu.pending
	p.mu.pending = map[uint64]*request{}
	p.mu.link, p.mu.down, p.mu.incarnation = nil, true, ""
	p.mu.heartbeats = nil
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

// connect dials, shakes hands, and serves the connection until it ends. stood tells whether there
// was one.
func (p *peer) connect() (stood bool, err error) {
	ctx, cancel := context.WithTimeout(p.log.ctx, dialLimit)
	conn, other, err := p.log.dial(ctx, p.node, purposeMessages)
	cancel()
	if err != nil {
		return false, err
	}
	defer conn.Close()
	defer p.log.track(conn, other)()
	p.ended.Store(false)
	p.mu.Lock()
	p.mu.incarnation = other.Incarnation
	l := p.mu.link
	p.mu.Unlock()

	var reader sync.WaitGroup
	var readErr error
	reader.Go(func() {
		readErr = p.read(conn)
		close(l.broken)
	})
	stop := context.AfterFunc(p.log.ctx, func() { conn.Close() })
	defer stop()
	var pings sync.WaitGroup
	pings.Go(func() { p.ping(l) })
	p.tick()
	w := &writer{l: l, conn: conn, take: p.take}
	err = w.run(p.beats.C, p.tick)
	conn.Close()
	reader.Wait()
	pings.Wait()
	if errors.Is(err, net.ErrClosed) && readErr != nil {
		return true, readErr
	}
	return true, err
}

// ping sends pings, so that the read deadlines of both sides do not expire.
func (p *peer) ping(l *link) {
	ticker := time.NewTicker(p.log.o.Timings.ping())
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if l.put(p.log.pingMessage(), true) != nil {
				return
			}
		case <-l.broken:
			return
		}
	}
}

// read hands the answers to those who wait for them. If even pings are not answered, the connection
// is dead although it is open.
func (p *peer) read(conn net.Conn) error {
	f := &frameReader{r: bufio.NewReaderSize(conn, readBuffer)}
	for {
		if err := conn.SetReadDeadline(time.Now().Add(p.log.o.Timings.silence())); err != nil {
			return err
		}
		m, err := f.next()
		if err != nil {
			return err
		}
		switch m.kind {
		case kindPing:
			p.slow.Store(len(m.meta) == 1 && m.meta[0] == 1)
		case kindReply:
			p.answer(m.id, m)
		case kindBeatReply:
			if err := p.beatReplies(m); err != nil {
				return err
			}
		default:
			return fmt.Errorf("raftlog: answer of kind %d from %s is not known", m.kind, p.node)
		}
	}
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
