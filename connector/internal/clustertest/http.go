package clustertest

// HTTP requests to the nodes.

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"nyala/connector/api"
)

// Request sends a request to a node's HTTP handlers.
func (c *Cluster) Request(id, method, target string) *httptest.ResponseRecorder {
	return c.Serve(c.T.Context(), id, method, target, "")
}

// Serve is Request with a context and a body.
func (c *Cluster) Serve(ctx context.Context, id, method, target, body string) *httptest.ResponseRecorder {
	w := httptest.NewRecorder()
	r := httptest.NewRequestWithContext(ctx, method, target, strings.NewReader(body))
	if c.Security != nil {
		r.TLS = &tls.ConnectionState{}
		r.Header.Set("Authorization", "Bearer "+c.Security.Admin)
	}
	c.Nodes[id].Routes.Users().ServeHTTP(w, r)
	return w
}

// CallNode sends a request to a node's http address.
func (c *Cluster) CallNode(id, method, path string, body, out any) error {
	return c.CallNodeWithin(25*time.Second, id, method, path, body, out)
}

// CallNodeWithin is CallNode with another time limit.
func (c *Cluster) CallNodeWithin(limit time.Duration, id, method, path string, body, out any) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	client := c.AsAdmin(id, true)
	res, err := client.Do(ctx, method, path, nil, body)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	if out == nil {
		return nil
	}
	return json.NewDecoder(res.Body).Decode(out)
}

// WantRemote expects an error response with a code and a part of its message.
func WantRemote(t *testing.T, err error, code, text string) {
	t.Helper()
	if remote, ok := errors.AsType[*api.RemoteError](err); !ok || remote.Code != code || !strings.Contains(remote.Message, text) {
		t.Errorf("got %v, want %s: %s", err, code, text)
	}
}

// JSON formats a value for a failure message.
func JSON(v any) string {
	b, err := json.Marshal(v)
	if err != nil {
		return fmt.Sprint(err)
	}
	return string(b)
}

// Outsider is a client on a machine that does not crash.
func (c *Cluster) Outsider() *http.Client {
	return &http.Client{Transport: &http.Transport{DisableKeepAlives: true,
		DialContext: func(ctx context.Context, _, addr string) (net.Conn, error) {
			// The transport lets a dial outlive its request, and one to an isolated node never ends.
			ctx, cancel := context.WithCancel(ctx)
			defer cancel()
			defer context.AfterFunc(c.T.Context(), cancel)()
			return c.Net.Host("writer:1").Dial(ctx, addr)
		}}}
}

// FetchJSON decodes n1's response to a GET.
func FetchJSON[T any](c *Cluster, target string) (out T) {
	c.T.Helper()
	response := c.Request("n1", http.MethodGet, target)
	if response.Code != http.StatusOK {
		c.T.Fatalf("%s: got %d: %s", target, response.Code, response.Body)
	}
	c.Must(json.Unmarshal(response.Body.Bytes(), &out))
	return out
}

// EventRowsPath is the path of the rows of the table events.
const EventRowsPath = "/api/v1/tables/events/rows"
