package routes

import (
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"nyala/raftlog/simnet"
)

func TestShutdownFinishesRequestsOfPeers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var work sync.WaitGroup
		defer work.Wait()
		ctx, cancel := context.WithCancel(t.Context())
		s, routes := Listen(ctx, &work, simnet.New(1).Host("n1").Listen(), 2, nil, slog.Default()), &Routes{}
		routes.peers.HandleFunc("/", func(http.ResponseWriter, *http.Request) { time.Sleep(time.Second) })
		s.Serve(routes)
		request := func(want string) {
			near, far := net.Pipe()
			s.AcceptPeer(far)
			io.WriteString(near, "GET / HTTP/1.0\r\n\r\n")
			if text, err := io.ReadAll(near); !strings.Contains(string(text), want) {
				t.Errorf("got %q, %v, want %s", text, err, want)
			}
		}
		work.Go(func() { request("200 OK") })
		synctest.Wait()
		work.Go(func() {
			s.ShutdownPeers(ctx)
			cancel()
		})
		synctest.Wait()
		request(`"stopping"`)
	})
}
