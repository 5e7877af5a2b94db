package raftlog

// Bounds the inbound connections that wait for their diallers.

import (
	"container/list"
	"net"
	"sync"
)

// waitingMax bounds the connections in a handshake, and those between two requests for files.
const waitingMax = 1024

// waitingConns are the inbound connections on which this node waits for the dialler. Beyond waitingMax,
// the one that has waited longest is closed, and its dialler connects again if it needs to. Rejecting the
// newest instead would let silent or idle connections lock out a node, because the purpose of a
// connection is unknown until its handshake.
type waitingConns struct {
	sync.Mutex
	conns list.List // of net.Conn, oldest first
}

// await counts a connection as waiting until done is called.
func (l *Log) await(conn net.Conn) (done func()) {
	w := &l.waiting
	var oldest net.Conn
	w.Lock()
	element := w.conns.PushBack(conn)
	if w.conns.Len() > waitingMax {
		oldest = w.conns.Remove(w.conns.Front()).(net.Conn)
	}
	w.Unlock()

	if oldest != nil {
		l.wg.Go(func() { oldest.Close() }) // with TLS, that writes to the connection
	}
	return func() {
		w.Lock()
		defer w.Unlock()
		w.conns.Remove(element) // has no effect if it was closed
	}
}
