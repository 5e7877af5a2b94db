package raftlog

// The sending side of a connection: urgent messages overtake large ones.

import (
	"errors"
	"net"
	"sync"
	"time"

	"nyala/internal/wait"
)

const (
	queuedMessagesMax = 1 << 17 // in each queue; a group has only a few messages in flight
	writeBatch        = 256 << 10
	writeBufsMax      = 256
	writeDeadline     = 10 * time.Second // a peer that reads nothing for this long is disconnected
)

var errLinkFull = errors.New("raftlog: connection: send queue is full")

// link is the sending side of a connection. It has two queues. Urgent messages are sent before the
// next chunk of a bulk message, so they wait for at most one write of writeBatch bytes.
type link struct {
	ready  chan struct{} // capacity 1: a message was queued
	broken chan struct{} // closed when the connection ends
	mu     struct {
		sync.Mutex
		urgent []*message // messages without parts: heartbeats, votes, responses
		bulk   []*message // messages with parts, and those that must stay in order with them
	}
}

func newLink() *link { return &link{ready: make(chan struct{}, 1), broken: make(chan struct{})} }

// put queues a message without blocking. Only a message without parts can be urgent, because it may
// be sent between the chunks of another.
func (l *link) put(m *message, urgent bool) error {
	l.mu.Lock()
	q := &l.mu.bulk
	if urgent && len(m.parts) == 0 {
		q = &l.mu.urgent
	}
	if len(*q) >= queuedMessagesMax {
		l.mu.Unlock()
		return errLinkFull
	}
	*q = append(*q, m)
	l.mu.Unlock()
	wait.Signal(l.ready)
	return nil
}

// next dequeues an urgent message, or else a bulk message if the caller accepts one. It returns nil
// if there is none.
func (l *link) next(bulk bool) (m *message) {
	l.mu.Lock()
	defer l.mu.Unlock()
	q := &l.mu.urgent
	if len(*q) == 0 && bulk {
		q = &l.mu.bulk
	}
	if len(*q) > 0 {
		m = (*q)[0]
		(*q)[0] = nil
		*q = (*q)[1:]
	}
	return m
}

// writer writes the queued messages to a connection.
type writer struct {
	l    *link
	conn net.Conn
	take func(*message) bool // called when a message leaves the queue; false drops it
	cur  *chunker
	bufs net.Buffers
	size int
}

// run writes until the link is broken or a write fails. It does not close the connection.
func (w *writer) run() error {
	for {
		select {
		case <-w.l.ready:
		case <-w.l.broken:
			return net.ErrClosed
		}
		for w.fill(); w.size > 0; w.fill() {
			if err := w.flush(); err != nil {
				return err
			}
		}
	}
}

// fill collects the buffers for one write, urgent messages first.
func (w *writer) fill() {
	for w.size < writeBatch && len(w.bufs) < writeBufsMax {
		if m := w.l.next(w.cur == nil); m != nil {
			w.begin(m)
			continue
		}
		if w.cur == nil {
			return
		}
		var n int
		w.bufs, n = w.cur.next(w.bufs)
		w.size += n
		if w.cur.done() {
			w.cur = nil
		}
	}
}

func (w *writer) begin(m *message) {
	if w.take != nil && !w.take(m) {
		return
	}
	b := m.startFrame()
	w.bufs = append(w.bufs, b)
	w.size += len(b)
	if m.partBytes() > 0 {
		w.cur = &chunker{m: m}
	}
}

func (w *writer) flush() error {
	if err := w.conn.SetWriteDeadline(time.Now().Add(writeDeadline)); err != nil {
		return err
	}
	err := writeBuffers(w.conn, w.bufs)
	clear(w.bufs[:cap(w.bufs)])
	w.bufs = w.bufs[:0]
	w.size = 0
	return err
}

// writeBuffers writes with one system call. net.Buffers does that only for a bare socket, so a TLS
// connection brings its own method.
func writeBuffers(conn net.Conn, bufs net.Buffers) error {
	if joining, ok := conn.(interface{ WriteBuffers(net.Buffers) error }); ok {
		return joining.WriteBuffers(bufs)
	}
	_, err := bufs.WriteTo(conn)
	return err
}
