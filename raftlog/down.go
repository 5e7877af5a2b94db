package raftlog

// Nodes for which no request should wait. A wrong verdict only fails or repeats a request.

import (
	"context"
	"errors"
	"fmt"
	"net"
	"syscall"
	"time"
)

// Down returns why a node is known to be down, or nil: its last connection or dial timed out, and it
// has not connected to this one. Other failures, such as ECONNREFUSED, cost no time to repeat.
func (l *Log) Down(node string) error {
	err := l.Peer(node).Err
	timeout, ok := errors.AsType[net.Error](err)
	silent := (ok && timeout.Timeout()) || errors.Is(err, context.DeadlineExceeded) || errors.Is(err, syscall.EHOSTUNREACH)
	if !silent || l.connectedFrom(node) {
		return nil
	}
	l.Connect(node) // as the request would have
	return fmt.Errorf("it does not respond: %v", err)
}

var (
	errOverdue  = errors.New("it does not respond to pings")
	errReplaced = errors.New("another node has become the leader")
)

// lostLeader returns why a node, which was taken for a group's leader, is not worth waiting for, or nil.
// A former leader that is well is worth it, because only it can report the outcome of a proposal.
func (l *Log) lostLeader(id GroupID, node string) error {
	p := l.knownPeer(node)
	g := l.group(id)
	switch {
	case p == nil:
		return nil
	case g != nil:
		leader, known := g.Leader()
		if known && leader != node && (p.slow.Load() || time.Since(p.responded.last()) >= l.o.Timings.Heartbeat) {
			return errReplaced
		}
	case l.Connected(node) && !l.Peer(node).Responds:
		return errOverdue
	}
	return l.Down(node)
}

// recheck is how often a waiting request calls lostLeader.
func (t Timings) recheck() time.Duration { return t.Heartbeat / 5 }
