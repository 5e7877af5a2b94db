package kafkalogin

import (
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"nyala/connector"
	"nyala/ingest"
	"nyala/test/internal/rig"
)

func (s site) fakeKafka(options ...kfake.Opt) *kfake.Cluster {
	c := rig.Must(kfake.NewCluster(append(options, kfake.NumBrokers(1), kfake.SeedTopics(1, "app"))...))
	s.Cleanup(c.Close)
	return c
}

// mockKafka starts a broker with a SASL mechanism that has one message from the client.
func (s site) mockKafka(mechanism, reply string, accept func(message string) bool) *kfake.Cluster {
	c := s.fakeKafka()
	c.Control(func(request kmsg.Request) (kmsg.Response, error, bool) {
		c.KeepControl()
		switch r := request.(type) {
		case *kmsg.SASLHandshakeRequest:
			out := &kmsg.SASLHandshakeResponse{Version: r.Version}
			if r.Mechanism != mechanism {
				out.ErrorCode = kerr.UnsupportedSaslMechanism.Code
			}
			return out, nil, true
		case *kmsg.SASLAuthenticateRequest:
			out := &kmsg.SASLAuthenticateResponse{Version: r.Version, SASLAuthBytes: []byte(reply)}
			if !accept(string(r.SASLAuthBytes)) {
				out.ErrorCode = kerr.SaslAuthenticationFailed.Code
			}
			return out, nil, true
		}
		return nil, nil, false
	})
	return c
}

// reader loads the settings once. The function that it returns reads a topic on new connections.
func (s site) reader(c *kfake.Cluster, settings ...string) func() error {
	k := rig.Must(connector.KafkaOf(rig.Must(s.load(c.ListenAddrs()[0], settings...)), "test"))
	return func() error {
		ctx, cancel := context.WithTimeout(s.Context(), time.Minute)
		defer cancel()
		_, err := ingest.TakeSample(ctx, k, "app", 1)
		return err
	}
}

func (s site) serveTLS(ca *tls.Certificate, handler http.HandlerFunc) (address string) {
	server := httptest.NewUnstartedServer(handler)
	server.TLS = &tls.Config{Certificates: []tls.Certificate{*s.issue("web", ca, loopback)}}
	server.StartTLS()
	s.Cleanup(server.Close)
	return server.URL
}

