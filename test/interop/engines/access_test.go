//go:build external

package engines

import (
	"crypto/ed25519"
	"crypto/tls"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/go-jose/go-jose/v4"

	"nyala/test/internal/rig"
)

// lifetime is that of S3 keys and of JWTs. A query that is not delayed must fit into it.
const lifetime = 15 * time.Second

// login is how an engine connects: with a token, or with client credentials at a provider.
type login struct {
	URL      string `json:"url"`
	Token    string `json:"token,omitempty"`
	Provider string `json:"provider,omitempty"`
}

// secured is a cluster with an access section, and an OIDC provider.
type secured struct {
	*cluster
	certificate tls.Certificate
	provider    *httptest.Server
	sequence    atomic.Int64
}

func TestEnginesReadSecuredTables(t *testing.T) {
	s := startSecured(t)
	s.checkEngines("requirements.txt", "duckdb", "pyiceberg", "polars", "clickhouse")
	useDuckDB(t)
	os.Unsetenv("SSL_CERT_FILE")
	if got, err := s.nyala("sql", "select count(*) n from a join b using (id)", "--format", "csv"); got != "n\n2" {
		t.Errorf("nyala sql: got %q, %v", got, err)
	}
}

func TestSparkReadsSecuredTables(t *testing.T) {
	fetchSpark(t)
	s := startSecured(t)
	t.Setenv("SPARK_SUBMIT_OPTS", strings.Join(s.trustStore(), " "))
	s.checkEngines("requirements-spark.txt", "spark")
}

func TestTrinoReadsSecuredTables(t *testing.T) {
	s := startSecured(t)
	startTrino(t, s.trustStore()...)
	s.checkEngines("requirements-trino.txt", "trino")
}

func startSecured(t *testing.T) *secured {
	s := &secured{cluster: newCluster(t, 3, "unused")}
	s.Secure(t)
	var err error
	s.certificate, err = tls.LoadX509KeyPair(filepath.Join(s.Dir, "access", "n1.crt"), filepath.Join(s.Dir, "access", "n1.key"))
	rig.Check(t, err)
	s.provider = s.serve(s.provide)
	s.SetAccess(t, fmt.Sprint("key_lifetime: ", lifetime))
	s.SetAccess(t, fmt.Sprintf("oidc: {issuer: '%s', audience: nyala, ca_file: access/ca.crt, groups: {etl: [read:a]}}", s.provider.URL))
	tables := "tables:\n"
	for _, name := range []string{"a", "b", "secret"} {
		tables += "  - {name: " + name + ", columns: [{name: id, type: int64}], primary_key: [id], hash: {buckets: 2}}\n"
	}
	s.startNodes(tables)
	s.balancer = s.serve(s.balance).URL
	s.Token = s.NewToken(t, "test", "read:a", "read:b", "write:*")
	rig.Check(t, errors.Join(s.write("a", "1\n2\n3"), s.write("b", "2\n3\n4"), s.write("secret", "9")))
	return s
}

// write upserts rows, and waits for the next snapshot. Its files have new names, which no engine has cached.
func (s *secured) write(table, ids string) error {
	client := s.Nodes[0].Client()
	query := map[string][]string{"source": {fmt.Sprint("test", s.sequence.Add(1))}, "sequence": {"1"}}
	res, err := client.Send(s.t.Context(), http.MethodPost, "/api/v1/tables/"+table+"/rows", query, "text/csv",
		strings.NewReader("id\n"+ids))
	if err == nil {
		res.Body.Close()
	}
	time.Sleep(1100 * time.Millisecond)
	return err
}

// serve starts a server whose certificate is from the cluster's CA.
func (s *secured) serve(h http.HandlerFunc) *httptest.Server {
	server := httptest.NewUnstartedServer(h)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{s.certificate}}
	server.StartTLS()
	s.t.Cleanup(server.Close)
	return server
}

// provide is the OIDC provider. One document serves as discovery, key set and token response.
func (s *secured) provide(w http.ResponseWriter, r *http.Request) {
	key, encode, issuer := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), base64.RawURLEncoding.EncodeToString, "https://"+r.Host
	token := encode([]byte(`{"alg":"EdDSA"}`)) + "." +
		encode(fmt.Appendf(nil, `{"iss":%q,"aud":"nyala","sub":"etl","groups":["etl"],"exp":%d}`, issuer, time.Now().Add(lifetime).Unix()+1))
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(map[string]any{
		"issuer": issuer, "jwks_uri": issuer + "/keys", "keys": []jose.JSONWebKey{{Key: key.Public()}},
		"access_token": token + "." + encode(ed25519.Sign(key, []byte(token))), "token_type": "bearer", "expires_in": lifetime.Seconds(),
	})
}

