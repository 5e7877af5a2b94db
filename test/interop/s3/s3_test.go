//go:build external

package s3

import (
	"fmt"
	"io"
	"log"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"nyala/test/internal/s3server"
)

const accessKey, secretKey = s3server.AccessKey, s3server.SecretKey

// startS3 runs a server with the bucket "lake".
func startS3(t testing.TB, dir, address string) { s3server.Start(t, dir, address) }

var faults = []string{"lost answer", "half a body", "slow down", "reset", "expired keys"}

// proxy injects errors. The first requests of each kind get each fault in turn, and later ones get
// one occasionally.
type proxy struct {
	to http.Handler
	mu struct {
		sync.Mutex
		seen      map[string]int // requests, by kind
		inUpload  func()         // called once, on the second part of an upload
		inRequest func()         // called on each request
	}
}

func newProxy(address string) *proxy {
	to := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: address})
	to.ErrorLog = log.New(io.Discard, "", 0)
	p := &proxy{to: to}
	p.mu.seen = map[string]int{}
	return p
}

func kindOf(r *http.Request) string {
	switch {
	case r.URL.Query().Has("uploadId"):
		return r.Method + " upload"
	case strings.HasSuffix(r.URL.Path, ".metadata.json"):
		return r.Method + " version"
	}
	return r.Method
}

func (p *proxy) choose(r *http.Request) string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.mu.inRequest != nil {
		p.mu.inRequest()
	}
	if r.URL.Query().Get("partNumber") == "2" && p.mu.inUpload != nil {
		p.mu.inUpload()
		p.mu.inUpload = nil
		return "half a body"
	}
	n := p.mu.seen[kindOf(r)]
	p.mu.seen[kindOf(r)]++
	if n >= len(faults) {
		n = rand.IntN(15 * len(faults))
	}
	if n < len(faults) {
		return faults[n]
	}
	return ""
}

func (p *proxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	reject := func(status int, code string) {
		io.Copy(io.Discard, r.Body)
		http.Error(w, fmt.Sprintf("<Error><Code>%s</Code><Message>says the proxy</Message></Error>", code), status)
	}
	switch p.choose(r) {
	case "slow down":
		reject(http.StatusServiceUnavailable, "SlowDown")
	case "expired keys":
		reject(http.StatusBadRequest, "ExpiredToken")
	case "reset":
		panic(http.ErrAbortHandler)
	case "lost answer":
		p.to.ServeHTTP(httptest.NewRecorder(), r)
		panic(http.ErrAbortHandler)
	case "half a body":
		answer := httptest.NewRecorder()
		r.Body = io.NopCloser(io.LimitReader(r.Body, r.ContentLength/2))
		p.to.ServeHTTP(answer, r)
		if r.Method == http.MethodGet {
			maps.Copy(w.Header(), answer.Header())
			w.WriteHeader(answer.Code)
			w.Write(answer.Body.Next(answer.Body.Len() / 2))
			http.NewResponseController(w).Flush()
		}
		panic(http.ErrAbortHandler)
	default:
		p.to.ServeHTTP(w, r)
	}
}
