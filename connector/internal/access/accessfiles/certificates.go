package accessfiles

// Nyala's own CA, and the certificates that it issues.

import (
	"cmp"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"nyala/configs"
	"nyala/connector/internal/access"
)

const (
	year       = 365 * 24 * time.Hour
	caLifetime = 10 * year
	backdated  = 2 * time.Hour // for clocks that are behind
)

// CAKey returns the path of the CA's key, which is next to ca_file. No node needs it.
func CAKey(a *configs.Access) string {
	path := a.Path(a.CAFile, "")
	return strings.TrimSuffix(path, filepath.Ext(path)) + ".key"
}

// AddCA creates a CA that issues certificates from now on. Those in ca_file stay trusted.
func AddCA(c *configs.Config) (err error) {
	path, trusted := c.Access.Path(c.Access.CAFile, ""), ""
	if exists(path) {
		if trusted, err = configs.ReadText(path); err != nil {
			return err
		}
	} else if exists(CAKey(c.Access)) {
		return fmt.Errorf("%s exists without %s: copy the certificate back from a node", CAKey(c.Access), path)
	}
	certificate, key, err := create(&x509.Certificate{
		Subject:  pkix.Name{CommonName: fmt.Sprintf("Nyala CA %.40s %.8s", c.Cluster.Name, rand.Text())},
		NotAfter: time.Now().Add(caLifetime),
		IsCA:     true, MaxPathLenZero: true, KeyUsage: x509.KeyUsageCertSign,
	}, nil)
	if err != nil {
		return err
	}
	if err := write(path, certificate+trusted, public); err != nil {
		return err
	}
	return write(CAKey(c.Access), key, private)
}

// DropOldCAs leaves only the issuing CA in ca_file, unless a node's certificate is from another one.
func DropOldCAs(c *configs.Config) error {
	ca, err := loadCA(c.Access)
	if err != nil {
		return err
	}
	for _, n := range c.Cluster.Nodes {
		chain, err := readCertificates(c.Access.Path(c.Access.CertFile, n.ID))
		if err != nil {
			return err
		}
		if chain[0].CheckSignatureFrom(ca.Leaf) != nil {
			return fmt.Errorf("the certificate of %[1]s is from an old CA: run nyala access cert %[1]s first, and copy its files", n.ID)
		}
	}
	return write(c.Access.Path(c.Access.CAFile, ""), encode("CERTIFICATE", ca.Leaf.Raw), public)
}

// Issue writes a new key and certificate for a node.
func Issue(c *configs.Config, node string) error {
	a := c.Access
	return issue(a, node, hostsOf(c, node), a.Path(a.CertFile, node), a.Path(a.KeyFile, node),
		x509.ExtKeyUsageServerAuth, x509.ExtKeyUsageClientAuth)
}

// IssueForGateway writes a new key and certificate for the SQL gateway, next to ca_file. The certificate cannot
// authenticate a client, so no node accepts it at its peer port.
func IssueForGateway(c *configs.Config, hosts []string) (certPath, keyPath string, _ error) {
	dir := filepath.Dir(CAKey(c.Access))
	certPath, keyPath = filepath.Join(dir, "sql.crt"), filepath.Join(dir, "sql.key")
	for _, n := range c.Cluster.Nodes {
		if c.Access.Path(c.Access.CertFile, n.ID) == certPath || c.Access.Path(c.Access.KeyFile, n.ID) == keyPath {
			return "", "", fmt.Errorf("%s belongs to the node %s: change access.cert_file and access.key_file first", certPath, n.ID)
		}
	}
	return certPath, keyPath, issue(c.Access, "Nyala SQL gateway", hosts, certPath, keyPath, x509.ExtKeyUsageServerAuth)
}

func issue(a *configs.Access, name string, hosts []string, certPath, keyPath string, usages ...x509.ExtKeyUsage) error {
	ca, err := loadCA(a)
	if err != nil {
		return err
	}
	template := &x509.Certificate{
		Subject: pkix.Name{CommonName: name}, NotAfter: time.Now().Add(year),
		KeyUsage: x509.KeyUsageDigitalSignature, ExtKeyUsage: usages,
	}
	for _, host := range hosts {
		if ip := net.ParseIP(host); ip != nil {
			template.IPAddresses = append(template.IPAddresses, ip)
		} else {
			template.DNSNames = append(template.DNSNames, host)
		}
	}
	certificate, key, err := create(template, ca)
	if err != nil {
		return err
	}
	if certPath == keyPath {
		return write(keyPath, certificate+key, private)
	}
	if err := write(keyPath, key, private); err != nil {
		return err
	}
	return write(certPath, certificate, public)
}

// hostsOf returns the names in a node's certificate. The peer host of another node is left out, because
// it is that node's identity, unless both use one file.
func hostsOf(c *configs.Config, node string) []string {
	hosts := append([]string{"localhost", "127.0.0.1", "::1"}, c.Access.Hosts...)
	var own, others []string
	for _, n := range c.Cluster.Nodes {
		if c.Access.Path(c.Access.CertFile, n.ID) == c.Access.Path(c.Access.CertFile, node) {
			own, hosts = append(own, n.Hosts()...), append(hosts, n.ID)
		} else {
			others = append(others, n.Hosts()[0])
		}
	}
	hosts = append(own, slices.DeleteFunc(hosts, func(h string) bool { return slices.Contains(others, h) })...)
	slices.Sort(hosts)
	return slices.Compact(hosts)
}

// create returns a new certificate and key in PEM format. Without a CA, it signs itself.
func create(template *x509.Certificate, ca *tls.Certificate) (certificate, key string, _ error) {
	secret, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return "", "", err
	}
	template.NotBefore, template.BasicConstraintsValid = time.Now().Add(-backdated), true
	ca = cmp.Or(ca, &tls.Certificate{Leaf: template, PrivateKey: secret})
	signed, signErr := x509.CreateCertificate(rand.Reader, template, ca.Leaf, secret.Public(), ca.PrivateKey)
	encoded, keyErr := x509.MarshalPKCS8PrivateKey(secret)
	return encode("CERTIFICATE", signed), encode("PRIVATE KEY", encoded), errors.Join(signErr, keyErr)
}

func encode(kind string, der []byte) string {
	return string(pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}))
}

// loadCA returns the CA in ca_file whose key is on this machine.
func loadCA(a *configs.Access) (*tls.Certificate, error) {
	key, err := configs.ReadText(CAKey(a))
	if err != nil {
		return nil, fmt.Errorf("%w: run this on the machine where nyala access init created the CA", err)
	}
	trusted, err := readCertificates(a.Path(a.CAFile, ""))
	for _, c := range trusted {
		if ca, err := tls.X509KeyPair([]byte(encode("CERTIFICATE", c.Raw)), []byte(key)); err == nil {
			return &ca, nil
		}
	}
	return nil, cmp.Or(err, fmt.Errorf("%s is not the key of a CA in %s", CAKey(a), a.Path(a.CAFile, "")))
}

func readCertificates(path string) ([]*x509.Certificate, error) {
	text, err := configs.ReadText(path)
	if err != nil {
		return nil, err
	}
	return access.ParseCertificates(path, text)
}
