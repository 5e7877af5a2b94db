//go:build external

package s3

import (
	"errors"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"nyala/internal/wait"
	"nyala/test/internal/rig"
)

// outage is a way in which S3 fails.
type outage string

const (
	working     outage = ""
	stopped     outage = "stopped" // nothing listens
	hanging     outage = "hanging"
	unavailable outage = "503"
)

// front is a proxy between one cluster and S3. It records the requests, delays them, or fails them.
// Each node has its own port, which tells whose a request is.
type front struct {
	t  testing.TB
	to *httputil.ReverseProxy
	mu struct {
		sync.Mutex
		servers  map[string]*http.Server // by node
		outage   outage
		latency  time.Duration
		requests []*request    // since the last take
		uploaded []string      // the keys of all multipart uploads
		holding  chan struct{} // see holdSecondPart; nil otherwise
	}
}

// request is what a node has asked of S3. front.mu guards answered and bytes.
type request struct {
	node, method, key string // the key is empty in a listing
	began, answered   time.Time
	bytes             int64 // of the response
}

func newFront(t testing.TB, address string) *front {
	f := &front{t: t, to: httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})}
	transport := &http.Transport{MaxIdleConnsPerHost: 64, DisableCompression: true}
	f.to.Transport, f.to.ErrorLog = transport, log.New(io.Discard, "", 0)
	f.mu.servers = map[string]*http.Server{}
	t.Cleanup(func() {
		f.fail(stopped)
		transport.CloseIdleConnections()
	})
	return f
}

// endpoint opens a port for a node, and returns its URL.
func (f *front) endpoint(node string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	address := rig.Loopback(rig.FreePort(f.t))
	f.listenLocked(node, address)
	return "http://" + address
}

func (f *front) listenLocked(node, address string) {
	listener, err := net.Listen("tcp", address)
	rig.Check(f.t, err)
	server := &http.Server{Addr: address, Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { f.serve(node, w, r) })}
	f.mu.servers[node] = server
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			panic(err)
		}
	}()
}

// fail starts or ends an outage. A request that hangs is never answered.
func (f *front) fail(o outage) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for node, server := range f.mu.servers {
		if o == stopped {
			server.Close()
		} else if f.mu.outage == stopped {
			f.listenLocked(node, server.Addr)
		}
	}
	f.mu.outage = o
}

// delay adds a latency to each later request.
func (f *front) delay(latency time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.latency = latency
}

// holdSecondPart lets the next second part of an upload hang. It closes the channel when that arrives.
func (f *front) holdSecondPart() <-chan struct{} {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.mu.holding = make(chan struct{})
	return f.mu.holding
}

func (f *front) uploadedKeys() []string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return slices.Clone(f.mu.uploaded)
}

func (f *front) serve(node string, w http.ResponseWriter, r *http.Request) {
	q := &request{node: node, method: r.Method, key: strings.Trim(strings.TrimPrefix(r.URL.Path, "/lake"), "/"), began: time.Now()}
	f.mu.Lock()
	f.mu.requests = append(f.mu.requests, q)
	outage, latency := f.mu.outage, f.mu.latency
	if r.Method == http.MethodPost && r.URL.Query().Has("uploads") && isColdFile(q.key) && !slices.Contains(f.mu.uploaded, q.key) {
		f.mu.uploaded = append(f.mu.uploaded, q.key)
	}
	if f.mu.holding != nil && r.URL.Query().Get("partNumber") == "2" {
		close(f.mu.holding)
		f.mu.holding, outage = nil, hanging
	}
	f.mu.Unlock()
	switch outage {
	case hanging:
		io.Copy(io.Discard, r.Body) // otherwise the server would not notice that the node gives up
		<-r.Context().Done()
	case unavailable:
		io.Copy(io.Discard, r.Body)
		http.Error(w, "<Error><Code>SlowDown</Code><Message>says the proxy</Message></Error>", http.StatusServiceUnavailable)
	default:
		if latency > 0 {
			wait.Sleep(r.Context(), latency)
		}
		f.to.ServeHTTP(counted{w, f, q}, r)
	}
}

// counted records a response before it sends it, so the record is complete when the node has it.
type counted struct {
	http.ResponseWriter
	front   *front
	request *request
}

func (c counted) Write(b []byte) (int, error) {
	c.front.mu.Lock()
	if c.request.answered.IsZero() {
		c.request.answered = time.Now()
	}
	c.request.bytes += int64(len(b))
	c.front.mu.Unlock()
	return c.ResponseWriter.Write(b)
}

// take returns the requests since its last call, in the order of their arrival.
func (f *front) take() (taken requests) {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, q := range f.mu.requests {
		taken = append(taken, *q)
	}
	f.mu.requests = nil
	return taken
}

type requests []request

func (all requests) where(wanted func(request) bool) requests {
	return slices.DeleteFunc(slices.Clone(all), func(q request) bool { return !wanted(q) })
}

// objectReads returns the GETs and HEADs of cold files. Claims and listings are not among them.
func (all requests) objectReads() requests {
	return all.where(func(q request) bool {
		return isColdFile(q.key) && (q.method == http.MethodGet || q.method == http.MethodHead)
	})
}

func isColdFile(key string) bool {
	return strings.Contains(key, "/cold/") && (strings.HasSuffix(key, ".parquet") || strings.HasSuffix(key, ".keys"))
}

func (all requests) bytes() (sum int64) {
	for _, q := range all {
		sum += q.bytes
	}
	return sum
}

// inSequence returns the length of the longest chain of requests in which each began after the
// previous one was answered.
func (all requests) inSequence() (longest int) {
	chain := make([]int, len(all))
	for i, q := range all {
		chain[i] = 1
		for j, earlier := range all[:i] {
			if !earlier.answered.IsZero() && earlier.answered.Before(q.began) {
				chain[i] = max(chain[i], chain[j]+1)
			}
		}
		longest = max(longest, chain[i])
	}
	return longest
}
