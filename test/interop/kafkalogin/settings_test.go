package kafkalogin

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/jcmturner/gokrb5/v8/iana/etypeID"
	"github.com/jcmturner/gokrb5/v8/keytab"
	"github.com/youmark/pkcs8"
	"software.sslmate.com/src/go-pkcs12"

	"nyala/configs"
	"nyala/test/internal/rig"
)

// writeKeyFiles writes a valid file of each kind, and some invalid ones.
func (s site) writeKeyFiles() {
	ca := s.issue("ca", nil)
	user := s.issue("user", ca)
	s.write("password", secret+"\n")
	s.write("encrypted.key", encodePEM("ENCRYPTED PRIVATE KEY", rig.Must(pkcs8.MarshalPrivateKey(user.PrivateKey, []byte(secret), nil))))
	s.write("user.p12", string(rig.Must(pkcs12.Modern2023.Encode(user.PrivateKey, ca.Leaf, []*x509.Certificate{user.Leaf}, secret))))
	s.write("truststore.p12", string(rig.Must(pkcs12.Modern2023.EncodeTrustStore([]*x509.Certificate{ca.Leaf}, secret))))
	s.write("old.jks", "\xfe\xed\xfe\xed\x00\x00\x00\x02")
	s.write("response.json", `{"access_token": "`+secret+`"}`)
	keys := keytab.New()
	check(keys.AddEntry("nyala", "EXAMPLE.COM", "x", time.Now(), 1, etypeID.AES256_CTS_HMAC_SHA1_96))
	copy(keys.Entries[0].Key.KeyValue, secret)
	data := string(rig.Must(keys.Marshal()))
	s.write("nyala.keytab", data)
	s.write("cut.keytab", data[:len(data)-8])
	s.write("krb5.conf", "[realms]\nEXAMPLE.COM = {\nkdc = 127.0.0.1\n}\n")
	s.write("include.conf", "includedir /etc/krb5.conf.d/\n")
}

func TestInvalidSettings(t *testing.T) {
	s := newSite(t)
	s.writeKeyFiles()
	const (
		oauth    = "sasl: {mechanism: OAUTHBEARER, "
		grant    = oauth + "client_id: c, client_secret: %, "
		gssapi   = "sasl: {mechanism: GSSAPI, kerberos_config_file: krb5.conf, principal: "
		registry = "schema_registry: {url: 'https://r', "
	)
	for _, c := range [][2]string{
		{"tls: {truststore_file: old.jks}", `keytool -importkeystore -srckeystore "old.jks" -destkeystore "old.p12"`},
		{"tls: {ca_file: old.jks}", "keytool -importkeystore"},
		{"tls: {ca_file: truststore.p12}", "use keystore_file or truststore_file"},
		{"tls: {keystore_file: user.key}", "is in PEM format"},
		{"tls: {keystore_file: password}", "is not a PKCS #12 keystore"},
		{"tls: {keystore_file: user.p12, keystore_password: %x}", "keystore_password is wrong or missing"},
		{"tls: {keystore_file: user.p12, key_password: %}", "key_password: has no effect"},
		{"tls: {truststore_file: user.p12, truststore_password: %}", "is not a PKCS #12 truststore"},
		{"tls: {truststore_file: truststore.p12, ca_file: ca.crt}", "ca_file: has no effect"},
		{"tls: {truststore_password: %}", "no effect without truststore_file"},
		{"tls: {keystore_password: %}", "no effect without keystore_file"},
		{"tls: {cert_file: user.crt, key_file: encrypted.key}", "key_password is wrong or missing"},
		{"tls: {cert_file: user.crt, key_file: encrypted.key, key_password: %x}", "key_password is wrong or missing"},
		{"tls: {cert_file: user.crt, key_file: user.key, key_password: %}", "no effect without an encrypted key_file"},
		{"sasl: {mechanism: AWS_MSK_IAM, password: %}", "password: has no effect with the mechanism AWS_MSK_IAM"},
		{"sasl: {mechanism: PLAIN, token_file: %}", "token_file: has no effect"},
		{oauth + "token_file: %}", "takes a file name"},
		{oauth + "token_file: response.json}", "must contain only the token"},
		{oauth + "token_file: password, scopes: [a]}", "scopes: has no effect with token_file"},
		{oauth + "token_file: password, extensions: {extension_a: b}}", "a name of letters"},
		{grant + "scopes: [a]}", "token_url is missing"},
		{grant + "token_url: 'https://u:%@p/token'}", "got a URL with credentials"},
		{grant + "token_url: 'https://p/token?client_secret=%'}", "got a URL with credentials"},
		{grant + "token_url: 'http://p/token', token_ca_file: ca.crt}", "token_ca_file: has no effect"},
		{gssapi + "nyala, keytab_file: nyala.keytab}", "a name with its realm"},
		{gssapi + "other@EXAMPLE.COM, keytab_file: nyala.keytab}", "no key for other@EXAMPLE.COM (it has nyala@EXAMPLE.COM)"},
		{gssapi + "nyala@EXAMPLE.COM, keytab_file: cut.keytab}", "is not a complete keytab"},
		{"sasl: {mechanism: GSSAPI, principal: a@B, kerberos_config_file: include.conf}", "included files are not read"},
		{registry + "username: u, password: %, token_file: password}", "token_file: has no effect"},
		{registry + "token_file: password, extensions: {a: b}}", "want logicalCluster or identityPoolId"},
	} {
		_, err := s.load("k:1", strings.ReplaceAll(c[0], "%", secret))
		s.expect(err, c[1])
	}
}

