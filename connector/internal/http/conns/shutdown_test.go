package conns

import (
	"bufio"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"nyala/connector/web"
)

func wantResponse(t *testing.T, c net.Conn, status int, text string) {
	t.Helper()
	res, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		t.Fatalf("got %v, want status %d", err, status)
	}
	if body, err := io.ReadAll(res.Body); err != nil || res.StatusCode != status || !res.Close || !strings.Contains(string(body), text) {
		t.Errorf("got %+v, %q, %v, want status %d, %q and Connection: close", res, body, err, status, text)
	}
}

func echo(w http.ResponseWriter, r *http.Request) {
	if body, err := io.ReadAll(r.Body); err != nil {
		web.WriteError(w, r, slog.Default(), err)
	} else {
		w.Write(body)
	}
}

func TestShutdownRespondsToEveryWrite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var served atomic.Int32
		l, send := listen(t, 8, func(w http.ResponseWriter, r *http.Request) {
			served.Add(1)
			echo(w, r)
		})
		idle, slow, stalled := send(get), send(halfPost), send(halfPost)
		answeredWithin(idle, time.Hour)
		time.Sleep(busyGrace)
		fresh := send("")
		time.Sleep(time.Second)
		reused, late := send(get), send(get)
		answeredWithin(late, time.Hour)
		answeredWithin(reused, time.Hour)
		var work sync.WaitGroup
		defer work.Wait()
		work.Go(func() { l.Shutdown(t.Context()) })
		time.Sleep(2 * ShutdownPoll)
		for _, part := range []string{halfPost, "cd"} {
			for _, c := range []net.Conn{idle, fresh, reused} {
				if _, err := io.WriteString(c, part); err != nil {
					t.Error(err)
				}
			}
			time.Sleep(2 * roundTrip)
		}
		wantResponse(t, idle, http.StatusRequestTimeout, `"not_ready"`)
		wantResponse(t, fresh, http.StatusOK, "abcd")
		wantResponse(t, reused, http.StatusOK, "abcd")
		time.Sleep(time.Second)
		io.WriteString(late, get)
		wantResponse(t, late, http.StatusOK, "")
		time.Sleep(2 * ReadGrace)
		io.WriteString(slow, "cd")
		if !answeredWithin(slow, time.Second) {
			t.Error("a slow upload is lost")
		}
		wantResponse(t, stalled, http.StatusServiceUnavailable, `"not_ready"`)
		if served.Load() != 8 {
			t.Errorf("%d requests were served, want 8, without the one that got 408", served.Load())
		}
	})
}

func TestShutdownIsBounded(t *testing.T) {
	for request, want := range map[string]time.Duration{"": 0, get: 0, get[:9]: 0, getLarge: ReadGrace, halfPost + "cd": WriteGrace} {
		synctest.Test(t, func(t *testing.T) {
			l, send := listen(t, 2, func(w http.ResponseWriter, r *http.Request) {
				if n, _ := io.Copy(io.Discard, r.Body); n > 0 {
					<-r.Context().Done()
				}
				answer(w, r)
			})
			c := send(request)
			time.Sleep(busyGrace)
			began := time.Now()
			l.Shutdown(t.Context())
			if took := time.Since(began); took < want || took > want+2*roundTrip || !closedWithin(c, time.Second) {
				t.Errorf("%q: took %s, want %s and a closed connection", request, took, want)
			}
		})
	}
}

func TestShutdownOfBusyNodeServesOldConnections(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, send := listen(t, 2, echo)
		pooled := send(get)
		answeredWithin(pooled, time.Hour)
		time.Sleep(time.Minute)
		answeredWithin(send(halfPost+"cd"), time.Hour)
		time.AfterFunc(time.Second, func() { io.WriteString(pooled, halfPost+"cd") })
		l.Shutdown(t.Context())
		wantResponse(t, pooled, http.StatusOK, "abcd")
	})
}
