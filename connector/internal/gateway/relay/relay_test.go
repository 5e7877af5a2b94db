package relay

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"net/url"
	"strings"
	"testing"
	"testing/iotest"
	"testing/synctest"

	"nyala/connector/api"
	"nyala/connector/internal/gateway/sqlstate"
)

// node is the transport to a node. Its name says how it behaves, and it responds with that name and the token.
type node string

func (n *node) RoundTrip(r *http.Request) (*http.Response, error) {
	w := httptest.NewRecorder()
	w.Header().Set(api.BucketHeader, "nyala-ours")
	w.Header().Set(api.ColdBytesHeader, "0")
	switch *n {
	case "cold":
		w.Header().Set(api.ColdBytesHeader, "40")
		w.Header().Set(api.TableHeader, "events")
		w.Header().Set(api.RangeColumnHeader, "event+time")
	case "0.6.0":
		w.Header().Del(api.ColdBytesHeader)
	case "down":
		return nil, errors.New("no connection")
	case "frozen":
		<-r.Context().Done()
		return nil, r.Context().Err()
	case "busy":
		w.WriteHeader(http.StatusServiceUnavailable)
	case "strict":
		w.WriteHeader(http.StatusUnauthorized)
	case "foreign":
		w.Header().Set(api.BucketHeader, "nyala-theirs")
	case "old":
		w.Header().Del(api.BucketHeader)
	case "secured":
		w.Header().Set(api.SecuredHeader, "true")
	}
	w.WriteString(`"` + string(*n) + r.Header.Get("Authorization") + `"`)
	res := w.Result()
	if *n == "dying" {
		res.Body = io.NopCloser(io.MultiReader(io.LimitReader(res.Body, 2), iotest.ErrReader(io.ErrUnexpectedEOF)))
	}
	return res, nil
}

func newCluster(t *testing.T) (c *Cluster, first, second *node) {
	first, second = new(node("first")), new(node("second"))
	c = NewCluster([]*api.Client{
		{Server: "n1:1", HTTP: &http.Client{Transport: first}}, {Server: "n2:1", HTTP: &http.Client{Transport: second}},
	}, slog.New(slog.DiscardHandler))
	c.Probe(t.Context())
	return c, first, second
}

func TestRequestFailsOverToAnotherNode(t *testing.T) {
	for _, state := range []node{"down", "frozen", "busy", "dying"} {
		synctest.Test(t, func(t *testing.T) {
			c, first, _ := newCluster(t)
			*first = state
			ctx, cancel := context.WithTimeout(t.Context(), retryTimeout)
			defer cancel()
			go c.Run(ctx)
			var got string
			err := c.Get(ctx, "", "/", &got)
			if got != "second" || c.Ready() != nil {
				t.Errorf("no failover from a node that is %s: got %q, %v", state, got, err)
			}
		})
	}
}

func TestRequestFailsWhenAllNodesAreFrozen(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, first, second := newCluster(t)
		*first, *second = "frozen", "frozen"
		ctx, cancel := context.WithTimeout(t.Context(), 2*retryTimeout)
		defer cancel()
		go c.Run(ctx)
		if err := c.Get(ctx, "", "/", new(string)); sqlstate.Of(err) != sqlstate.CannotConnectNow {
			t.Errorf("got %v", err)
		}
	})
}

func TestRejectionIsNotRepeatedElsewhere(t *testing.T) {
	c, first, _ := newCluster(t)
	*first = "strict"
	if err := c.Get(t.Context(), "", "/", new(string)); sqlstate.Of(err) != sqlstate.InvalidPassword {
		t.Errorf("got %v", err)
	}
}

func TestWrongNodesGetNoRequest(t *testing.T) {
	for state, reason := range map[node]string{"foreign": "another cluster", "old": "upgrade", "secured": "plain text"} {
		synctest.Test(t, func(t *testing.T) {
			c, first, second := newCluster(t)
			*first, *second = "down", state
			c.Probe(t.Context())
			err := c.Get(t.Context(), "token", "/", new(string))
			if sqlstate.Of(err) != sqlstate.CannotConnectNow || !strings.Contains(err.Error(), reason) || c.Ready() == nil {
				t.Errorf("a wrong node is used: %s: got %v, want %q", state, err, reason)
			}
		})
	}
}

