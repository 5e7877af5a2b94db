package raftlog

// Accepts connections and dispatches their requests.

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"nyala/internal/wait"
)

const (
	inboundMax = 1024 // inbound connections for Raft's messages; no other purpose takes their places
	filesMax   = 16   // files being sent
	callsMax   = 256  // calls from other nodes being served
)

// inbound is a connection that another node opened. Its reader goroutine decodes and dispatches
// requests, and never waits for their handlers. Its writer goroutine sends the responses.
type inbound struct {
	log  *Log
	conn net.Conn
	from hello
	peer admitted
	link *link
	once sync.Once

	// The last roster, and the detector's version when it was received. The reader owns both.
	contact *contact
	version uint64
}

// accept is the listener's goroutine. Log.Close ends it by closing the listener, and waits.
func (l *Log) accept() {
	pauses := wait.Doubling(5*time.Millisecond, time.Second)
	for {
		conn, err := l.o.Listener.Accept()
		if l.ctx.Err() != nil {
			if err == nil {
				conn.Close()
			}
			return
		}
		if err != nil {
			if errors.Is(err, net.ErrClosed) {
				return
			}
			// The process has most likely run out of file descriptors, which is temporary.
			pause := pauses.NextBackOff()
			l.logger.Warn("accept failed", "err", err, "pause", pause)
			l.pause(pause)
			continue
		}
		pauses.Reset()

		greeted := l.await(conn)
		l.wg.Go(func() { l.serve(conn, greeted) })
	}
}

// serve owns one connection that another node opened. It calls greeted after the handshake.
func (l *Log) serve(conn net.Conn, greeted func()) {
	handedOver := false // passed to Options.HTTP, which closes it
	defer func() {
		if !handedOver {
			conn.Close()
		}
	}()
	stop := context.AfterFunc(l.ctx, func() { conn.Close() })
	defer stop()

	limitWriteBuffer(conn)
	greeting, peer, err := l.acceptHandshake(conn)
	greeted()
	if err != nil {
		if rejected := (*RejectedError)(nil); !errors.As(err, &rejected) { // admit logs those, once
			l.logger.Warn("peer rejected", "remote", conn.RemoteAddr(), "err", err)
		}
		return
	}

	if greeting.purpose == purposeHTTP && l.o.HTTP != nil {
		handedOver = true
		l.o.HTTP(conn)
		return
	}
	if greeting.purpose == purposeFile {
		if err := l.sendFiles(conn); err != nil {
			l.logger.Info("file not sent", "peer", greeting.node, "err", err)
		}
		return
	}

	// A connection beyond the limit is closed, so that its dialler fails at once and backs off.
	select {
	case l.inbounds <- struct{}{}:
		defer func() { <-l.inbounds }()
	default:
		l.logger.Warn("connection rejected, too many are open", "remote", conn.RemoteAddr(), "open", inboundMax)
		return
	}

	// The node is evidently running, so this node's own connection to it need not back off.
	if p := l.knownPeer(greeting.node); p != nil {
		p.ended.Store(false)
		wait.Signal(p.back)
	}

	// Responses have a goroutine of their own, so that neither the reader nor a group waits for a
	// peer that reads slowly.
	c := &inbound{log: l, conn: conn, from: greeting, peer: peer, link: newLink()}
	untrack := l.track(conn, peer)
	var writing sync.WaitGroup
	writing.Go(func() {
		out := &writer{l: c.link, conn: conn}
		if err := out.run(); err != nil {
			c.close()
		}
	})
	err = l.readMessages(conn, c.dispatch)
	untrack()
	c.close()
	writing.Wait()

	l.logger.Info("peer left", "peer", greeting.node, "err", err)
	l.Connect(greeting.node) // detects whether its process has exited, so that its groups can elect new leaders
}

func (c *inbound) close() {
	c.once.Do(func() {
		close(c.link.broken)
		c.conn.Close()
	})
}

// readMessages passes each message of a connection to handle, until an error. If not even pings or
// their responses arrive, the connection is considered dead.
func (l *Log) readMessages(conn net.Conn, handle func(*message) error) error {
	f := &frameReader{r: bufio.NewReaderSize(conn, readBuffer)}
	for {
		if err := conn.SetReadDeadline(time.Now().Add(l.o.Timings.silence())); err != nil {
			return err
		}
		m, err := f.next()
		if err != nil {
			return err
		}
		if err := handle(m); err != nil {
			return err
		}
	}
}

// reply responds to request id. It never blocks: a peer that does not read its responses is
// disconnected.
func (c *inbound) reply(id uint64, meta []byte, parts ...[]byte) {
	c.put(&message{kind: kindReply, id: id, meta: meta, parts: parts})
}

func (c *inbound) put(m *message) {
	if c.link.put(m, true) != nil {
		c.close()
	}
}

// dispatch routes one request. An error is a protocol violation, and closes the connection.
func (c *inbound) dispatch(m *message) error {
	c.contact.renew()
	switch m.kind {
	case kindPing:
		c.ping(m)
		return nil
	case kindHeartbeats:
		return c.heartbeats(m)
	case kindAppend, kindInstall, kindVote, kindPreVote, kindTimeoutNow:
		return c.raft(m)
	case kindPropose, kindGather:
		return c.propose(m)
	case kindRead, kindParallelRead, kindTerm:
		return c.read(m)
	case kindCall:
		return c.call(m)
	default:
		return fmt.Errorf("raftlog: request of unknown kind %d from %s", m.kind, c.from.node)
	}
}

