package conns

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"sync"
	"testing"
	"testing/synctest"

	"nyala/connector/web"
	"nyala/raftlog/simnet"
)

// serverTLS borrows the certificate of package httptest.
var serverTLS = sync.OnceValue(func() *tls.Config {
	s := httptest.NewTLSServer(nil)
	defer s.Close()
	return s.TLS
})

var clientTLS = &tls.Config{InsecureSkipVerify: true}

// useTLS makes serve use TLS.
var useTLS bool

func TestLimitsHoldWithTLS(t *testing.T) {
	serverTLS() // outside of the bubbles
	useTLS = true
	defer func() { useTLS = false }()
	t.Run("stalled", TestStalledClientsAreClosed)
	t.Run("slow", TestSlowRequestsFinish)
	t.Run("idle", TestIdleConnectionsAreEvicted)
	t.Run("shutdown", TestShutdownRespondsToEveryWrite)
	t.Run("bounded shutdown", TestShutdownIsBounded)
}

func TestTruncatedResponseNeverLooksCompleteWithTLS(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		a := web.NewAnswer(w, r)
		a.Write(make([]byte, 1<<16))
		if r.URL.Path == "/cut" {
			a.Fail(errors.New("a tablet is gone"))
		}
	})}
	defer server.Close()
	go server.Serve(DetectTLS(Limit(server, l, 4), serverTLS))
	silent, err := net.Dial("tcp", l.Addr().String()) // must not block the others
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	for _, path := range []string{"/cut", "/complete"} {
		c, err := tls.Dial("tcp", l.Addr().String(), clientTLS)
		if err != nil {
			t.Fatal(err)
		}
		io.WriteString(c, "GET "+path+" HTTP/1.0\r\n\r\n")
		if text, err := io.ReadAll(c); (err != nil) != (path == "/cut") {
			t.Errorf("%s: got %d bytes and the error %v", path, len(text), err)
		}
		c.Close()
	}
}

type countedConn struct {
	net.Conn
	writes int
}

func (c *countedConn) Write(b []byte) (int, error) { c.writes++; return c.Conn.Write(b) }

func TestPeersJoinRecordsIntoOneWrite(t *testing.T) {
	serverTLS()
	synctest.Test(t, func(t *testing.T) {
		network, received := simnet.New(1), make(chan int64)
		l := DetectTLS(network.Host("server").Listen(), serverTLS)
		defer l.Close()
		go func() {
			c, _ := l.Accept()
			defer c.Close()
			n, _ := io.Copy(io.Discard, c)
			received <- n
		}()
		inner, _ := network.Host("client").Dial(t.Context(), "server")
		socket := &countedConn{Conn: inner}
		c, err := ClientTLS(t.Context(), socket, clientTLS)
		if err != nil {
			t.Fatal(err)
		}
		socket.writes = 0
		err = errors.Join(c.(*tlsConn).WriteBuffers(net.Buffers{make([]byte, 10), make([]byte, 100_000)}), c.Close())
		if n := <-received; err != nil || n != 100_010 || socket.writes != 1 {
			t.Errorf("got %d bytes in %d writes, %v", n, socket.writes, err)
		}
	})
}
