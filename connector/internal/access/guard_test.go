package access_test

import (
	"bytes"
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/go-jose/go-jose/v4"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/access"
	"nyala/connector/internal/access/accessfiles"
	"nyala/connector/internal/cluster/directory"
	"nyala/connector/web"
	"nyala/raftlog/simnet"
)

// node is a Guard with a few routes.
type node struct {
	*access.Guard
	t       testing.TB
	config  *configs.Config
	admin   string
	log     bytes.Buffer
	mux     http.ServeMux
	network *simnet.Network
}

func newNode(t testing.TB, more string) *node {
	n := &node{t: t, network: simnet.New(1)}
	text := "cluster: {name: c, nodes: [{id: n1, peer: 'n1:1', http: 'n1:2', data: d}, {id: n2, peer: 'n2:1', http: 'n2:2', data: d}]}"
	var err error
	n.config, err = configs.Parse(filepath.Join(t.TempDir(), "nyala.yaml"), []byte(text+accessfiles.Section+more), nil, nil)
	n.must(err)
	_, n.admin, err = accessfiles.Init(n.config)
	n.must(err)
	log := slog.New(slog.NewTextHandler(&n.log, nil))
	nodes := n.config.Cluster.Nodes
	n.Guard, err = access.New(n.config, nodes[0], directory.New("n1", nodes), n.network.Host("n1").Dial, log)
	n.must(err)
	fail := func(w http.ResponseWriter, r *http.Request, err error) { web.WriteError(w, r, log, err) }
	serve := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/login" {
			n.must(n.LogIn(w, r, r.Header.Get("Token")))
		}
		fmt.Fprint(w, access.Name(r.Context()))
	})
	for pattern, need := range map[string]access.Need{
		"GET /rows/{table}": access.Read, "POST /drain/{node}": access.Admin, "GET /status": access.Monitor, "GET /object": access.Keys,
		"POST /login": access.Public, "GET /trace": access.Admin, "GET /progress": access.Progress,
	} {
		n.mux.Handle(pattern, n.Protect(pattern, need, serve, fail))
	}
	return n
}

func (n *node) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// want sends a request with pairs of headers.
func (n *node) want(status int, part, line string, headers ...string) *http.Response {
	n.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	r, w := httptest.NewRequest(method, "https://n1"+path, nil), httptest.NewRecorder()
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	n.mux.ServeHTTP(w, r)
	if w.Code != status || !strings.Contains(w.Body.String(), part) {
		n.t.Errorf("%s: got %d, want %d with %q: %s", line, w.Code, status, part, w.Body)
	}
	return w.Result()
}

func bearer(token string) []string { return []string{"Authorization", "Bearer " + token} }

func (n *node) logIn(token string) []string {
	k := n.want(200, "", "POST /login", "Token", token).Cookies()[0]
	return []string{"Cookie", k.Name + "=" + k.Value}
}

func (n *node) report() string {
	var l api.Local
	n.Report(&l)
	return fmt.Sprint("notes ", l.Notes, " failing ", l.Failing)
}

func (n *node) wantReport(part string) {
	n.t.Helper()
	if got := n.report(); !strings.Contains(got, part) {
		n.t.Errorf("got %s, want %s", got, part)
	}
}

func TestRouteWithoutARightIsNotRegistered(t *testing.T) {
	for pattern, need := range map[string]access.Need{"GET /new": 0, "GET /rows/{name}": access.Read} {
		func() {
			defer func() { _ = recover() }()
			(*access.Guard)(nil).Protect(pattern, need, nil, nil)
			t.Errorf("%s was registered", pattern)
		}()
	}
}

func TestAudit(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "")
		for range 100 {
			n.want(401, "", "GET /rows/events", bearer("nyala_mistyped")...)
		}
		n.want(200, "", "GET /status", bearer(n.admin)...)
		n.want(200, "", "GET /rows/events?where=email=private", bearer(n.admin)...)
		n.want(200, "", "POST /drain/n2", bearer(n.admin)...)
		time.Sleep(time.Second)
		n.want(401, "", "POST /drain/n2")
		for part, want := range map[string]int{
			`who=admin address=192.0.2.1:1234 route="GET /rows/{table}" table=events status=200`: 1, "status=200 path=/drain/n2": 1,
			"status=401": 21, "omitted=80": 1, "/status": 0, "private": 0, "nyala_": 0,
		} {
			if got := strings.Count(n.log.String(), part); got != want {
				t.Errorf("the log has %q %d times, want %d:\n%s", part, got, want, &n.log)
			}
		}
	})
}