// group returns a local group, or nil if it is not running or the peer is gone.
func (c *inbound) group(id GroupID) *Group {
	if c.log.gone(c.from.node, c.from.incarnation) {
		return nil
	}
	return c.log.group(id)
}

// raft passes a request to the group named in its first field.
func (c *inbound) raft(m *message) error {
	d := &decoder{b: m.meta}
	id := GroupID(d.u64())
	r, err := decodeRequest(m, d)
	if err != nil {
		return err
	}
	g := c.group(id)
	if g == nil {
		c.reply(m.id, encodeStatus(statusUnavailable, fmt.Sprintf("no group %d on node %s", id, c.log.o.Node)))
		return nil
	}
	g.tr.receive(&received{rpc: r, from: c.from, body: m.parts, reply: func(meta []byte) { c.reply(m.id, meta) }})
	return nil
}

// propose queues a forwarded proposal. The response is sent once the entry is applied locally.
func (c *inbound) propose(m *message) error {
	d := &decoder{b: m.meta}
	id := GroupID(d.u64())
	if err := d.finish(); err != nil {
		return err
	}
	if len(m.parts) != 1 {
		return fmt.Errorf("raftlog: proposal from %s: %d parts, want 1", c.from.node, len(m.parts))
	}

	g := c.group(id)
	if g == nil {
		c.reply(m.id, encodeStatus(statusUnavailable, fmt.Sprintf("no group %d on node %s", id, c.log.o.Node)))
		return nil
	}

	// If the sender waits for the entry in its own replica, it is told of the commit at once. The
	// entry is examined now, because it belongs to the proposer once it is queued.
	sm, selective := g.sm.(interface{ Awaited(entry []byte) bool })
	awaited := !selective || sm.Awaited(m.parts[0])

	p := &proposal{data: m.parts[0], stamped: make(chan struct{})}
	if m.kind == kindGather {
		p.gathered = c.log.gather()
	}
	p.done = func(result []byte, err error) {
		switch {
		case err == nil:
			if awaited {
				g.tr.notifyOnceCommitted(serverID(c.from.node, c.from.incarnation), p.future.Index())
			}
			c.reply(m.id, append(encodeStatus(statusOK, ""), result...))
		case errors.Is(err, ErrUnknown):
			c.reply(m.id, encodeError(statusUnknown, err))
		default:
			c.reply(m.id, encodeError(statusUnavailable, err))
		}
	}

	if l := c.log; l.hasMemory(len(p.data)) {
		g.enqueue(p)
	} else {
		l.wg.Go(func() { // heartbeats on this connection must not wait
			l.awaitMemory(len(p.data), g.tr.closed)
			g.enqueue(p)
		})
	}
	return nil
}

// call serves a call from another node in its own goroutine. At most callsMax run at once.
func (c *inbound) call(m *message) error {
	d := &decoder{b: m.meta}
	method := d.u8()
	limit := time.Duration(d.u64())
	if err := d.finish(); err != nil {
		return err
	}
	var body []byte
	if len(m.parts) > 0 {
		body = m.parts[0]
	}

	l := c.log
	if l.o.Requests == nil {
		c.reply(m.id, encodeStatus(statusUnavailable, "node "+l.o.Node+" serves no calls"))
		return nil
	}

	// Waiting for a free slot would block the reader, and with it the heartbeats on this
	// connection.
	select {
	case l.calls <- struct{}{}:
	default:
		c.reply(m.id, encodeStatus(statusUnavailable, fmt.Sprintf("node %s is already serving %d calls", l.o.Node, callsMax)))
		return nil
	}

	l.wg.Go(func() {
		defer func() { <-l.calls }()
		ctx, cancel := context.WithTimeout(l.ctx, limit)
		defer cancel()
		answer, err := l.o.Requests(ctx, c.from.node, method, body)
		if err != nil {
			c.reply(m.id, encodeError(statusError, err))
			return
		}
		c.reply(m.id, encodeStatus(statusOK, ""), answer)
	})
	return nil
}

// DialHTTP opens a connection to a node's Options.HTTP.
func (l *Log) DialHTTP(ctx context.Context, node string) (net.Conn, error) {
	conn, _, err := l.dial(ctx, node, purposeHTTP)
	return conn, err
}

// dial opens a connection to a node and performs the handshake.
func (l *Log) dial(ctx context.Context, node string, p purpose) (net.Conn, admitted, error) {
	addr := l.o.Address(node)
	if addr == "" {
		return nil, admitted{}, fmt.Errorf("raftlog: node %s: no known address", node)
	}
	conn, err := l.o.Dial(ctx, addr)
	if err != nil {
		return nil, admitted{}, fmt.Errorf("raftlog: node %s at %s: %w", node, addr, err)
	}
	limitWriteBuffer(conn)
	stop := context.AfterFunc(ctx, func() { conn.Close() })
	peer, err := l.introduce(conn, node, p)
	if !stop() && err == nil {
		err = context.Cause(ctx)
	}
	if err != nil {
		conn.Close()
		return nil, admitted{}, fmt.Errorf("raftlog: node %s at %s: %w", node, addr, err)
	}
	return conn, peer, nil
}

// limitWriteBuffer keeps the kernel from queueing megabytes in front of a heartbeat.
func limitWriteBuffer(conn net.Conn) {
	if t, ok := conn.(interface{ SetWriteBuffer(int) error }); ok {
		// An error is harmless: with the default size, heartbeats only queue longer after entries.
		_ = t.SetWriteBuffer(512 << 10)
	}
}
