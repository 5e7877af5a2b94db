package routes

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"nyala/connector/web"
)

func TestErrorsInMidStreamAreCounted(t *testing.T) {
	const http11 = "HTTP/1.1\r\nHost: n1\r\nConnection: close"
	for _, c := range []struct{ name, path, protocol, want string }{
		{"complete", "/", http11, ""},
		{"aborted", "/fail", http11, "aborted"},
		{"trailer", "/fail", http11 + "\r\nTE: trailers", "aborted"},
		{"reset", "/fail", "HTTP/1.0", "aborted"},
		{"panic", "/panic", http11, "aborted"},
		{"client leaves", "/wait", http11, "cancelled"},
	} {
		t.Run(c.name, func(t *testing.T) {
			registry, flushed, ended := prometheus.NewRegistry(), make(chan error, 1), make(chan struct{})
			measured := newRequestMetrics(registry).measure("/", http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				answer := web.NewAnswer(&quorumWatch{ResponseWriter: w, request: r}, r)
				fmt.Fprintln(answer, "a row")
				flushed <- http.NewResponseController(answer).Flush()
				switch r.URL.Path {
				case "/":
					return
				case "/panic":
					panic(http.ErrAbortHandler)
				case "/wait":
					<-r.Context().Done()
				}
				_ = answer.Fail(errors.New("a disk has failed"))
			}))
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				defer close(ended)
				measured.ServeHTTP(w, r)
			}))
			defer server.Close()
			conn, err := net.Dial("tcp", server.Listener.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			fmt.Fprintf(conn, "GET %s %s\r\n\r\n", c.path, c.protocol)
			if err := <-flushed; err != nil {
				t.Fatal(err)
			}
			if c.path == "/wait" {
				conn.Close()
			} else if _, err := io.ReadAll(conn); (err != nil) != (c.name == "reset") {
				t.Errorf("reading the response: got the error %v", err)
			}
			<-ended
			families, err := registry.Gather()
			got := ""
			for _, f := range families {
				if strings.Contains(f.GetName(), "errors") {
					got = f.Metric[0].Label[1].GetValue()
				}
			}
			if err != nil || len(families) < 2 || got != c.want {
				t.Errorf("got the status %q in %d metrics and the error %v, want %q", got, len(families), err, c.want)
			}
		})
	}
}

func BenchmarkMeasure(b *testing.B) {
	h := newRequestMetrics(prometheus.NewRegistry()).measure("/", http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	w, r := httptest.NewRecorder(), httptest.NewRequest(http.MethodGet, "/", nil)
	b.ReportAllocs()
	for b.Loop() {
		h.ServeHTTP(w, r)
	}
}