func TestAdminReadsAreAuditedUnlessPolled(t *testing.T) {
	n := newNode(t, "")
	n.want(200, "", "GET /trace", bearer(n.admin)...)
	n.want(200, "", "GET /progress", bearer(n.admin)...)
	if log := n.log.String(); !strings.Contains(log, `route="GET /trace"`) || strings.Contains(log, "progress") {
		t.Errorf("got the log:\n%s", log)
	}
}

func TestOnlyProgramsGetABasicChallenge(t *testing.T) {
	n := newNode(t, "")
	for site, want := range map[string]string{"": `[Basic realm="nyala" Bearer realm="nyala"]`, "same-origin": `[Bearer realm="nyala"]`} {
		if got := fmt.Sprint(n.want(401, "", "GET /status", "Sec-Fetch-Site", site).Header.Values("WWW-Authenticate")); got != want {
			t.Errorf("Sec-Fetch-Site %q: got %s, want %s", site, got, want)
		}
	}
}

func TestCookiesAndCertificatesExpire(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "")
		cookie := n.logIn(n.admin)
		time.Sleep(8*time.Hour - time.Second)
		n.want(200, "admin", "GET /status", cookie...)
		time.Sleep(time.Second)
		n.want(401, "expired", "GET /status", cookie...)

		const day = 24 * time.Hour
		time.Sleep(290 * day)
		n.wantReport("notes [] failing []")
		time.Sleep(3 * day)
		n.wantReport("notes [the certificate in cert_file expires at 2000-12-31")
		time.Sleep(73 * day)
		n.wantReport("failing [the certificate in cert_file expired")
		n.must(accessfiles.Issue(n.config, "n1"))
		n.Reload(t.Context())
		n.wantReport("notes [] failing []")
	})
}

func TestCertificateOfAnotherNodeIsNotLoaded(t *testing.T) {
	n := newNode(t, "  hosts: [n1, n2]\n")
	for _, file := range []string{n.config.Access.CertFile, n.config.Access.KeyFile} {
		n.must(os.Rename(n.config.Access.Path(file, "n2"), n.config.Access.Path(file, "n1")))
	}
	n.Reload(t.Context())
	n.wantReport("want a server and client certificate for n1")
}

func TestUsersGetTheHTTPCertificate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "  http_cert_file: access/n2.crt\n  http_key_file: access/n2.key\n")
		server := &http.Server{}
		defer server.Close()
		go server.Serve(n.ListenUsers(n.network.Host("users").Listen()))
		for version, accepted := range map[uint16]bool{tls.VersionTLS11: false, tls.VersionTLS12: true, tls.VersionTLS13: true} {
			inner, err := n.network.Host("client").Dial(t.Context(), "users")
			n.must(err)
			conn := tls.Client(inner, &tls.Config{
				InsecureSkipVerify: true, MinVersion: version, MaxVersion: version, NextProtos: []string{"h2", "http/1.1"},
			})
			err = conn.Handshake()
			if s := conn.ConnectionState(); accepted != (err == nil) ||
				accepted && (s.PeerCertificates[0].Subject.CommonName != "n2" || s.NegotiatedProtocol != "http/1.1") {
				t.Errorf("%s: got %v, protocol %q", tls.VersionName(version), err, s.NegotiatedProtocol)
			}
			conn.Close()
		}
	})
}

const issuer = "http://localhost:1"

func keyOf(seed byte) ed25519.PrivateKey {
	return ed25519.NewKeyFromSeed(bytes.Repeat([]byte{seed}, ed25519.SeedSize))
}

