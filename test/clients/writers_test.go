//go:build foreign

package clients

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/internal/launch"
)

type event struct {
	Writer string
	ID     int
}

// consumer counts the events and deletes them. An upsert that is applied twice is invisible in a
// table, but here its row comes back and is counted again.
type consumer struct {
	*site
	sync.Mutex
	counts   map[event]int
	sequence int
	hanging  atomic.Int64 // the number of a frozen node, or 0
}

func (c *consumer) send(method string, query url.Values, body []byte) (text []byte, err error) {
	turn := 0
	err = c.nodes.Await(c.t.Context(), time.Minute, 20*time.Millisecond, func(ctx context.Context) error {
		turn++
		if turn%3+1 == int(c.hanging.Load()) {
			turn++
		}
		client := api.Client{Server: c.addresses[turn%3], TLS: true, Token: c.tokens["consumer"],
			HTTP: &http.Client{Transport: c.transport, Timeout: 5 * time.Second}}
		res, err := client.Send(ctx, method, "/api/v1/tables/events/rows", query, "", bytes.NewReader(body))
		if err == nil {
			defer res.Body.Close()
			text, err = io.ReadAll(res.Body)
		}
		return err
	})
	return text, err
}

func (c *consumer) consume(t *testing.T) {
	c.Lock()
	defer c.Unlock()
	rows, err := c.send(http.MethodGet, nil, nil)
	for line := range bytes.Lines(rows) {
		var e event
		if err == nil {
			err = json.Unmarshal(line, &e)
		}
		c.counts[e]++
	}
	c.sequence++
	if err == nil && len(rows) > 0 {
		_, err = c.send(http.MethodPost, url.Values{"op": {"delete"}, "source": {"consumer"}, "sequence": {strconv.Itoa(c.sequence)}}, rows)
	}
	if err != nil {
		t.Error(err)
	}
}

// proxies returns a proxy for each node, which requires a client certificate. If after returns false,
// the response is lost.
func (s *site) proxies(t *testing.T, after func(*http.Request, *httptest.ResponseRecorder) bool) (addresses []string) {
	for _, address := range s.addresses {
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: address})
		proxy.Transport, proxy.ErrorLog = s.transport, log.New(io.Discard, "", 0)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			got := httptest.NewRecorder()
			proxy.ServeHTTP(got, r)
			if !after(r, got) {
				panic(http.ErrAbortHandler)
			}
			w.WriteHeader(got.Code)
			got.Body.WriteTo(w)
		}))
		server.TLS = &tls.Config{Certificates: s.tls.Certificates, ClientCAs: s.tls.RootCAs, ClientAuth: tls.RequireAndVerifyClientCert}
		server.Config.ErrorLog = proxy.ErrorLog
		server.StartTLS()
		t.Cleanup(server.Close)
		addresses = append(addresses, server.URL)
	}
	return addresses
}

func (s *site) checkWriters(t *testing.T) {
	c := &consumer{site: s, counts: map[event]int{}}
	for _, language := range languages {
		t.Run(language+" put", func(t *testing.T) { c.checkPuts(t, language) })
		t.Run(language+" writer", func(t *testing.T) { c.checkWriter(t, language) })
	}
}

// checkPuts loses the response to a put. That a resent put is counted twice shows that the count works.
func (c *consumer) checkPuts(t *testing.T, language string) {
	for mode, want := range map[string]int{"plain": 1, "resend": 2} {
		var requests atomic.Int64
		nodes := c.proxies(t, func(*http.Request, *httptest.ResponseRecorder) bool {
			c.consume(t)
			return requests.Add(1) > 1
		})
		succeeds(t, c.program(language, "checks", "writer", nodes, "put", mode))
		if got := c.counts[event{language, -1}]; got != want {
			t.Errorf("%s: the row was applied %d times, want %d", mode, got, want)
		}
		delete(c.counts, event{language, -1})
	}
}

// checkWriter loses every third response, kills one node, freezes another, and kills the writer twice.
func (c *consumer) checkWriter(t *testing.T, language string) {
	const total = 6000
	var stored, repeated atomic.Int64
	var interrupt atomic.Bool
	nodes := c.proxies(t, func(r *http.Request, got *httptest.ResponseRecorder) bool {
		if r.Method == http.MethodGet {
			var source api.WriteSource
			json.Unmarshal(got.Body.Bytes(), &source)
			if len(source.Writes) > 0 && interrupt.CompareAndSwap(true, false) {
				// The last batch appears unfinished. The node still checks that its replay has the same bytes.
				source.Writes[len(source.Writes)-1].Timestamp = 0
				got.Body.Reset()
				json.NewEncoder(got.Body).Encode(source)
			}
			return true
		}
		if got.Header().Get(api.RepeatedHeader) == "true" {
			repeated.Add(1)
		}
		lost := got.Code == http.StatusOK && stored.Add(1)%3 == 0
		if lost || got.Code != http.StatusOK {
			c.consume(t)
		}
		return !lost
	})

	var writer *exec.Cmd
	var out strings.Builder
	var ended chan error
	start := func(batch int) {
		writer = c.program(language, "checks", "writer", nodes, "write", strconv.Itoa(batch), strconv.Itoa(total))
		writer.Stdout, writer.Stderr, ended = &out, &out, make(chan error, 1)
		check(t, writer.Start())
		go func() { ended <- writer.Wait() }()
	}
	// progress waits for some more responses, and so for a use of every node.
	progress := func() {
		until := stored.Load() + 10
		launch.Poll(t.Context(), time.Millisecond, func() bool { return stored.Load() >= until || len(ended) > 0 })
		if len(ended) > 0 {
			t.Fatalf("the writer has ended early: %v\n%s", <-ended, out.String())
		}
	}
	crash := func() {
		progress()
		writer.Process.Kill()
		<-ended
		time.Sleep(time.Second) // a request that is still under way would collide with the next writer's first
	}
	start(20)
	progress()
	c.nodes[0].Kill()
	crash()
	check(t, c.start(c.nodes[0]))
	start(30)
	progress()
	c.hanging.Store(2)
	c.nodes[1].Signal(syscall.SIGSTOP)
	defer c.nodes[1].Signal(syscall.SIGCONT)
	progress()
	c.nodes[1].Signal(syscall.SIGCONT)
	c.hanging.Store(0)
	crash()
	interrupt.Store(true)
	start(700)
	if err := <-ended; err != nil {
		t.Fatalf("%v\n%s", err, out.String())
	}

	c.consume(t)
	for id := range total {
		if got := c.counts[event{language, id}]; got != 1 {
			t.Fatalf("row %d was applied %d times", id, got)
		}
	}
	t.Logf("%d batches were repeated", repeated.Load())
	if repeated.Load() < 10 || interrupt.Load() {
		t.Errorf("the faults did not occur")
	}
}
