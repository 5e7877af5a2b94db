package gateway

// The gateway's certificate, which is reloaded while it runs.

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"sync/atomic"
	"time"

	"nyala/configs"
	"nyala/internal/wait"
)

const reloadEvery = 10 * time.Second

type certificate struct {
	options Options
	current atomic.Pointer[tls.Certificate] // replaced by run
}

func loadCertificate(o Options) (*certificate, error) {
	c := &certificate{options: o}
	return c, c.load()
}

// run reloads the files until ctx is done. A bad file leaves the previous certificate in use.
func (c *certificate) run(ctx context.Context) {
	for hasFailed := false; wait.Sleep(ctx, reloadEvery); {
		err := c.load()
		if err != nil && !hasFailed {
			c.options.Logger.Warn("certificate not reloaded", "error", err)
		}
		hasFailed = err != nil
	}
}

func (c *certificate) load() error {
	chain, err := configs.ReadText(c.options.CertFile)
	if err != nil {
		return fmt.Errorf("--cert-file: %w", err)
	}
	key, err := configs.ReadText(c.options.KeyFile)
	if err != nil {
		return fmt.Errorf("--key-file: %w", err)
	}
	pair, err := tls.X509KeyPair([]byte(chain), []byte(key))
	if err != nil {
		return fmt.Errorf("%s and %s: %w", c.options.CertFile, c.options.KeyFile, err)
	}
	if mayBeOfNode(pair, c.options.ClusterCAs) {
		return fmt.Errorf("%s may be a node's certificate, whose key is an administrator's, because it also authenticates clients: "+
			"use one that is only for a server, as from nyala access cert --sql HOST", c.options.CertFile)
	}
	c.current.Store(&pair)
	return nil
}

// mayBeOfNode reports whether a certificate has what the peer port requires, apart from a node's host name.
func mayBeOfNode(pair tls.Certificate, clusterCAs *x509.CertPool) bool {
	if clusterCAs == nil {
		return false
	}
	intermediates := x509.NewCertPool()
	for _, der := range pair.Certificate[1:] {
		if parsed, err := x509.ParseCertificate(der); err == nil {
			intermediates.AddCert(parsed)
		}
	}
	_, err := pair.Leaf.Verify(x509.VerifyOptions{
		Roots: clusterCAs, Intermediates: intermediates, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth},
	})
	return err == nil
}

func (c *certificate) config() *tls.Config {
	return &tls.Config{Certificates: []tls.Certificate{*c.current.Load()}, SessionTicketsDisabled: true}
}

func (c *certificate) expires() time.Time { return c.current.Load().Leaf.NotAfter }
