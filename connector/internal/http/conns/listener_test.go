package conns

import (
	"bufio"
	"context"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/http"
	"os"
	"testing"
	"testing/synctest"
	"time"

	"nyala/raftlog/simnet"
)

// serve starts a server with n connections in a bubble, and returns a function that sends text on a
// new connection.
func serve(t *testing.T, n int, h http.HandlerFunc) (send func(text string) net.Conn) {
	_, send = listen(t, n, h)
	return send
}

// listen is serve, and also returns the listener.
func listen(t *testing.T, n int, h http.HandlerFunc) (_ *Listener, send func(text string) net.Conn) {
	network := simnet.New(1)
	server := &http.Server{Handler: h}
	limiter := Limit(server, network.Host("server").Listen(), n)
	limiter.IsWrite = func(r *http.Request) bool { return r.Method == http.MethodPost }
	var l net.Listener = limiter
	if useTLS {
		l = DetectTLS(l, serverTLS)
	}
	go server.Serve(l)
	t.Cleanup(func() { server.Close() })
	return limiter, func(text string) net.Conn {
		c, err := network.Host("client").Dial(context.Background(), "server")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if useTLS {
			c = tls.Client(c, clientTLS)
		}
		c.SetReadDeadline(time.Now().Add(2 * stallGrace)) // for the handshake
		io.WriteString(c, text)
		c.SetReadDeadline(time.Time{})
		return c
	}
}

const (
	get      = "GET / HTTP/1.1\r\nHost: x\r\n\r\n"
	getLarge = "GET /large HTTP/1.1\r\nHost: x\r\n\r\n"
	halfPost = "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 4\r\n\r\nab"
)

func answer(w http.ResponseWriter, r *http.Request) {
	if r.URL.Path == "/large" {
		w.Write(make([]byte, 1<<20))
	}
}

// closedWithin reads what the server has sent, and reports whether the connection ends in time.
func closedWithin(c net.Conn, d time.Duration) bool {
	c.SetReadDeadline(time.Now().Add(d))
	_, err := io.Copy(io.Discard, c)
	return !errors.Is(err, os.ErrDeadlineExceeded)
}

func answeredWithin(c net.Conn, d time.Duration) bool {
	c.SetReadDeadline(time.Now().Add(d))
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	return err == nil && res.StatusCode == http.StatusOK
}

func TestStalledClientsAreClosed(t *testing.T) {
	for name, request := range map[string]string{"answer": getLarge, "ignored body": halfPost} {
		synctest.Test(t, func(t *testing.T) {
			c := serve(t, 4, answer)(request)
			time.Sleep(StallTimeout + 2*writePoll)
			if !closedWithin(c, time.Second) {
				t.Errorf("%s: the stalled connection is still open", name)
			}
		})
	}
}

// Neither a slow client nor a slow handler is a stall.
func TestSlowRequestsFinish(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := serve(t, 4, func(w http.ResponseWriter, r *http.Request) {
			body, err := io.ReadAll(r.Body)
			time.Sleep(3 * StallTimeout)
			if err != nil || string(body) != "abcd" || r.Context().Err() != nil {
				t.Errorf("got body %q, %v, %v", body, err, r.Context().Err())
			}
			w.Write(make([]byte, 1<<20))
		})(halfPost)
		for _, b := range []string{"c", "d"} {
			time.Sleep(StallTimeout - time.Second)
			io.WriteString(c, b)
		}
		res, err := http.ReadResponse(bufio.NewReader(c), nil)
		total := int64(0)
		for n := int64(0); err == nil; total += n {
			time.Sleep(StallTimeout - 2*writePoll)
			n, err = io.CopyN(io.Discard, res.Body, 128<<10)
		}
		if err != io.EOF || total != 1<<20 {
			t.Errorf("got %d bytes, %v", total, err)
		}
	})
}

func TestIdleConnectionsAreEvicted(t *testing.T) {
	for name, request := range map[string]string{"silent": "", "idle": get, "half a header": get[:9], "body": halfPost,
		"answer": getLarge} {
		synctest.Test(t, func(t *testing.T) {
			send := serve(t, 2, answer)
			first := send(request)
			time.Sleep(100 * time.Millisecond)
			second := send(request)
			time.Sleep(100 * time.Millisecond)
			if !answeredWithin(send(get), stallGrace+2*writePoll) {
				t.Errorf("%s: a new client is locked out", name)
			}
			if !closedWithin(first, time.Second) || closedWithin(second, time.Second) {
				t.Errorf("%s: want only the first connection closed", name)
			}
		})
	}
}

func TestBusyConnectionsMakeNewOnesWait(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		finish := make(chan struct{})
		send := serve(t, 1, func(_ http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/large" {
				<-finish
			}
		})
		busy := send(getLarge)
		time.Sleep(time.Second)
		next := send(get)
		if answeredWithin(next, time.Minute) {
			t.Error("two connections are served, want one")
		}
		close(finish)
		if !answeredWithin(busy, time.Second) || !answeredWithin(next, time.Second) {
			t.Error("a request is lost")
		}
	})
}
