package clustertest

// TLS and tokens.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"net/http"
	"slices"
	"sync"
	"time"

	"nyala/configs"
	"nyala/connector/api"
	"nyala/connector/internal/access/accessfiles"
)

// stage is how far a node is in the procedure that turns access on.
type stage int

const (
	Unsecured stage = iota
	permissive
	Enforced
)

// Security is the access section of a test's cluster.
type Security struct {
	*configs.Config // for package accessfiles
	Admin           string
	first           stage    // of each node; every restart takes the next step that the procedure allows
	stages          sync.Map // by node
}

// KeyPair returns the certificate of a node.
func (s *Security) KeyPair(c *Cluster, node string) []tls.Certificate {
	pair, err := tls.LoadX509KeyPair(s.Path(node+".crt"), s.Path(node+".key"))
	c.Must(err)
	return []tls.Certificate{pair}
}

// Secure creates the access files. Nodes use them from their next start.
func (c *Cluster) Secure(first stage) *Security {
	config := *c.Config
	config.Access = &configs.Access{
		Dir: c.T.TempDir(), CAFile: "ca.crt", CertFile: "{node}.crt", KeyFile: "{node}.key", SecretFile: "secret",
		TokensFile: "tokens.yaml", KeyLifetime: time.Hour,
	}
	_, admin, err := accessfiles.Init(&config)
	c.Must(err)
	c.Security = &Security{Config: &config, Admin: admin, first: first}
	return c.Security
}

// Path returns the path of an access file.
func (s *Security) Path(name string) string { return s.Access.Path(name, "") }

func (s *Security) stageOf(id string) stage {
	if at, started := s.stages.Load(id); started {
		return at.(stage)
	}
	return s.first
}

// withAccess returns the configuration for a node's next start, and renews its certificate.
func (c *Cluster) withAccess(id string, config configs.Config) *configs.Config {
	s := c.Security
	at := s.stageOf(id)
	behind := slices.ContainsFunc(config.Cluster.Nodes, func(n configs.ClusterNode) bool { return s.stageOf(n.ID) < at })
	if _, restart := s.stages.Load(id); restart && !behind {
		at = min(at+1, Enforced)
	}
	s.stages.Store(id, at)
	if at > Unsecured {
		config.Access = new(*s.Access)
		config.Access.Permissive = at == permissive
		c.Must(accessfiles.Issue(&config, id))
	}
	return &config
}

// Roots returns the CA's certificates.
func (s *Security) Roots() *x509.CertPool {
	pool := x509.NewCertPool()
	text, _ := configs.ReadText(s.Path("ca.crt")) // an empty pool fails the test
	pool.AppendCertsFromPEM([]byte(text))
	return pool
}

// AsAdmin returns an administrator's client for a node. It runs on the node's machine if local is set.
func (c *Cluster) AsAdmin(id string, local bool) *api.Client {
	client := &api.Client{Server: id + ":7481", HTTP: c.Outsider()}
	transport := client.HTTP.Transport.(*http.Transport)
	if local {
		transport.DialContext = func(ctx context.Context, _, addr string) (net.Conn, error) { return c.Dial(id)(ctx, addr) }
	}
	if s := c.Security; s != nil && s.stageOf(id) > Unsecured {
		client.TLS, client.Token = true, s.Admin
		transport.TLSClientConfig, transport.TLSHandshakeTimeout = &tls.Config{RootCAs: s.Roots()}, 10*time.Second
	}
	return client
}