// trustStore returns the options with which a JVM trusts the cluster's CA.
func (s *secured) trustStore() []string {
	rig.Exec(s.t, s.Dir, "keytool", "-importcert", "-noprompt", "-file", "access/ca.crt",
		"-keystore", "trust.p12", "-storepass", "changeit")
	return []string{"-Djavax.net.ssl.trustStore=" + filepath.Join(s.Dir, "trust.p12"), "-Djavax.net.ssl.trustStorePassword=changeit"}
}

// checkEngines runs the engines side by side, because they mostly wait for their keys to expire.
func (s *secured) checkEngines(requirements string, names ...string) {
	python(s.t, requirements) // installed while the system's CAs are still trusted
	for _, name := range []string{"NYALA_CA_FILE", "SSL_CERT_FILE", "REQUESTS_CA_BUNDLE", "CURL_CA_BUNDLE", "AWS_CA_BUNDLE"} {
		s.t.Setenv(name, s.CAFile)
		if strings.HasSuffix(name, "BUNDLE") {
			os.Unsetenv(name)
		}
	}
	s.t.Setenv("AWS_ENDPOINT_URL", s.balancer) // an engine that ignores the catalog's settings must not leave this machine
	var all sync.WaitGroup
	for _, name := range names {
		e := startEngine(s.t, requirements, name, "")
		all.Go(func() { s.checkEngine(e) })
	}
	all.Wait()
}

// checkEngine sends each request of an engine to another node than the one before.
func (s *secured) checkEngine(e *engine) {
	var delay atomic.Bool
	delayed, expired := ".avro", "1,2,3"
	if slices.Contains([]string{"pyiceberg", "polars", "trino"}, e.name) {
		delayed, expired = "/tables/a", "error: .*" // they retry a slow object, and do not renew keys
	}
	front := s.serve(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, delayed) || !delay.CompareAndSwap(true, false) {
			s.balance(w, r)
			return
		}
		got := httptest.NewRecorder() // the response arrives when the keys and the JWT have expired
		s.balance(got, r)
		time.Sleep(lifetime + time.Second)
		maps.Copy(w.Header(), got.Header())
		w.WriteHeader(got.Code)
		got.Body.WriteTo(w)
	})
	foreign := httptest.NewTLSServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {
		s.t.Errorf("%s sends its token to a server of another CA", e.name)
	}))
	defer foreign.Close()
	want := func(what string, q request, pattern string) {
		rows, err := e.query(q)
		got := strings.Join(rows, ",")
		if err != nil {
			got = "error: " + err.Error()
		}
		s.t.Logf("%s, %s: %.200q", e.name, what, got)
		if !regexp.MustCompile("(?is)^(" + pattern + ")$").MatchString(got) {
			s.t.Errorf("%s, %s: got %.2000s, want %s", e.name, what, got, pattern)
		}
	}
	url, token := front.URL+"/iceberg", s.Token
	want("a foreign CA", request{Login: &login{URL: foreign.URL + "/iceberg", Token: token}, Table: "a"}, "error: .*")
	want("a wrong token", request{Login: &login{URL: url, Token: "wrong"}, Table: "a"}, "error: .*")
	e.query(request{Login: &login{URL: url, Token: token}, Table: "a", Join: "b"}) // loading its code may outlast the keys
	want("a join", request{Table: "a", Join: "b"}, "2,3")
	want("a forbidden table", request{Table: "secret"}, "error: .*(lacks the right read:secret|Failed to load table).*")
	want("a JWT", request{Login: &login{URL: url, Provider: s.provider.URL + "/token"}, Table: "a"}, "1,2,3")
	time.Sleep(lifetime)
	err := s.write("a", "1")
	want("expiry between queries", request{Table: "a"}, "1,2,3")
	err = errors.Join(err, s.write("a", "2"))
	delay.Store(true)
	want("expiry within a query", request{Table: "a"}, expired)
	want("the next query", request{Table: "a"}, "1,2,3")
	if err != nil || delay.Load() {
		s.t.Errorf("%s: no query was delayed: %v", e.name, err)
	}
}
