//go:build foreign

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
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"nyala/test/foreign"
	"nyala/test/internal/rig"
)

const (
	minioVersion = "2025.01.20.14.49.07"
	accessKey    = "tester"
	secretKey    = "only-for-this-test"
)

// minioProgram returns the minio on the PATH, or installs it once from conda-forge.
func minioProgram(t *testing.T) string {
	if found, err := exec.LookPath("minio"); err == nil {
		return found
	}
	program, err := foreign.Conda("minio-server", minioVersion, "minio")
	if err != nil {
		t.Fatalf("there is no minio on the PATH: %v", err)
	}
	return program
}

// startS3 runs a server with the bucket "lake".
func startS3(t *testing.T, dir, address string) {
	for name, value := range map[string]string{"MINIO_ROOT_USER": accessKey, "MINIO_ROOT_PASSWORD": secretKey, "MINIO_UPDATE": "off",
		"MINIO_BROWSER": "off"} {
		t.Setenv(name, value)
	}
	server := rig.StartServer(t, "MinIO", exec.Command(minioProgram(t), "server", "--address", address,
		"--certs-dir", filepath.Join(dir, "certs"), filepath.Join(dir, "minio")))
	client := rig.Must(minio.New(address, &minio.Options{Creds: credentials.NewStaticV4(accessKey, secretKey, "")}))
	server.Await(t, 3*time.Minute, func() error { return client.MakeBucket(t.Context(), "lake", minio.MakeBucketOptions{}) })
}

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
