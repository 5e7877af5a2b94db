//go:build external

package conformance

import (
	"bytes"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"nyala/connector/api"
	"nyala/test/clients/internal/install"
)

// proxy appears as two nodes, and as a third with TLS. Each case has its own path prefix.
type proxy struct {
	node   *node
	urls   []string
	caFile string
	routes sync.Map // a *route by prefix
}

func startProxy(t *testing.T, n *node) *proxy {
	p := &proxy{node: n, caFile: filepath.Join(t.TempDir(), "ca.crt")}
	for number := 1; number <= 3; number++ {
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			prefix, uri, _ := strings.Cut(r.RequestURI[1:], "/")
			if to, ok := p.routes.Load(prefix); ok {
				to.(*route).serve(w, &exchange{request: r, uri: "/" + uri, node: number, kind: kindOf(r)})
			} else {
				t.Errorf("%s %s lacks the prefix of its node, or follows a redirect", r.Method, r.RequestURI)
			}
		}))
		server.Config.ErrorLog = log.New(io.Discard, "", 0)
		if number == 3 {
			server.StartTLS()
			install.Save(t, p.caFile, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})))
		} else {
			server.Start()
		}
		t.Cleanup(server.Close)
		p.urls = append(p.urls, server.URL)
	}
	return p
}

// kindOf returns schema, get, scan, write, source or delete_source.
func kindOf(r *http.Request) string {
	switch last := filepath.Base(r.URL.Path); {
	case r.Method == http.MethodDelete:
		return "delete_source"
	case strings.Contains(r.URL.Path, "/sources/"):
		return "source"
	case last == "rows" && r.Method == http.MethodPost:
		return "write"
	default:
		return last
	}
}

// exchange is one request to the proxy.
type exchange struct {
	request   *http.Request
	uri, kind string
	node      int
	body      []byte
}

// route is the part of the proxy that belongs to one case.
type route struct {
	node       *node
	ended      <-chan struct{}
	interludes chan interlude // the case receives them while it waits for a call
	paused     sync.RWMutex   // held during an interlude, so that a repeated slow read cannot overtake it
	forwarding sync.RWMutex   // shared by the requests that the node is working on

	mu struct {
		sync.Mutex
		faults  []*fault
		held    []*exchange
		counts  map[string]int // of requests by kind, and of the writes that were "applied"
		sources []string       // the temporary ones
		writes  []string       // as in step.Writes
		trace   []string
	}
}

// interlude is a fault's steps, which run while its request waits.
type interlude struct {
	steps []any
	done  chan struct{}
}

func (p *proxy) newRoute(t *testing.T, prefix string) *route {
	r := &route{node: p.node, ended: t.Context().Done(), interludes: make(chan interlude)}
	r.mu.counts = map[string]int{}
	p.routes.Store(prefix, r)
	return r
}

func (r *route) locked(f func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	f()
}

func (r *route) count(kind string) (n int) {
	r.locked(func() { n = r.mu.counts[kind] })
	return n
}

// whileIdle calls f once the node has answered all requests, including abandoned ones.
func (r *route) whileIdle(f func()) {
	r.forwarding.Lock()
	defer r.forwarding.Unlock()
	f()
}

func (r *route) serve(w http.ResponseWriter, e *exchange) {
	r.paused.RLock()
	f := r.choose(e)
	r.paused.RUnlock()
	var upload io.Reader = e.request.Body
	if f.Point == "upload" {
		upload = io.LimitReader(upload, e.request.ContentLength/2)
	}
	var err error
	if e.body, err = io.ReadAll(upload); err != nil {
		panic(http.ErrAbortHandler)
	}
	r.record(e, f)
	var response *http.Response
	var body []byte
	if f.Point != "received" {
		response, body, err = r.forward(e) // half an upload reaches the node too
		if err != nil && f.Point != "upload" {
			panic(http.ErrAbortHandler)
		}
	}
	if f.Meanwhile != nil {
		i := interlude{f.Meanwhile, make(chan struct{})}
		r.paused.Lock()
		select {
		case r.interludes <- i:
			<-i.done
		case <-r.ended:
		}
		r.paused.Unlock()
	}
	f.respond(w, response, body, r.ended)
}

// choose returns the first fault that applies, or one that changes nothing.
func (r *route) choose(e *exchange) *fault {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.counts[e.kind]++
	for _, f := range r.mu.faults {
		if f.matches(e) {
			f.seen++
			if f.seen > f.Skip && (f.Always || f.seen <= f.Skip+max(f.Times, 1)) {
				return f
			}
		}
	}
	return &fault{}
}

func (r *route) record(e *exchange, f *fault) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.mu.trace = append(r.mu.trace, fmt.Sprintf("node %d: %s %s %.120q %s", e.node, e.kind, e.request.URL.RawQuery, e.body, f))
	if f.Hold {
		r.mu.held = append(r.mu.held, e)
	}
	if e.kind != "write" {
		return
	}
	query, text := e.request.URL.Query(), fmt.Sprint(bytes.Count(e.body, []byte("\n")))
	if source := query.Get("source"); strings.HasPrefix(source, "~") {
		if !slices.Contains(r.mu.sources, source) {
			r.mu.sources = append(r.mu.sources, source)
		}
		text += fmt.Sprintf(" temporary%d %s", slices.Index(r.mu.sources, source)+1, query.Get("sequence"))
	} else if source != "" {
		text += " named " + query.Get("sequence")
	}
	r.mu.writes = append(r.mu.writes, text)
}

// forward sends a request to the node, even if its client has left, but not after the case.
func (r *route) forward(e *exchange) (*http.Response, []byte, error) {
	r.forwarding.RLock()
	defer r.forwarding.RUnlock()
	select {
	case <-r.ended:
		return nil, nil, http.ErrServerClosed
	default:
	}
	request, err := http.NewRequest(e.request.Method, "http://"+r.node.address+e.uri, bytes.NewReader(e.body))
	if err != nil {
		return nil, nil, err
	}
	request.Header, request.ContentLength = e.request.Header.Clone(), e.request.ContentLength
	request.Header.Del("Authorization")
	request.Header.Del("Accept-Encoding")
	response, err := r.node.transport.RoundTrip(request)
	if err != nil {
		return nil, nil, err
	}
	defer response.Body.Close()
	if e.kind == "write" && response.StatusCode == http.StatusOK && response.Header.Get(api.RepeatedHeader) != "true" {
		r.locked(func() { r.mu.counts["applied"]++ })
	}
	body, err := io.ReadAll(response.Body)
	return response, body, err
}