// jwt signs valid claims, with some of them changed.
func (n *node) jwt(key byte, changed map[string]any) string {
	claims := map[string]any{
		"iss": issuer, "aud": "nyala", "sub": "ada", "exp": time.Now().Add(5 * time.Minute).Unix(),
		"realm": map[string]any{"roles": []string{"staff", "analysts"}},
	}
	maps.Copy(claims, changed)
	maps.DeleteFunc(claims, func(_ string, v any) bool { return v == nil })
	payload, err := json.Marshal(claims)
	n.must(err)
	text := base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"EdDSA"}`)) + "." + base64.RawURLEncoding.EncodeToString(payload)
	return text + "." + base64.RawURLEncoding.EncodeToString(ed25519.Sign(keyOf(key), []byte(text)))
}

func TestOIDC(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, "  oidc: {issuer: '"+issuer+"', audience: nyala, groups_claim: realm.roles, groups: {analysts: [read:events]}}\n")
		var key, fetches atomic.Int32 // key 0: the provider hangs
		server := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			fetches.Add(1)
			if key.Load() == 0 {
				<-r.Context().Done()
			}
			web.WriteJSON(w, map[string]any{"issuer": issuer, "jwks_uri": issuer + "/keys",
				"keys": []any{map[string]string{"kty": "future"}, jose.JSONWebKey{Key: keyOf(byte(key.Load())).Public()}}})
		})}
		defer server.Close()
		go server.Serve(n.network.Host("localhost:1").Listen())
		go n.Run(t.Context())
		read := func(status int, part, token string) {
			t.Helper()
			n.want(status, part, "GET /rows/events", bearer(token)...)
		}

		synctest.Wait()
		began := time.Now()
		read(200, "admin", n.admin)
		if time.Since(began) > 0 {
			t.Error("a named token waits for the provider")
		}
		read(503, "provider_down", n.jwt(1, nil))
		n.wantReport("cannot fetch the keys")
		key.Store(1)
		time.Sleep(time.Second)
		read(200, "oidc:ada", n.jwt(1, nil))
		n.wantReport("notes []")

		before := fetches.Load()
		n.want(403, "read:orders", "GET /rows/orders", bearer(n.jwt(1, nil))...)
		read(403, "no groups in the claim realm.roles", n.jwt(1, map[string]any{"realm": nil, "groups": []string{"analysts"}}))
		read(200, "oidc:ada", n.jwt(1, map[string]any{"upn": "ada@a.org", "oid": "0a1b", "email": "eve@a.org", "email_verified": false}))
		if !strings.Contains(n.log.String(), " user=ada@a.org,0a1b\n") {
			t.Errorf("the audit log does not name the user:\n%s", &n.log)
		}
		read(401, "signature", n.jwt(2, nil))
		read(401, "audience", n.jwt(1, map[string]any{"aud": "other"}))
		read(401, "different provider", n.jwt(1, map[string]any{"iss": issuer + "/other"}))
		read(401, "expired", n.jwt(1, map[string]any{"exp": time.Now().Unix() - 1}))
		read(401, "expired", n.jwt(1, map[string]any{"exp": nil}))
		read(401, "invalid JWT", base64.RawURLEncoding.EncodeToString([]byte(`{"alg":"none"}`))+"."+strings.Split(n.jwt(1, nil), ".")[1]+".")
		if fetches.Load() != before {
			t.Error("each invalid token causes a fetch")
		}

		key.Store(2) // a new key works on first use, and a withdrawn one ends by itself
		time.Sleep(time.Second)
		cookie := n.logIn(n.jwt(2, nil))
		key.Store(3)
		time.Sleep(2 * time.Minute)
		read(401, "signature", n.jwt(2, nil))
		n.want(200, "oidc:ada", "GET /rows/events", cookie...)
		key.Store(0)
		time.Sleep(3 * time.Minute)
		read(200, "oidc:ada", n.jwt(3, nil))
		n.want(401, "expired", "GET /rows/events", cookie...)
	})
}

// FuzzCredentials expects that no made-up header is accepted.
func FuzzCredentials(f *testing.F) {
	f.Add("Bearer a.b.c", "e30.00")
	f.Add("Basic Og==", "")
	f.Add("", "eyJuIjoiYWRtaW4ifQ.")
	f.Add("AWS4-HMAC-SHA256 Credential=a/20000101/r/s3/aws4_request, SignedHeaders=host, Signature="+strings.Repeat("0", 64), "e30.")
	n := newNode(f, "")
	f.Fuzz(func(t *testing.T, authorization, grant string) {
		n.t = t
		n.want(401, "", "GET /status", "Authorization", authorization, "Cookie", "__Host-nyala="+grant)
		n.want(403, "", "GET /object", "Authorization", authorization, "X-Amz-Security-Token", grant)
	})
}
