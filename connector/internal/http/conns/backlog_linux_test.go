package conns

import (
	"io"
	"net"
	"net/http"
	"runtime"
	"sync"
	"testing"
)

func TestShutdownServesTheBacklog(t *testing.T) {
	socket, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	server := &http.Server{Handler: http.HandlerFunc(echo)}
	defer server.Close()
	l := Limit(server, socket, 1)
	var waiting []net.Conn
	var work sync.WaitGroup
	defer work.Wait()
	for len(waiting) < 500 {
		c, err := net.Dial("tcp", l.Addr().String())
		if err != nil {
			break
		}
		defer c.Close()
		io.WriteString(c, halfPost+"cd")
		waiting = append(waiting, c)
		if len(waiting) == 3 {
			work.Go(func() { l.Shutdown(t.Context()) })
		}
		runtime.Gosched()
	}
	if len(waiting) == 500 {
		t.Error("new connections are not rejected")
	}
	go server.Serve(l)
	for _, c := range waiting {
		wantResponse(t, c, http.StatusOK, "abcd")
	}
}
