package node_test

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/access/accessfiles"
	"nyala/connector/internal/clustertest"
)

// securedCluster starts nodes with the table events and 100 rows. adjust may change the access section.
func securedCluster(t *testing.T, nodes int, adjust ...func(*configs.Access)) *clustertest.Cluster {
	c := clustertest.New(t, nodes, 1, 1)
	c.Secure(clustertest.Enforced)
	for _, f := range adjust {
		f(c.Security.Access)
	}
	c.StartAll()
	t.Cleanup(c.StopAll)
	c.Produce(0, 100)
	c.Await("n1", 100)
	c.AwaitHealthy("n1")
	time.Sleep(2 * time.Second) // live snapshots are of full seconds
	return c
}

func newToken(c *clustertest.Cluster, name string, expires time.Time, rights ...string) string {
	token, err := accessfiles.CreateToken(c.Security.Path("tokens.yaml"), configs.Token{Name: name, Rights: rights, Expires: expires})
	c.Must(err)
	return token
}

func revoke(c *clustertest.Cluster, name string) {
	c.Must(accessfiles.RevokeToken(c.Security.Path("tokens.yaml"), name))
	time.Sleep(2 * access.ReloadInterval)
}

// response is an HTTP response with its body read.
type response struct {
	*http.Response
	text string
	t    *testing.T
}

// request sends "METHOD /path [BODY]" to n1 with TLS. Each change may edit the request first.
func request(c *clustertest.Cluster, token, line string, changes ...func(*http.Request)) response {
	c.T.Helper()
	parts := append(strings.SplitN(line, " ", 3), "")
	req, err := http.NewRequestWithContext(c.T.Context(), parts[0], "https://n1:7481"+parts[1], strings.NewReader(parts[2]))
	c.Must(err)
	if token != "" {
		req.Header.Set("Authorization", "Bearer "+token)
	}
	for _, change := range changes {
		change(req)
	}
	res, err := c.AsAdmin("n1", false).HTTP.Transport.RoundTrip(req)
	c.Must(err)
	defer res.Body.Close()
	text, err := io.ReadAll(res.Body)
	c.Must(err)
	return response{res, string(text), c.T}
}

func withHeader(name, value string) func(*http.Request) {
	return func(r *http.Request) { r.Header.Set(name, value) }
}

func withoutTLS(r *http.Request) { r.URL.Scheme = "http" }

func (r response) want(status int, part string) response {
	r.t.Helper()
	if r.StatusCode != status || !strings.Contains(r.text, part) {
		r.t.Errorf("%s %s: got %d, want %d with %q: %.300q", r.Request.Method, r.Request.URL.Path, r.StatusCode, status, part, r.text)
	}
	return r
}

// routeRights says who may use a route besides an administrator. It repeats the route table on purpose:
// a route that is not listed here must be for administrators only, except for GET below /connect.
var routeRights = map[string]string{
	"GET /health": "all", "GET /ready": "all", "GET /login": "all", "POST /login": "all", "POST /logout": "all", "/": "all",
	"GET /console/{file...}": "all", "GET /openapi.json": "all",

	"GET /api/v1/tables": "tokens", "GET /api/v1/clock": "tokens", "GET /api/v1/session": "tokens", "/iceberg/": "tokens",
	"GET /iceberg/v1/config": "tokens", "GET /iceberg/v1/namespaces": "tokens", "GET /iceberg/v1/namespaces/main": "tokens",
	"GET /iceberg/v1/namespaces/main/tables": "tokens",

	"GET /{$}": "monitor read letters",

	"GET /metrics": "monitor", "GET /api/v1/status": "monitor", "GET /api/v1/nodes": "monitor",
	"GET /api/v1/offsets": "monitor", "GET /api/v1/tablets/{tablet}": "monitor", "GET /api/v1/connectors": "monitor",
	"GET /api/v1/jobs":     "monitor",
	"GET /api/v1/overview": "monitor", "GET /api/v1/history": "monitor", "GET /api/v1/events": "monitor", "GET /api/v1/tablets": "monitor",

	"GET /api/v1/tables/{table}":        "read write",
	"GET /api/v1/tables/{table}/schema": "read write",
	"GET /api/v1/tables/{table}/rows":   "read", "GET /api/v1/tables/{table}/snapshot": "read",
	"POST /api/v1/tables/{table}/get":  "read",
	"POST /api/v1/tables/{table}/scan": "read",
	"POST /api/v1/tables/{table}/rows": "write", "GET /api/v1/tables/{table}/sources/{source...}": "write",
	"DELETE /api/v1/tables/{table}/sources/{source...}": "write",

	"GET /iceberg/v1/namespaces/main/tables/events": "read", "HEAD /iceberg/v1/namespaces/main/tables/events": "read",
	"GET /iceberg/v1/namespaces/MAIN/tables/EVENTS": "read", "GET /iceberg/v1/namespaces/main/tables/events~x": "read",
	"GET /iceberg/v1/namespaces/main/tables/events/credentials": "read",

	"GET /api/v1/tables/nyala.dead_letters/rows": "letters", "GET /iceberg/v1/namespaces/system/tables/dead_letters": "letters",
}

func TestEveryRouteChecksItsRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 2)
		tokens := map[string]string{"admin": c.Security.Admin}
		for name, rights := range map[string]string{
			"monitor": "monitor", "read": "read:events", "read.all": "read:*", "write": "write:events", "write.prefix": "write:ev*",
			"letters": "read:nyala.dead_letters", "other": "read:event read:EVENTS read:events2 read:n* write:orders",
		} {
			tokens[name] = newToken(c, name, time.Time{}, strings.Fields(rights)...)
		}
		invalid := []string{"", "nyala_wrong", newToken(c, "old", time.Now().Add(-time.Second), "admin")}
		fill := strings.NewReplacer("{$}", "", "{table}", "events", "{tablet}", "1", "{", "", "}", "", "...", "")
		patterns := append(c.Nodes["n1"].Routes.Patterns(), slices.Collect(maps.Keys(routeRights))...)
		slices.Sort(patterns)
		slices.Reverse(patterns) // DELETE comes after the other methods
		for _, pattern := range slices.Compact(patterns) {
			line, who := fill.Replace(pattern), strings.Fields(routeRights[pattern])
			if strings.HasPrefix(line, "GET /connect") {
				who = []string{"monitor"}
			}
			if line[0] == '/' {
				line = "GET " + line + "x"
			}
			wantAtPeerPort(c, line, strings.Contains(line, " /internal/"))
			if pattern != "GET /health" && pattern != "GET /ready" {
				request(c, c.Security.Admin, line, withoutTLS).want(403, "")
			}
			check := func(name, token string, allowed bool, rejection int) {
				switch got := request(c, token, line); {
				case strings.Contains(line, " /internal/"):
					got.want(404, "no route")
				case pattern == "/nyala-*":
					got.want(403, "AccessDenied")
				case pattern == "POST /login":
					got.want(401, "the token is empty")
				case allowed == (got.StatusCode == 401 || got.StatusCode == 403), !allowed && got.StatusCode != rejection:
					t.Errorf("%s as %s: got %d, want allowed %t: %.200s", line, name, got.StatusCode, allowed, got.text)
				}
			}
			for i, token := range invalid {
				check(fmt.Sprint("invalid token ", i), token, slices.Contains(who, "all"), 401)
			}
			for name, token := range tokens {
				kind, _, _ := strings.Cut(name, ".")
				check(name, token, name == "admin" || slices.ContainsFunc(who, func(w string) bool {
					return w == "all" || w == "tokens" || w == kind
				}), 403)
			}
		}
	})
}

// wantAtPeerPort checks whether n1 serves a route to n2, and that a user's token never opens it there.
func wantAtPeerPort(c *clustertest.Cluster, line string, served bool) {
	conn, err := c.Nodes["n2"].Raft.DialHTTP(c.T.Context(), "n1")
	c.Must(err)
	defer conn.Close()
	fmt.Fprintf(conn, "%s HTTP/1.0\r\n\r\n", strings.Replace(line, "HEAD", "GET", 1))
	if status, text := answerOn(conn, time.Minute); status == 0 || served == strings.Contains(text, "no route") {
		c.T.Errorf("%s at the peer port: got %d %s, want served %t", line, status, text, served)
	}
	method, path, _ := strings.Cut(line, " ")
	for _, secure := range []bool{true, false} {
		client := c.AsAdmin("n1", false)
		client.Server, client.TLS = "n1:7401", secure
		if _, err := client.Do(c.T.Context(), method, path, nil, nil); err == nil || errors.As(err, new(*api.RemoteError)) {
			c.T.Errorf("%s: the peer port responds to a user: %v", line, err)
		}
	}
}