func TestLimitOfColdBytesNeedsANodeThatReportsThem(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, first, second := newCluster(t)
		*first, *second = "down", "0.6.0"
		c.Probe(t.Context())
		if err := c.Ready(); err != nil {
			t.Errorf("without a limit: %v", err)
		}
		c.ColdBytesMax = 100
		c.Probe(t.Context())
		if err := c.Get(t.Context(), "", "/", new(string)); err == nil || !strings.Contains(err.Error(), "--max-cold-bytes") {
			t.Errorf("the limit is ignored: got %v", err)
		}
	})
}

func TestEachStatementHasItsOwnColdBytes(t *testing.T) {
	c, first, _ := newCluster(t)
	c.ColdBytesMax, *first = 80, "cold"
	read := func(p *Proxy, times int) (got string) {
		for range times {
			got, _ = fetch(p, "GET", p.Address+"/nyala-ours/file", "")
		}
		return got
	}
	var proxies [2]*Proxy
	for i := range proxies {
		p, err := c.NewProxy("")
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		proxies[i] = p
		read(p, 2)
	}
	p, next := proxies[0], proxies[1]
	next.ClearFailure()
	read(next, 2)
	if err := errors.Join(p.Failure(), next.Failure()); err != nil {
		t.Fatalf("at the limit: %v", err)
	}
	got := read(p, 1)
	if err := p.FatalFailure(); sqlstate.Of(err) != sqlstate.ProgramLimitExceeded || !strings.Contains(got, `range column "event time"`) {
		t.Errorf("over the limit: got %q, %v", got, err)
	}
}

// fetch sends a request through the proxy, whatever its URL is.
func fetch(p *Proxy, method, target, key string) (string, error) {
	r, err := http.NewRequest(method, "http://"+target, nil)
	if err != nil {
		return "", err
	}
	request{header: r.Header}.setToken(key)
	res, err := (&http.Transport{Proxy: http.ProxyURL(&url.URL{Host: p.Address}), DisableKeepAlives: true}).RoundTrip(r)
	if err != nil {
		return "", err
	}
	defer res.Body.Close()
	body, err := io.ReadAll(res.Body)
	return string(body), err
}

func TestProxyForwardsOnlyReadsOfTables(t *testing.T) {
	c, first, _ := newCluster(t)
	p, err := c.NewProxy("token")
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	other := httptest.NewServer(http.NotFoundHandler())
	defer other.Close()
	catalog, file := p.Address+"/iceberg/v1/config", p.Address+"/nyala-ours/file"
	for _, r := range [][3]string{
		{"GET", other.Listener.Addr().String() + "/nyala-ours/file", p.Key}, {"CONNECT", p.Address, p.Key},
		{"POST", catalog, p.Key}, {"DELETE", file, p.Key}, {"GET", catalog, "guess"}, {"GET", p.Address + "/api/v1/status", p.Key},
		{"GET", p.Address + "/iceberg/%2e%2e/api/v1/status", p.Key}, {"GET", p.Address + "/nyala-theirs/file", p.Key},
	} {
		p.ClearFailure()
		if got, err := fetch(p, r[0], r[1], r[2]); p.Failure() != ErrForbidden || strings.Contains(got, "first") {
			t.Errorf("the proxy has forwarded %q: %s, %v", r, got, err)
		}
	}
	if got, err := fetch(p, "GET", catalog, p.Key); got != `"firstBearer token"` {
		t.Errorf("the catalog: got %s, %v", got, err)
	}
	if got, err := fetch(p, "GET", file, "signature"); got != `"firstBearer signature"` {
		t.Errorf("a file: got %s, %v", got, err)
	}
	*first = "strict"
	fetch(p, "GET", file, "")
	if err := p.FatalFailure(); sqlstate.Of(err) != sqlstate.IOError {
		t.Errorf("a request without keys: got %v, want an error that restarts the statement", err)
	}
	p.ClearFailure()
	*first = "dying"
	if got, err := fetch(p, "GET", file, ""); err == nil || sqlstate.Of(p.Failure()) != sqlstate.IOError {
		t.Errorf("a short file looks complete: %s", got)
	}
}
