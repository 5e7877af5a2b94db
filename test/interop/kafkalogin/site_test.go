package kafkalogin

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"flag"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"nyala/configs"
	"nyala/test/internal/rig"
)

// secret is part of every password, key and token that must not be shown.
const secret = "Hush4Hush"

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() {
		return
	}

	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "AWS_") {
			check(os.Unsetenv(name))
		}
	}
	check(os.Setenv("AWS_EC2_METADATA_DISABLED", "true"))
	m.Run()
}

func check(err error) {
	if err != nil {
		panic(err)
	}
}

// site is a directory with a configuration and the files that it refers to.
type site struct {
	*testing.T
	dir string
}

func newSite(t *testing.T) site { return site{t, t.TempDir()} }

func (s site) path(name string) string { return filepath.Join(s.dir, name) }

// write replaces a file atomically, and returns its path.
func (s site) write(name, content string) string {
	check(os.WriteFile(s.path(name+".new"), []byte(content), 0o600))
	check(os.Rename(s.path(name+".new"), s.path(name)))
	return s.path(name)
}

// configure writes a kafka section with one line for each setting.
func (s site) configure(broker string, settings ...string) string {
	return s.write("kafka.yaml", fmt.Sprintf("kafka:\n  brokers: [%s]\n  %s\n", broker, strings.Join(settings, "\n  ")))
}

func (s site) load(broker string, settings ...string) (*configs.Config, error) {
	return configs.Load(s.configure(broker, settings...), configs.OnlyKafka())
}

// expect checks that err has all the parts and no secret. Without parts, it expects no error.
func (s site) expect(err error, parts ...string) {
	s.Helper()
	if (err != nil) != (len(parts) > 0) || !containsAll(fmt.Sprint(err), parts...) || strings.Contains(fmt.Sprint(err), secret) {
		s.Errorf("got the error %v, want %q and no secret", err, parts)
	}
}

func containsAll(text string, parts ...string) bool {
	for _, part := range parts {
		if !strings.Contains(text, part) {
			return false
		}
	}
	return true
}

// issue writes NAME.crt and NAME.key. The certificate can sign others, and is self-signed if ca is nil.
func (s site) issue(name string, ca *tls.Certificate, addresses ...net.IP) *tls.Certificate {
	key := rig.Must(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{Subject: pkix.Name{CommonName: name}, IPAddresses: addresses, IsCA: true, BasicConstraintsValid: true,
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	if ca == nil {
		ca = &tls.Certificate{Leaf: template, PrivateKey: key}
	}
	der := rig.Must(x509.CreateCertificate(rand.Reader, template, ca.Leaf, key.Public(), ca.PrivateKey))
	s.write(name+".crt", encodePEM("CERTIFICATE", der))
	s.write(name+".key", encodePEM("PRIVATE KEY", rig.Must(x509.MarshalPKCS8PrivateKey(key))))
	leaf := rig.Must(x509.ParseCertificate(der))
	return &tls.Certificate{Certificate: append([][]byte{der}, ca.Certificate...), PrivateKey: key, Leaf: leaf}
}

func encodePEM(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

var loopback = net.IPv4(127, 0, 0, 1)