func TestResponsesFollowRights(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 1)
		reader, other := newToken(c, "reader", time.Time{}, "read:*"), newToken(c, "other", time.Time{}, "read:orders")
		for _, list := range []string{"GET /api/v1/tables", "GET /iceberg/v1/namespaces/main/tables"} {
			if got := request(c, reader, list).want(200, "events").text +
				request(c, other, list).want(200, "[]").text; strings.Contains(got,
				"dead_letters") {
				t.Errorf("%s shows a system table: %s", list, got)
			}
		}
		request(c, other, "GET "+eventRows).want(403, "other lacks the right read:events")
		request(c, "", "GET "+eventRows, func(r *http.Request) { r.SetBasicAuth("any", reader) }).want(200, "event 99")
		c.Nodes["n1"].Faults.Set("a part", errors.New("it is broken"))
		request(c, c.Security.Admin, "GET /ready").want(503, "it is broken")
		request(c, "", "GET /ready", withoutTLS).want(503, "the node is not ready")
	})
}

func TestPlainHTTPBehindAProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 1, func(a *configs.Access) {
			a.PlainHTTP, a.Hosts, a.Anonymous = true, []string{"nyala.example"}, configs.Rights{"monitor"}
		})
		for host, status := range map[string]int{
			"n1:7481": 200, "NYALA.example": 200, "localhost:1": 200, "[::1]:7481": 200, "rebound.example": 403, "nyala.example.org": 403,
		} {
			request(c, "", "GET /api/v1/status", withoutTLS, func(r *http.Request) { r.Host = host }).want(status, "")
		}
		request(c, "", "GET "+eventRows, withoutTLS).want(401, "read:events")
		request(c, "wrong", "GET /api/v1/status").want(401, "wrong, revoked")
	})
}

func TestBrowserLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 1)
		html, form := withHeader("Accept", "text/html"), withHeader("Content-Type", "application/x-www-form-urlencoded")
		logIn := func(token string) func(*http.Request) {
			k := request(c, "", "POST /login token=+"+token, form).want(303, "").Cookies()[0]
			if k.Name != "__Host-nyala" || !k.Secure || !k.HttpOnly || k.SameSite != http.SameSiteLaxMode ||
				strings.Contains(k.Value, token) {
				t.Errorf("got the cookie %s", k)
			}
			return func(r *http.Request) { r.AddCookie(k) }
		}
		request(c, "", "GET /", html).want(303, "/login")
		request(c, "", "POST /login token=wrong", form).want(401, "Access denied")
		request(c, "", "GET /", html, logIn(newToken(c, "writer", time.Time{}, "write:events"))).want(403, "lacks the right monitor")
		cookie := logIn(newToken(c, "ops", time.Time{}, "admin"))
		request(c, "", "GET /", html, cookie).want(200, "Logged in as ops")
		request(c, "", "POST /api/v1/nodes/n1/drain", cookie, withHeader("Sec-Fetch-Site", "same-site")).want(403, "from_browser")
		if k := request(c, "", "POST /logout", cookie).Cookies()[0]; k.MaxAge >= 0 {
			t.Errorf("after a logout: got the cookie %s", k)
		}
		revoke(c, "ops")
		request(c, newToken(c, "ops", time.Time{}, "admin"), "GET /").want(200, "")
		request(c, "", "GET /", cookie).want(401, "revoked")
	})
}

func TestConsoleShowsAReaderOnlyItsTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 1)
		c.Nodes["n1"].Faults.Set("a part", errors.New("it is broken"))
		request(c, c.Security.Admin, "GET /").want(200, "it is broken").want(200, "n1").want(200, c.Config.Cluster.Name+": not healthy")
		token := newToken(c, "reader", time.Time{}, "read:events")
		login := request(c, "", "POST /login token="+token, withHeader("Content-Type", "application/x-www-form-urlencoded")).want(303, "")
		cookie := func(r *http.Request) { r.AddCookie(login.Cookies()[0]) }
		for path, part := range map[string]string{
			"/": "Logged in as reader", "/api/v1/session": `"monitor": false`, "/api/v1/tables": `"rows": 100`,
			"/api/v1/tables/events": "primary_key", "/api/v1/tables/events/rows?group_by=text&aggregate=count": "event 99",
		} {
			got := request(c, "", "GET "+path, cookie).want(200, part).want(200, "event").text
			for _, hidden := range []string{"it is broken", "healthy", "n1", "connector", "nyala.", c.Config.Cluster.Name} {
				if strings.Contains(got, hidden) {
					t.Errorf("%s shows %q: %s", path, hidden, got)
				}
			}
		}
		for _, path := range []string{"overview", "history", "tablets?table=events", "trace?record=app:0:0", "tables/nyala.gaps/rows"} {
			request(c, "", "GET /api/v1/"+path, cookie).want(403, "reader lacks the right")
		}
		request(c, newToken(c, "writer", time.Time{}, "write:events"), "GET /api/v1/session").want(200, `"readable": []`)
	})
}

// wantNote waits for a note in the status, or for no note at all if part is empty.
func wantNote(c *clustertest.Cluster, part string) {
	c.T.Helper()
	time.Sleep(2 * access.ReloadInterval)
	notes := slices.DeleteFunc(c.AwaitHealthy("n1").Warnings, func(note string) bool { return strings.HasPrefix(note, "one lost node") })
	if got := strings.Join(notes, "\n"); !strings.Contains(got, part) || part == "" && got != "" {
		c.T.Errorf("got the notes %q, want %q", got, cmp.Or(part, "none"))
	}
}

func TestBadAccessFilesKeepTheOldState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 2)
		s := c.Security
		read := func(name string) []byte {
			text, err := os.ReadFile(s.Path(name))
			c.Must(err)
			return text
		}
		for name, bad := range map[string][]byte{
			"n1.crt": read("n2.crt"), "n1.key": nil, "ca.crt": append(read("ca.crt"), read("ca.crt")[:99]...), "secret": []byte("short"),
			"tokens.yaml": []byte("- {name: a, sha256: " + s.Admin + ", " + s.Admin + "}"),
		} {
			good := read(name)
			c.Must(os.WriteFile(s.Path(name), bad, 0o600))
			wantNote(c, name)
			if got := request(c, s.Admin, "GET /api/v1/status").want(200, "previous content"); strings.Contains(got.text, s.Admin[:24]) {
				t.Errorf("the status shows a token: %s", got.text)
			}
			if name != "tokens.yaml" {
				token := newToken(c, "brief", time.Time{}, "monitor")
				request(c, token, "GET /metrics").want(200, `nyala_certificate_expiry_timestamp_seconds{file="cert_file"} 9.78`)
				revoke(c, "brief")
				request(c, token, "GET /metrics").want(401, "revoked")
			}
			if name != "secret" { // as Notepad saves it
				good = []byte("\ufeff" + strings.ReplaceAll(string(good), "\n", "\r\n"))
			}
			c.Must(os.WriteFile(s.Path(name), good, 0o600))
			wantNote(c, "")
		}
		s.Access.TokensFile, s.Access.SecretFile = "other.yaml", "other.secret"
		_, _, err := accessfiles.Init(s.Config)
		c.Must(err)
		c.Kill("n2", 1)
		c.Start("n2")
		wantNote(c, "the access files differ (n1 versus n2) in secret_file, tokens_file")
	})
}

func TestExposedClusterIsNoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Config.Open = false
		c.StartAll()
		defer c.StopAll()
		wantNote(c, "nyala access init")
	})
}

func TestRevisionsAndReloadsKnowAccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := securedCluster(t, 1)
		c.Apply(clustertest.Adding("tables: [{name: more, columns: [{name: id, type: int64}], primary_key: [id]}]"))
		request(c, c.Security.Admin, "GET /api/v1/definition/revisions").want(200, `"author": "admin"`)
		c.Must(accessfiles.RevokeToken(c.Security.Path("tokens.yaml"), "admin"))
		c.Must(c.Nodes["n1"].Reload(func() (*configs.Config, error) { return c.Config, nil })) // without the section
		request(c, c.Security.Admin, "GET /api/v1/status").want(401, "revoked")
		wantNote(c, "the change of access takes effect only after a restart")
	})
}