func TestPasswordIsReadAgain(t *testing.T) {
	s := newSite(t)
	c := s.mockKafka("PLAIN", "", func(m string) bool { return m == "\x00u\x00"+secret })
	for _, setting := range []string{"password_file: password", "password: '${file:password}'"} {
		s.write("password", secret+"old")
		read := s.reader(c, "sasl: {mechanism: PLAIN, username: u, "+setting+"}")
		s.expect(read(), "SASL_AUTHENTICATION_FAILED", "check username and password")
		check(os.Remove(s.path("password")))
		s.expect(read(), "the previous credentials were used", "no such file")
		s.write("password", secret+"\n")
		s.expect(read())
		s.write("password", "")
		s.expect(read())
	}
	const scram = "sasl: {mechanism: SCRAM-SHA-256, username: u, password: p}"
	s.expect(s.reader(c, scram)(), "has SCRAM-SHA-256 enabled")
	s.expect(s.reader(s.fakeKafka(kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-256", "u", "p")), scram)())
}

func TestCertificatesAreReadAgain(t *testing.T) {
	s := newSite(t)
	var current atomic.Pointer[tls.Config]
	replaceCA := func() *tls.Certificate {
		ca, pool := s.issue("ca", nil), x509.NewCertPool()
		pool.AddCert(ca.Leaf)
		current.Store(&tls.Config{Certificates: []tls.Certificate{*s.issue("broker", ca, loopback)}, ClientCAs: pool,
			ClientAuth: tls.RequireAndVerifyClientCert})
		return ca
	}
	c := s.fakeKafka(kfake.TLS(&tls.Config{
		GetConfigForClient: func(*tls.ClientHelloInfo) (*tls.Config, error) { return current.Load(), nil },
	}))
	s.issue("user", replaceCA())
	read := s.reader(c, "tls: {ca_file: ca.crt, cert_file: user.crt, key_file: user.key}")
	s.expect(read())
	ca := replaceCA()
	s.expect(read(), "a current client certificate")
	s.issue("user", ca)
	s.expect(read())
	s.issue("next", ca)
	check(os.Rename(s.path("next.crt"), s.path("user.crt"))) // its key has not been replaced yet
	s.expect(read())
}

func TestChainIsVerifiedWithoutName(t *testing.T) {
	s := newSite(t)
	s.issue("foreign", nil)
	broker := s.issue("broker", s.issue("intermediate", s.issue("ca", nil)))
	c := s.fakeKafka(kfake.TLS(&tls.Config{Certificates: []tls.Certificate{*broker}}))
	s.expect(s.reader(c, "tls: {ca_file: ca.crt}")(), "verify_name: false")
	s.expect(s.reader(c, "tls: {ca_file: ca.crt, verify_name: false}")())
	s.expect(s.reader(c, "tls: {ca_file: foreign.crt, verify_name: false}")(), "unknown authority", "ca_file")
	s.expect(s.reader(c, "tls: {verify_name: false}")(), "certificate")
}

// mockProvider starts a token endpoint whose errors echo the request, and returns its settings.
func (s site) mockProvider(ca *tls.Certificate) string {
	s.write("client", secret+"old")
	address := s.serveTLS(ca, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Content-Type", "application/json")
		if id, password, _ := r.BasicAuth(); id != "c" || password != secret {
			w.WriteHeader(http.StatusUnauthorized)
			fmt.Fprintf(w, `{"error": "invalid_client", "error_description": %q}`, password+r.FormValue("client_secret"))
		} else if r.FormValue("scope") == "a b" && r.FormValue("audience") == "kafka" {
			fmt.Fprintf(w, `{"access_token": "%s.token", "expires_in": 600}`, secret)
		}
	})
	return "token_url: '" + address + "', client_id: c, client_secret: '${file:client}', scopes: [a, b], audience: kafka"
}

func TestOAuth(t *testing.T) {
	s := newSite(t)
	c := s.mockKafka("OAUTHBEARER", "", func(m string) bool { return m == "n,,\x01auth=Bearer "+secret+".token\x01pool=p\x01\x01" })
	const oauth = "sasl: {mechanism: OAUTHBEARER, extensions: {pool: p}, "
	grant := s.mockProvider(s.issue("ca", nil))
	s.issue("foreign", nil)
	s.expect(s.reader(c, oauth+grant+", token_ca_file: foreign.crt}")(), "add its CA to token_ca_file")
	read := s.reader(c, oauth+grant+", token_ca_file: ca.crt}")
	s.expect(read(), "401 invalid_client", "client_secret")
	s.write("client", secret)
	s.expect(read())

	s.write("token", secret+".expired")
	read = s.reader(c, oauth+"token_file: token}")
	s.expect(read(), "has not expired")
	s.write("token", secret+".token\n")
	s.expect(read())
}

func TestRegistryLogin(t *testing.T) {
	s := newSite(t)
	ca := s.issue("ca", nil)
	address := s.serveTLS(ca, func(w http.ResponseWriter, r *http.Request) {
		bearer := r.Header.Get("Authorization") + r.Header.Get("target-sr-cluster") + r.Header.Get("Confluent-Identity-Pool-Id")
		if _, password, _ := r.BasicAuth(); password != secret && bearer != "Bearer "+secret+".tokenLP" {
			w.WriteHeader(http.StatusUnauthorized)
		}
		fmt.Fprint(w, `{"schema": "\"long\""}`)
	})
	for _, login := range []string{
		"username: u, password_file: client",
		s.mockProvider(ca) + ", token_ca_file: ca.crt, extensions: {logicalCluster: L, identityPoolId: P}",
	} {
		s.write("client", secret)
		s.issue("trusted", nil)
		config := rig.Must(s.load("k:1", "schema_registry: {url: '"+address+"', ca_file: trusted.crt, "+login+"}"))
		k := rig.Must(connector.KafkaOf(config, "test"))
		fetch := func() error { _, err := k.Registry.Newest(t.Context(), "app-value"); return err }
		s.write("client", secret+"old")
		s.write("trusted.crt", encodePEM("CERTIFICATE", ca.Leaf.Raw))
		s.expect(fetch(), "answers 401")
		s.write("client", secret)
		s.expect(fetch())
	}
}

// isSignedForMSK checks a login against the specification of Signature Version 4.
func isSignedForMSK(message string) bool {
	var m map[string]string
	check(json.Unmarshal([]byte(message), &m))
	date := m["x-amz-date"]
	scope := date[:8] + "/eu-test-1/kafka-cluster/aws4_request"
	query := url.Values{"Action": {"kafka-cluster:Connect"}, "X-Amz-Algorithm": {"AWS4-HMAC-SHA256"}, "X-Amz-Credential": {"id/" + scope},
		"X-Amz-Date": {date}, "X-Amz-Expires": {m["x-amz-expires"]}, "X-Amz-Security-Token": {"session"}, "X-Amz-SignedHeaders": {"host"}}
	request := fmt.Appendf(nil, "GET\n/\n%s\nhost:127.0.0.1\n\nhost\n%x", query.Encode(), sha256.Sum256(nil))
	toSign := fmt.Sprintf("AWS4-HMAC-SHA256\n%s\n%s\n%x", date, scope, sha256.Sum256(request))
	key := []byte("AWS4" + secret)
	for _, part := range append(strings.Split(scope, "/"), toSign) {
		h := hmac.New(sha256.New, key)
		h.Write([]byte(part))
		key = h.Sum(nil)
	}
	return m["version"] == "2020_10_22" && m["x-amz-signature"] == fmt.Sprintf("%x", key)
}

func TestMSK(t *testing.T) {
	s := newSite(t)
	var issued atomic.Int32
	metadata := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !strings.HasSuffix(r.URL.Path, "/role") {
			fmt.Fprint(w, "role")
			return
		}
		issued.Add(1)
		fmt.Fprintf(w, `{"Code":"Success","AccessKeyId":"id","SecretAccessKey":%q,"Token":"session","Expiration":"2100-01-01T00:00:00Z"}`,
			secret)
	}))
	defer metadata.Close()
	t.Setenv("AWS_EC2_METADATA_SERVICE_ENDPOINT", metadata.URL) // the end of the chain
	t.Setenv("HOME", s.dir)
	c := s.mockKafka("AWS_MSK_IAM", `{"version": "2020_10_22"}`, isSignedForMSK)

	const keys = "[default]\naws_access_key_id = id\naws_session_token = session\naws_secret_access_key = " + secret
	s.write("keys", keys+"old")
	read := s.reader(c, "sasl: {mechanism: AWS_MSK_IAM, credentials_file: keys}")
	s.expect(read(), "set AWS_REGION")
	t.Setenv("AWS_REGION", "eu-test-1")
	s.expect(read(), "kafka-cluster:Connect")
	s.write("keys", keys)
	s.expect(read())

	read = s.reader(c, "sasl: {mechanism: AWS_MSK_IAM}")
	s.expect(read(), "no AWS credentials found")
	t.Setenv("AWS_EC2_METADATA_DISABLED", "false")
	s.expect(read())
	s.expect(read())
	if issued.Load() != 1 {
		t.Errorf("the role's keys were requested %d times, want once", issued.Load())
	}
}
