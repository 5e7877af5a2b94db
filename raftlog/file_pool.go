package raftlog

// Idle file connections, which the next file from the same node reuses.

import (
	"context"
	"net"
	"slices"
	"sync"
	"time"
)

const (
	fileIdleMax = 5 * time.Second // covers the sync between two files of a replica
	fileAgeMax  = time.Minute     // the sender then requires a new handshake, which checks the peer again
)

// filePool saves each file a dial, a handshake and TCP's slow start. It holds no more connections than
// were in use at once.
type filePool struct {
	mu struct {
		sync.Mutex
		idle []*idleConn
	}
}

type idleConn struct {
	net.Conn
	node   string
	cancel context.CancelFunc // ends the wait for its expiry
}

// put keeps a connection for fileIdleMax, or until ctx is done.
func (p *filePool) put(ctx context.Context, node string, conn net.Conn) {
	ctx, cancel := context.WithTimeout(ctx, fileIdleMax)
	c := &idleConn{conn, node, cancel}
	p.mu.Lock()
	p.mu.idle = append(p.mu.idle, c)
	p.mu.Unlock()
	context.AfterFunc(ctx, func() {
		if p.remove(func(other *idleConn) bool { return other == c }) != nil {
			conn.Close()
		}
	})
}

// take returns an idle connection to a node, or nil.
func (p *filePool) take(node string) net.Conn {
	return p.remove(func(c *idleConn) bool { return c.node == node })
}

func (p *filePool) remove(match func(*idleConn) bool) net.Conn {
	p.mu.Lock()
	defer p.mu.Unlock()
	i := slices.IndexFunc(p.mu.idle, match)
	if i < 0 {
		return nil
	}
	c := p.mu.idle[i]
	p.mu.idle = slices.Delete(p.mu.idle, i, i+1)
	c.cancel()
	return c.Conn
}