func TestEncryptedFilesEqualPlainOnes(t *testing.T) {
	s := newSite(t)
	s.writeKeyFiles()
	want := rig.Must(s.load("k:1", "tls: {ca_file: ca.crt, cert_file: user.crt, key_file: user.key}")).Kafka.TLS
	for _, settings := range []string{
		"tls: {ca_file: ca.crt, cert_file: user.crt, key_file: encrypted.key, key_password: %}",
		"tls: {truststore_file: truststore.p12, truststore_password: %, keystore_file: user.p12, keystore_password: %}",
	} {
		got := rig.Must(s.load("k:1", strings.ReplaceAll(settings, "%", secret))).Kafka.TLS
		if _, err := tls.X509KeyPair([]byte(got.Cert), []byte(got.Key)); err != nil || got.CA != want.CA || got.Key != want.Key {
			t.Errorf("%s: got %+v and %v, want %+v", settings, got, err, want)
		}
	}
}

func TestPipeIsNotReadAgain(t *testing.T) {
	s := newSite(t)
	check(syscall.Mkfifo(s.path("pipe"), 0o600))
	go func() { check(os.WriteFile(s.path("pipe"), []byte(secret), 0o600)) }()
	_, err := rig.Must(s.load("k:1", "sasl: {mechanism: PLAIN, username: u, password_file: pipe}")).Kafka.CurrentSASL()
	s.expect(err, "not a regular file")
}

// The documented sections name real services, so they are only loaded and printed.
func TestSectionsLoadAndPrint(t *testing.T) {
	s := newSite(t)
	s.writeKeyFiles()
	byExtension := map[string]string{".pem": "ca.crt", ".cert": "user.crt", ".key": "user.key", ".p8": "encrypted.key",
		".secret": "password", ".password": "password", "": "password"}
	load := func(text string) *configs.Config {
		return rig.Must(configs.Parse("nyala.yaml", []byte(text), nil, func(name string) ([]byte, error) {
			if other, ok := byExtension[filepath.Ext(name)]; ok {
				name = other
			}
			return os.ReadFile(s.path(filepath.Base(name)))
		}, configs.Doubts(func(f configs.Fault) { t.Error(f) })))
	}
	page := rig.Must(os.ReadFile("../../../docs/ingest/kafka-login.md"))
	sections := regexp.MustCompile("(?s)```yaml\n(.*?)```").FindAllSubmatch(page, -1)
	if len(sections) < 7 {
		t.Fatalf("got %d sections, want one for each service", len(sections))
	}
	sections = append(sections, [][]byte{1: []byte(`kafka:
  brokers: [k:1]
  tls: {ca_file: ca.crt, verify_name: false, cert_file: user.crt, key_file: encrypted.p8, key_password: "${file:password}"}
  sasl: {mechanism: AWS_MSK_IAM, credentials_file: /keys}
  schema_registry: {url: "https://r", token_url: "https://p", client_id: c, client_secret: "${file:password}", audience: a,
    token_ca_file: ca.crt}`)})
	for _, section := range sections {
		c := load("cluster: {name: c, nodes: [{id: n1, peer: '127.0.0.1:1', http: '127.0.0.1:2', data: d}]}\n" + string(section[1]))
		var printed strings.Builder
		check(c.Print(&printed))
		want := string(rig.Must(json.Marshal(c.Kafka)))
		if all := fmt.Sprintf("%s %s %+v", &printed, want, c.Kafka.TLS); strings.Contains(all, secret) {
			t.Errorf("a secret is shown: %s", all)
		}
		if got := string(rig.Must(json.Marshal(load(strings.ReplaceAll(printed.String(), "***", secret)).Kafka))); got != want {
			t.Errorf("printed and loaded again: got %s, want %s", got, want)
		}
	}
}

func TestReloadAfterRotationNeedsNoRestart(t *testing.T) {
	s := newSite(t)
	const sasl = "sasl: {mechanism: PLAIN, password: '${file:password}', username: "
	s.write("password", "old")
	started := rig.Must(s.load("k:1", sasl+"u}"))
	s.write("password", "new")
	if keys := started.NeedRestart(rig.Must(s.load("k:1", "# rotated", sasl+"u}"))); len(keys) != 0 {
		t.Errorf("a rotated password needs a restart for %v", keys)
	}
	if keys := started.NeedRestart(rig.Must(s.load("k:1", sasl+"other}"))); len(keys) != 1 {
		t.Errorf("another user needs a restart for %v, want kafka", keys)
	}
}
