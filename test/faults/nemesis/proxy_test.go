//go:build external

package nemesis

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"
)

// proxy relays all connections between nodes, and from them to Kafka, on the loopback interface. A
// caller sends its name and the target, and receives one byte when it is connected. Only named
// addresses can be reached.
//
// A blocked link reports no error: bytes are delayed until it is repaired, as with TCP
// retransmission. That includes the last bytes of a process that was killed in the meantime.
type proxy struct {
	*network
	listener net.Listener
}

// newProxy runs until the end of the test.
func newProxy(t *testing.T, of *network) *proxy {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := &proxy{of, l}
	var work sync.WaitGroup
	work.Go(func() {
		for {
			caller, err := l.Accept()
			if err != nil {
				return
			}
			work.Go(func() { n.serve(t.Context(), caller) })
		}
	})
	t.Cleanup(func() {
		l.Close()
		n.repair()
		work.Wait()
	})
	return n
}

func (n *proxy) testHost() string { return loopback }

func (n *proxy) place(*node) error { return nil }

func (n *proxy) proxyAddress() string { return n.listener.Addr().String() }

// travel waits until data sent at the given time has crossed the link.
func (n *proxy) travel(along, dialed way, sent time.Time) {
	l, repaired := n.linkOf(along, dialed)
	if l.blocked {
		<-repaired
	}
	if l.delay > 0 {
		select {
		case <-time.After(time.Until(sent.Add(l.delay))):
		case <-repaired:
		}
	}
}

func (n *proxy) serve(ctx context.Context, caller net.Conn) {
	defer caller.Close()
	defer context.AfterFunc(ctx, func() { caller.Close() })()
	var from, address string
	if _, err := fmt.Fscanln(caller, &from, &address); err != nil {
		return
	}
	to := n.nameOf(address)
	if to == "" {
		return
	}
	forth, back := way{from, to}, way{to, from}
	n.travel(forth, forth, time.Now())
	n.travel(back, forth, time.Now())
	called, err := (&net.Dialer{}).DialContext(ctx, "tcp", address)
	if err != nil {
		return
	}
	defer called.Close()
	if _, err := caller.Write([]byte{1}); err != nil {
		return
	}
	var both sync.WaitGroup
	both.Go(func() { n.carry(called, caller, forth, forth) })
	n.carry(caller, called, back, forth)
	both.Wait()
}

// packetsMax bounds the data in flight in one direction of a connection. Beyond that, the sender
// blocks.
const packetsMax = 256

// carry forwards bytes, and then the end of the connection, to the other side.
func (n *proxy) carry(to, from net.Conn, along, dialed way) {
	type packet struct {
		bytes []byte
		sent  time.Time
	}
	packets := make(chan packet, packetsMax)
	go func() {
		defer close(packets)
		for buffer := make([]byte, 32<<10); ; {
			size, err := from.Read(buffer)
			packets <- packet{bytes.Clone(buffer[:size]), time.Now()}
			if err != nil {
				return
			}
		}
	}()
	for p := range packets {
		n.travel(along, dialed, p.sent)
		_, _ = to.Write(p.bytes) // the other direction reports a failure
	}
	to.Close()
}

// dial connects a node to an address through the proxy, if there is one.
func dial(ctx context.Context, proxy, from, address string) (net.Conn, error) {
	if proxy == "" {
		return (&net.Dialer{}).DialContext(ctx, "tcp", address)
	}
	conn, err := (&net.Dialer{}).DialContext(ctx, "tcp", proxy)
	if err != nil {
		return nil, err
	}
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if _, err = fmt.Fprintln(conn, from, address); err == nil {
		_, err = io.ReadFull(conn, make([]byte, 1))
	}
	if err != nil {
		conn.Close()
		return nil, &net.OpError{Op: "dial", Net: "tcp", Err: cmp.Or[error](ctx.Err(), syscall.ECONNREFUSED)}
	}
	return conn, nil
}

// TestProxy: a fault delays bytes only in its own direction, and loses none.
func TestProxy(t *testing.T) {
	n := newProxy(t, newNetwork())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	n.name("b", l.Addr().String())
	a, err := dial(t.Context(), n.proxyAddress(), "a", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	defer a.Close()
	b, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	arrives := func(at net.Conn, within time.Duration) bool {
		at.SetReadDeadline(time.Now().Add(within))
		_, err := at.Read(make([]byte, 1))
		return err == nil
	}
	for _, c := range []struct {
		link     link // from a to b
		from, to net.Conn
		held     bool
	}{{link{blocked: true}, a, b, true}, {link{blocked: true}, b, a, false}, {link{walled: true}, b, a, true},
		{link{delay: time.Hour}, a, b, true}} {
		n.set("a", "b", c.link)
		fmt.Fprint(c.from, "x")
		if c.held {
			if arrives(c.to, 50*time.Millisecond) {
				t.Fatalf("%+v: a byte came through", c.link)
			}
			n.repair()
		}
		if !arrives(c.to, time.Minute) {
			t.Fatalf("%+v: a byte was lost", c.link)
		}
	}
}
