package routes_test

import (
	"errors"
	"fmt"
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

func revoke(c *clustertest.Cluster, name string) {
	c.Must(accessfiles.RevokeToken(c.Security.Path("tokens.yaml"), name))
	time.Sleep(2 * access.ReloadInterval)
}

func withHeader(name, value string) func(*http.Request) {
	return func(r *http.Request) { r.Header.Set(name, value) }
}

func withoutTLS(r *http.Request) { r.URL.Scheme = "http" }

// routeRights says who may use a route besides an administrator. It repeats the route table on purpose:
// a route that is not listed here must be for administrators only, except for GET below /connect.
var routeRights = map[string]string{
	"GET /health": "all", "GET /ready": "all", "GET /login": "all", "POST /login": "all", "POST /logout": "all", "/": "all",
	"GET /console/{file...}": "all", "GET /console/manual": "all", "GET /docs/{page...}": "all", "GET /openapi.json": "all",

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
	"GET /api/v1/tables/{table}/completeness": "read",
	"POST /api/v1/tables/{table}/get":         "read",
	"POST /api/v1/tables/{table}/scan":        "read",
	"GET /api/v1/tables/{table}/select":       "read",
	"POST /api/v1/tables/{table}/rows":        "write", "GET /api/v1/tables/{table}/sources/{source...}": "write",
	"DELETE /api/v1/tables/{table}/sources/{source...}": "write",

	"GET /iceberg/v1/namespaces/main/tables/events": "read", "HEAD /iceberg/v1/namespaces/main/tables/events": "read",
	"GET /iceberg/v1/namespaces/MAIN/tables/EVENTS": "read", "GET /iceberg/v1/namespaces/main/tables/events~x": "read",
	"GET /iceberg/v1/namespaces/main/tables/events/credentials": "read",

	"GET /api/v1/tables/nyala.dead_letters/rows": "letters", "GET /iceberg/v1/namespaces/system/tables/dead_letters": "letters",
}

func TestEveryRouteChecksItsRight(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 2)
		tokens := map[string]string{"admin": c.Security.Admin}
		for name, rights := range map[string]string{
			"monitor": "monitor", "read": "read:events", "read.all": "read:*", "write": "write:events", "write.prefix": "write:ev*",
			"letters": "read:nyala.dead_letters", "other": "read:event read:EVENTS read:events2 read:n* write:orders",
		} {
			tokens[name] = c.NewToken(name, time.Time{}, strings.Fields(rights)...)
		}
		invalid := []string{"", "nyala_wrong", c.NewToken("old", time.Now().Add(-time.Second), "admin")}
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
				c.RequestAs(c.Security.Admin, line, withoutTLS).Want(403, "")
			}
			check := func(name, token string, allowed bool, rejection int) {
				switch got := c.RequestAs(token, line); {
				case strings.Contains(line, " /internal/"):
					got.Want(404, "no route")
				case pattern == "/nyala-*":
					got.Want(403, "AccessDenied")
				case pattern == "POST /login":
					got.Want(401, "the token is empty")
				case allowed == (got.StatusCode == 401 || got.StatusCode == 403), !allowed && got.StatusCode != rejection:
					t.Errorf("%s as %s: got %d, want allowed %t by routeRights: %.200s", line, name, got.StatusCode, allowed, got.Text)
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
		c := clustertest.StartSecured(t, 1)
		reader, other := c.NewToken("reader", time.Time{}, "read:*"), c.NewToken("other", time.Time{}, "read:orders")
		for _, list := range []string{"GET /api/v1/tables", "GET /iceberg/v1/namespaces/main/tables"} {
			if got := c.RequestAs(reader, list).Want(200, "events").Text +
				c.RequestAs(other, list).Want(200, "[]").Text; strings.Contains(got,
				"dead_letters") {
				t.Errorf("%s shows a system table: %s", list, got)
			}
		}
		c.RequestAs(other, "GET "+clustertest.EventRowsPath).Want(403, "other lacks the right read:events")
		c.RequestAs("", "GET "+clustertest.EventRowsPath, func(r *http.Request) { r.SetBasicAuth("any", reader) }).Want(200, "event 99")
		c.Nodes["n1"].Faults.Set("a part", errors.New("it is broken"))
		c.RequestAs(c.Security.Admin, "GET /ready").Want(503, "it is broken")
		c.RequestAs("", "GET /ready", withoutTLS).Want(503, "the node is not ready")
	})
}

func TestPlainHTTPBehindAProxy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 1, func(a *configs.Access) {
			a.PlainHTTP, a.Hosts, a.Anonymous = true, []string{"nyala.example"}, configs.Rights{"monitor"}
		})
		for host, status := range map[string]int{
			"n1:7481": 200, "NYALA.example": 200, "localhost:1": 200, "[::1]:7481": 200, "rebound.example": 403, "nyala.example.org": 403,
		} {
			c.RequestAs("", "GET /api/v1/status", withoutTLS, func(r *http.Request) { r.Host = host }).Want(status, "")
		}
		c.RequestAs("", "GET "+clustertest.EventRowsPath, withoutTLS).Want(401, "read:events")
		c.RequestAs("wrong", "GET /api/v1/status").Want(401, "wrong, revoked")
	})
}

