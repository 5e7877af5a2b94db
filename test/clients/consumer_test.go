//go:build external

package clients

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/tls"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"nyala/connector/api"
	"nyala/test/internal/rig"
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
	source   string
	sequence int
	hanging  atomic.Int64 // the number of a frozen node, or 0
}

func (s *site) newConsumer() *consumer {
	return &consumer{site: s, source: rand.Text(), counts: map[event]int{}}
}

func (c *consumer) send(method string, query url.Values, body []byte) (text []byte, err error) {
	turn := 0
	w := rig.Wait{Timeout: time.Minute, Every: 20 * time.Millisecond, Abort: c.Exited}
	err = w.Until(c.t.Context(), func(ctx context.Context) error {
		turn++
		if turn%3+1 == int(c.hanging.Load()) {
			turn++
		}
		client := api.Client{Server: c.Addresses()[turn%3], TLS: true, Token: c.tokens["consumer"],
			HTTP: &http.Client{Transport: c.Transport, Timeout: 5 * time.Second}}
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
		_, err = c.send(http.MethodPost, url.Values{"op": {"delete"}, "source": {c.source}, "sequence": {strconv.Itoa(c.sequence)}}, rows)
	}
	if err != nil {
		t.Error(err)
	}
}

// checkOnce expects that a writer's events from 0 to total were each applied once.
func (c *consumer) checkOnce(t *testing.T, writer string, total int) {
	c.consume(t)
	c.Lock()
	defer c.Unlock()
	for id := range total {
		if got := c.counts[event{writer, id}]; got != 1 {
			t.Fatalf("row %d of %s was applied %d times", id, writer, got)
		}
	}
}

// markUnfinished edits a response about a source, so that its last batch appears unfinished. The node
// still checks that its replay has the same bytes.
func markUnfinished(got *httptest.ResponseRecorder) {
	var source api.WriteSource
	if json.Unmarshal(got.Body.Bytes(), &source) == nil && len(source.Writes) > 0 {
		source.Writes[len(source.Writes)-1].Timestamp = 0
		got.Body.Reset()
		json.NewEncoder(got.Body).Encode(source)
	}
}

// proxies returns a proxy for each node. If after returns false, the response is lost.
func (s *site) proxies(t *testing.T, auth tls.ClientAuthType, after func(*http.Request, *httptest.ResponseRecorder) bool) []string {
	var addresses []string
	for _, address := range s.Addresses() {
		proxy := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "https", Host: address})
		proxy.Transport, proxy.ErrorLog = s.Transport, log.New(io.Discard, "", 0)
		server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			got := httptest.NewRecorder()
			proxy.ServeHTTP(got, r)
			if !after(r, got) {
				panic(http.ErrAbortHandler)
			}
			w.WriteHeader(got.Code)
			got.Body.WriteTo(w)
		}))
		server.TLS = &tls.Config{Certificates: s.tls.Certificates, ClientCAs: s.tls.RootCAs, ClientAuth: auth}
		server.Config.ErrorLog = proxy.ErrorLog
		server.StartTLS()
		t.Cleanup(server.Close)
		addresses = append(addresses, server.URL)
	}
	return addresses
}
