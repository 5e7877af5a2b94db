package raftlog

// Pings: they keep connections alive, measure round trips, and carry each node's report.

import (
	"bytes"
	"maps"
	"slices"
	"time"

	"nyala/raftlog/internal/tcpinfo"
)

// The conditions that the response to a ping may report.
const (
	pingSlow    = 1
	pingStarved = 2
)

// PeerState describes this node's connection to another one.
type PeerState struct {
	Silent    bool          // its next response is overdue, which a quick reconnection avoids
	Responds  bool          // it is connected, and not silent
	RoundTrip time.Duration // of the last ping; 0 if none has returned on this connection
	Losses    int64         // established connections that have ended
	Err       error         // why the last connection or dial ended; nil while connected

	// The kernel's statistics of the current connection. They are 0 unless the system is Linux.
	Sent, Resent int64         // TCP segments with data, and how many of them were retransmissions
	Jitter       time.Duration // the mean deviation of the network's round trips
}

// Peer returns the state of the connection to a node.
func (l *Log) Peer(node string) PeerState {
	p := l.knownPeer(node)
	if p == nil {
		return PeerState{Silent: true}
	}
	overdue := time.Since(p.responded.last()) >= l.o.Timings.ping()+l.silenceLimit()
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.incarnation == "" {
		return PeerState{Silent: overdue, Losses: p.mu.losses, Err: p.mu.err}
	}
	tcp := tcpinfo.Of(p.mu.conn) // it does not block
	return PeerState{Silent: overdue, Responds: !overdue, RoundTrip: time.Duration(p.roundTrip.Load()), Losses: p.mu.losses,
		Sent: tcp.Sent, Resent: tcp.Resent, Jitter: tcp.Jitter}
}

// PingInterval returns how often each connection is pinged.
func (l *Log) PingInterval() time.Duration { return l.o.Timings.ping() }

// SetReport sets what pings and their responses carry to the peers' Options.OnReport. A change is
// sent at once. The caller must not modify report afterwards.
func (l *Log) SetReport(report []byte) {
	if old := l.report.Swap(&report); old == nil || !bytes.Equal(*old, report) {
		l.pingAll()
	}
}

// pingMessage carries this node's position and report. Its id is the time, which the response repeats.
func (l *Log) pingMessage() *message {
	var e encoder
	e.position(l.position())
	return &message{kind: kindPing, id: uint64(time.Since(l.opened)), meta: l.appendReport(e.b)}
}

func (l *Log) appendReport(b []byte) []byte {
	if report := l.report.Load(); report != nil {
		return append(b, *report...)
	}
	return b
}

func (l *Log) pingAll() {
	l.mu.RLock()
	peers := slices.Collect(maps.Values(l.mu.peers))
	l.mu.RUnlock()
	for _, p := range peers {
		p.mu.Lock()
		link := p.mu.link
		connected := p.mu.incarnation != ""
		p.mu.Unlock()
		if connected {
			_ = link.put(l.pingMessage(), true) // if the queue is full, the next ping carries it
		}
	}
}

// ping sends pings until the connection ends, so that the read deadlines of both sides do not expire.
func (p *peer) ping(l *link) {
	ticker := time.NewTicker(p.log.o.Timings.ping())
	defer ticker.Stop()
	for l.put(p.log.pingMessage(), true) == nil {
		select {
		case <-ticker.C:
		case <-l.broken:
			return
		}
	}
}

// ping responds to a ping. The response has a report too, because this node may be unable to dial
// the sender.
func (c *inbound) ping(m *message) {
	l := c.log
	d := &decoder{b: m.meta}
	l.runs.note(c.peer.id(), d.position())
	var condition byte
	if l.Slow() {
		condition = pingSlow
	} else if l.Starved() {
		condition = pingStarved
	}
	if d.err == nil && len(d.b) > 0 {
		l.passReport(c.from.node, c.from.incarnation, d.b)
	}
	m.meta = l.appendReport([]byte{condition})
	c.put(m)
}

// pong reads the response to a ping.
func (p *peer) pong(m *message) {
	p.roundTrip.Store(int64(time.Since(p.log.opened)) - int64(m.id))
	p.slow.Store(len(m.meta) > 0 && m.meta[0] == pingSlow)
	p.starved.Store(len(m.meta) > 0 && m.meta[0] == pingStarved)
	if len(m.meta) > 1 {
		p.mu.Lock()
		incarnation := p.mu.incarnation
		p.mu.Unlock()
		p.log.passReport(p.node, incarnation, m.meta[1:])
	}
}

func (l *Log) passReport(node, incarnation string, report []byte) {
	if l.o.OnReport != nil && !l.gone(node, incarnation) {
		l.o.OnReport(node, report)
	}
}