func TestBrowserLogin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 1)
		html, form := withHeader("Accept", "text/html"), withHeader("Content-Type", "application/x-www-form-urlencoded")
		logIn := func(token string) func(*http.Request) {
			k := c.RequestAs("", "POST /login token=+"+token, form).Want(303, "").Cookies()[0]
			if k.Name != "__Host-nyala" || !k.Secure || !k.HttpOnly || k.SameSite != http.SameSiteLaxMode ||
				strings.Contains(k.Value, token) {
				t.Errorf("got the cookie %s", k)
			}
			return func(r *http.Request) { r.AddCookie(k) }
		}
		c.RequestAs("", "GET /", html).Want(303, "/login")
		c.RequestAs("", "POST /login token=wrong", form).Want(401, "Access denied")
		c.RequestAs("", "GET /", html, logIn(c.NewToken("writer", time.Time{}, "write:events"))).Want(403, "lacks the right monitor")
		cookie := logIn(c.NewToken("ops", time.Time{}, "admin"))
		c.RequestAs("", "GET /", html, cookie).Want(200, "Logged in as ops")
		c.RequestAs("", "POST /api/v1/nodes/n1/drain", cookie, withHeader("Sec-Fetch-Site", "same-site")).Want(403, "from_browser")
		if k := c.RequestAs("", "POST /logout", cookie).Cookies()[0]; k.MaxAge >= 0 {
			t.Errorf("after a logout: got the cookie %s", k)
		}
		revoke(c, "ops")
		c.RequestAs(c.NewToken("ops", time.Time{}, "admin"), "GET /").Want(200, "")
		c.RequestAs("", "GET /", cookie).Want(401, "revoked")
	})
}

func TestConsoleShowsAReaderOnlyItsTables(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 1)
		c.Nodes["n1"].Faults.Set("a part", errors.New("it is broken"))
		c.RequestAs(c.Security.Admin, "GET /").Want(200, "it is broken").Want(200, "n1").Want(200, c.Config.Cluster.Name+": not healthy")
		token := c.NewToken("reader", time.Time{}, "read:events")
		login := c.RequestAs("", "POST /login token="+token, withHeader("Content-Type", "application/x-www-form-urlencoded")).Want(303, "")
		cookie := func(r *http.Request) { r.AddCookie(login.Cookies()[0]) }
		for path, part := range map[string]string{
			"/": "Logged in as reader", "/api/v1/session": `"monitor": false`, "/api/v1/tables": `"rows": 100`,
			"/api/v1/tables/events": "primary_key", "/api/v1/tables/events/rows?group_by=text&aggregate=count": "event 99",
		} {
			got := c.RequestAs("", "GET "+path, cookie).Want(200, part).Want(200, "event").Text
			for _, hidden := range []string{"it is broken", "healthy", "n1", "connector", "nyala.", c.Config.Cluster.Name} {
				if strings.Contains(got, hidden) {
					t.Errorf("%s shows %q: %s", path, hidden, got)
				}
			}
		}
		for _, path := range []string{"overview", "history", "tablets?table=events", "trace?record=app:0:0", "tables/nyala.gaps/rows"} {
			c.RequestAs("", "GET /api/v1/"+path, cookie).Want(403, "reader lacks the right")
		}
		c.RequestAs(c.NewToken("writer", time.Time{}, "write:events"), "GET /api/v1/session").Want(200, `"readable": []`)
	})
}

func TestBadAccessFilesKeepTheOldState(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 2)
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
			c.WantNote(name)
			if got := c.RequestAs(s.Admin, "GET /api/v1/status").Want(200, "previous content"); strings.Contains(got.Text, s.Admin[:24]) {
				t.Errorf("the status shows a token: %s", got.Text)
			}
			if name != "tokens.yaml" {
				token := c.NewToken("brief", time.Time{}, "monitor")
				c.RequestAs(token, "GET /metrics").Want(200, `nyala_certificate_expiry_timestamp_seconds{file="cert_file"} 9.78`)
				revoke(c, "brief")
				c.RequestAs(token, "GET /metrics").Want(401, "revoked")
			}
			if name != "secret" { // as Notepad saves it
				good = []byte("\ufeff" + strings.ReplaceAll(string(good), "\n", "\r\n"))
			}
			c.Must(os.WriteFile(s.Path(name), good, 0o600))
			c.WantNote("")
		}
		s.Access.TokensFile, s.Access.SecretFile = "other.yaml", "other.secret"
		_, _, err := accessfiles.Init(s.Config)
		c.Must(err)
		c.Kill("n2", 1)
		c.Start("n2")
		c.WantNote("the access files differ (n1 versus n2) in secret_file, tokens_file")
	})
}

func TestExposedClusterIsNoted(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.New(t, 1, 1, 1)
		c.Config.Open = false
		c.StartAll()
		defer c.StopAll()
		c.WantNote("nyala access init")
	})
}

func TestRevisionsAndReloadsKnowAccess(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c := clustertest.StartSecured(t, 1)
		c.Apply(clustertest.Adding("tables: [{name: more, columns: [{name: id, type: int64}], primary_key: [id]}]"))
		c.RequestAs(c.Security.Admin, "GET /api/v1/definition/revisions").Want(200, `"author": "admin"`)
		c.Must(accessfiles.RevokeToken(c.Security.Path("tokens.yaml"), "admin"))
		c.Must(c.Nodes["n1"].Reload(func() (*configs.Config, error) { return c.Config, nil })) // without the section
		c.RequestAs(c.Security.Admin, "GET /api/v1/status").Want(401, "revoked")
		c.WantNote("the change of access takes effect only after a restart")
	})
}
