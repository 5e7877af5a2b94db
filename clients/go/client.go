package nyala

// The client and its settings.

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"
)

// Config describes a cluster. Only Nodes is required.
type Config struct {
	Nodes             []string      // host:port or a URL. With a token or a certificate, host:port means https
	Token             func() string // called for each request, so that the token can be renewed
	CAFile            string        // PEM; "" means the system's CAs
	CertFile, KeyFile string        // PEM; a client certificate, for a proxy that requires one
	Timeout           time.Duration // how long a node may make no progress; 0 means 15s
	Attempts          int           // of one request, on all nodes together; 0 means 10
	// Deadline limits a request with its retries, unless the call's context has a deadline. 0 means
	// Timeout times Attempts, or times 2 if Attempts is 0, but at least 30s, and more for a large body.
	Deadline time.Duration
}

// Client sends requests to one node, and moves to the next when that one fails.
type Client struct {
	config    Config // its Nodes are URLs
	transport *http.Transport
	current   atomic.Int64 // the index of the node in use
	schemas   sync.Map     // a table's path to its *schema
	unflushed sync.Map     // the set of each *batcher that has rows
	warnings  sync.Map     // a warningSource to the warning that was logged last
}

// New creates a client. It does not connect yet.
func New(c Config) (*Client, error) {
	if len(c.Nodes) == 0 || c.Timeout < 0 || c.Attempts < 0 || c.Deadline < 0 {
		return nil, errors.New("nyala: want at least one node, and no negative Timeout, Attempts or Deadline")
	}
	c.Timeout = cmp.Or(c.Timeout, 15*time.Second)
	settings, err := c.tls()
	if err != nil {
		return nil, fmt.Errorf("nyala: %w", err)
	}
	scheme := "http"
	if c.Token != nil || c.CAFile != "" || c.CertFile != "" {
		scheme = "https"
	}
	c.Nodes = append([]string(nil), c.Nodes...)
	for i, node := range c.Nodes {
		if !strings.Contains(node, "://") {
			node = scheme + "://" + node
		}
		u, err := url.Parse(node)
		if err != nil || u.Host == "" || strings.ContainsAny(node, "@?#") || u.Scheme != scheme && u.Scheme != "https" {
			return nil, fmt.Errorf("nyala: node %d: want host:port or %s://host:port", i+1, scheme) // its text may hold a password
		}
		c.Nodes[i] = strings.TrimRight(node, "/")
	}
	client := &Client{config: c, transport: &http.Transport{TLSClientConfig: settings, TLSHandshakeTimeout: c.Timeout,
		DialContext:         (&net.Dialer{Timeout: c.Timeout}).DialContext,
		MaxIdleConnsPerHost: 64, IdleConnTimeout: time.Minute, DisableCompression: true}}
	client.current.Store(rand.Int64N(int64(len(c.Nodes))))
	return client, nil
}

func (c Config) tls() (*tls.Config, error) {
	settings := &tls.Config{}
	if c.CAFile != "" {
		pem, err := os.ReadFile(c.CAFile)
		settings.RootCAs = x509.NewCertPool()
		if err != nil || !settings.RootCAs.AppendCertsFromPEM(pem) {
			return nil, cmp.Or(err, fmt.Errorf("%s has no PEM certificate", c.CAFile))
		}
	}
	if c.CertFile == "" && c.KeyFile == "" {
		return settings, nil
	}
	pair, err := tls.LoadX509KeyPair(c.CertFile, c.KeyFile)
	settings.Certificates = []tls.Certificate{pair}
	return settings, err
}

// Close closes the idle connections. It first flushes any Writer that is still open, and logs the rows
// that it cannot store.
func (c *Client) Close() {
	for key := range c.unflushed.Range {
		b := key.(*batcher)
		if err := b.locked(context.Background(), b.flush); err != nil && err != errClosed {
			b.log().Error("nyala: a writer was not closed, and its rows are not stored", "error", err)
		}
	}
	c.transport.CloseIdleConnections()
}

func (c *Client) attempts() int { return cmp.Or(c.config.Attempts, 10) }
