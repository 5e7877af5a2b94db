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

// network is a proxy on the loopback interface between all nodes, and from them to Kafka. A caller
// says who it is and whom it wants, and gets one byte when it is connected. Only addresses that were
// given a name can be reached.
//
// A link that is cut tells nobody: bytes wait, and arrive when it is mended, as TCP sends them again.
// That holds for the last words of a process that was killed meanwhile, too.
type network struct {
	listener net.Listener
	mu       struct {
		sync.Mutex
		names  map[string]string // by address
		links  map[way]link
		mended chan struct{} // closed by mend
	}
}

type way struct{ from, to string }

// link is what happens on a way. The zero value is nothing.
type link struct {
	cut    bool // no bytes go this way
	walled bool // connections that are dialed this way carry nothing, as behind a firewall
	delay  time.Duration
}

// newNetwork runs until the end of the test.
func newNetwork(t *testing.T) *network {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	n := &network{listener: l}
	n.mu.names, n.mu.links, n.mu.mended = map[string]string{}, map[way]link{}, make(chan struct{})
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
		n.mend()
		work.Wait()
	})
	return n
}

func (n *network) address() string { return n.listener.Addr().String() }

func (n *network) name(name string, addresses ...string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, address := range addresses {
		n.mu.names[address] = name
	}
}

func (n *network) set(from, to string, l link) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if from != to {
		n.mu.links[way{from, to}] = l
	}
}

func (n *network) mend() {
	n.mu.Lock()
	defer n.mu.Unlock()
	clear(n.mu.links)
	close(n.mu.mended)
	n.mu.mended = make(chan struct{})
}

// travel waits until what was sent at a time has come along a way, in a connection that was dialed
// along the same or the opposite one.
func (n *network) travel(along, dialed way, sent time.Time) {
	n.mu.Lock()
	l, walled, mended := n.mu.links[along], n.mu.links[dialed].walled, n.mu.mended
	n.mu.Unlock()
	if l.cut || walled {
		<-mended
	}
	if l.delay > 0 {
		select {
		case <-time.After(time.Until(sent.Add(l.delay))):
		case <-mended:
		}
	}
}

func (n *network) serve(ctx context.Context, caller net.Conn) {
	defer caller.Close()
	defer context.AfterFunc(ctx, func() { caller.Close() })()
	var from, address string
	if _, err := fmt.Fscanln(caller, &from, &address); err != nil {
		return
	}
	n.mu.Lock()
	to, known := n.mu.names[address]
	n.mu.Unlock()
	if !known {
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

// packetsMax bounds what is on its way in one direction of a connection. Then the sender waits.
const packetsMax = 256

// carry brings bytes to the other side, and then the end of the connection.
func (n *network) carry(to, from net.Conn, along, dialed way) {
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
		_, _ = to.Write(p.bytes) // the other direction carries the news of a failure
	}
	to.Close()
}

// dial connects a node to an address through the proxy.
func dial(ctx context.Context, proxy, from, address string) (net.Conn, error) {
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

// TestNetwork: a fault holds bytes back on its way alone, and loses none.
func TestNetwork(t *testing.T) {
	n := newNetwork(t)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	n.name("b", l.Addr().String())
	a, err := dial(t.Context(), n.address(), "a", l.Addr().String())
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
	}{{link{cut: true}, a, b, true}, {link{cut: true}, b, a, false}, {link{walled: true}, b, a, true}, {link{delay: time.Hour}, a, b, true}} {
		n.set("a", "b", c.link)
		fmt.Fprint(c.from, "x")
		if c.held {
			if arrives(c.to, 50*time.Millisecond) {
				t.Fatalf("%+v: a byte came through", c.link)
			}
			n.mend()
		}
		if !arrives(c.to, time.Minute) {
			t.Fatalf("%+v: a byte was lost", c.link)
		}
	}
}
