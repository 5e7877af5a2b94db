package webhdfs

// Client, and its search for the active NameNode.

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync/atomic"
	"time"

	"nyala/internal/wait"
)

const (
	dialLimit     = 5 * time.Second
	nameNodeLimit = 20 * time.Second // for a response, after which the next NameNode is tried
	stallLimit    = 2 * time.Minute  // for any progress of a DataNode, which may be waiting for a failover itself
	failoverLimit = 90 * time.Second // for a NameNode to become active, or to leave safe mode

	// coldRounds is how often the client tries NameNodes of which none has ever responded. The cause is
	// then more likely a wrong address than a failover.
	coldRounds = 3

	responseBytesMax = 256 << 20 // a listing of a server that has no pages
)

// Options describe how to connect to HDFS.
type Options struct {
	NameNodes []string // as host:port; at least one
	TLS       bool
	CAFile    string // "" means the system's authorities

	User     string    // for simple authentication
	Kerberos *Kerberos // nil means simple authentication

	Dial func(ctx context.Context, network, address string) (net.Conn, error) // nil means TCP
}

// Client sends requests to one file system.
type Client struct {
	options   Options
	transport *http.Transport

	active    atomic.Int32 // the position of the NameNode that has last served a request
	responded atomic.Bool  // whether any NameNode has ever responded
}

// New returns a client, which the caller closes. It sends no requests.
func New(o Options) (*Client, error) {
	dial := o.Dial
	if dial == nil {
		dial = (&net.Dialer{Timeout: dialLimit}).DialContext
	}

	// There is no proxy, because it would see the tickets and tokens.
	transport := &http.Transport{
		DialContext:         dial,
		TLSClientConfig:     &tls.Config{MinVersion: tls.VersionTLS12},
		MaxIdleConnsPerHost: 16,
		IdleConnTimeout:     5 * time.Second, // a NameNode closes idle connections after 10 s
		DisableCompression:  true,
	}
	if o.CAFile != "" {
		text, err := os.ReadFile(o.CAFile)
		if err != nil {
			return nil, fmt.Errorf("the CA file of HDFS: %w", err)
		}
		transport.TLSClientConfig.RootCAs = x509.NewCertPool()
		if !transport.TLSClientConfig.RootCAs.AppendCertsFromPEM(text) {
			return nil, fmt.Errorf("the CA file of HDFS, %s, has no certificate in PEM", o.CAFile)
		}
	}
	return &Client{options: o, transport: transport}, nil
}

// Close closes idle connections.
func (c *Client) Close() { c.transport.CloseIdleConnections() }

// request is a request to a NameNode.
type request struct {
	method, op, path string
	params           url.Values
}

// call sends a request to the active NameNode, and decodes its response into out.
func (c *Client) call(ctx context.Context, r request, out any) error {
	return c.withFailover(ctx, func(nameNode string) error {
		_, err := c.send(ctx, nameNode, r, out)
		return err
	})
}

// withFailover calls try with one NameNode after the other, until its error is not temporary.
func (c *Client) withFailover(ctx context.Context, try func(nameNode string) error) error {
	nameNodes := c.options.NameNodes
	began, pauses := time.Now(), wait.Jittered(100*time.Millisecond, 2*time.Second)
	for round := 1; ; round++ {
		var causes []string
		first := int(c.active.Load())
		for i := range nameNodes {
			position := (first + i) % len(nameNodes)
			err := try(nameNodes[position])
			if !errors.As(err, new(temporary)) {
				c.active.Store(int32(position))
				return err
			}
			causes = append(causes, err.Error())
		}

		exhausted := time.Since(began) > failoverLimit
		if !c.responded.Load() && round == coldRounds {
			exhausted = true
		}
		if exhausted || !wait.Sleep(ctx, pauses.NextBackOff()) {
			return errors.Join(fmt.Errorf("%w: %s", ErrUnavailable, strings.Join(causes, "; ")), context.Cause(ctx))
		}
	}
}

// send sends a request to one NameNode. It decodes the response into out, or returns its redirect.
func (c *Client) send(ctx context.Context, nameNode string, r request, out any) (redirect *url.URL, _ error) {
	ctx, cancel := context.WithTimeoutCause(ctx, nameNodeLimit, fmt.Errorf("no response for %s", nameNodeLimit))
	defer cancel()
	server := "NameNode " + nameNode

	response, err := c.roundTrip(ctx, r.method, c.urlOf(nameNode, r))
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	body, err := io.ReadAll(io.LimitReader(response.Body, responseBytesMax))
	if err != nil {
		return nil, temporary{fmt.Errorf("%s: %w", server, cmp.Or(context.Cause(ctx), err))}
	}
	c.responded.Store(true)

	switch response.StatusCode {
	case http.StatusTemporaryRedirect:
		if r.op == opOpen || r.op == opCreate {
			return c.redirectOf(server, response)
		}
	case http.StatusOK:
		if len(body) == 0 && r.op == opRename {
			return nil, nil
		}
		if out != nil && json.Unmarshal(body, out) == nil {
			return nil, nil
		}
	}
	return nil, c.errorOf(server, response, body)
}

// roundTrip sends a request without a body to a NameNode. If that rejects a ticket, it tries a new one.
func (c *Client) roundTrip(ctx context.Context, method string, to *url.URL) (*http.Response, error) {
	for fresh := false; ; fresh = true {
		req := (&http.Request{Method: method, URL: to, Header: http.Header{}}).WithContext(ctx)
		if err := c.authenticate(req, fresh); err != nil {
			return nil, err
		}
		response, err := c.transport.RoundTrip(req)
		if err != nil {
			return nil, c.connectionError("NameNode "+to.Host, cmp.Or(context.Cause(ctx), err))
		}

		rejected := response.StatusCode == http.StatusUnauthorized || isFilterRejection(response)
		if !rejected || fresh || c.options.Kerberos == nil {
			return response, nil
		}
		_ = response.Body.Close() // the next response has the same error, if the ticket was not the cause
	}
}

// authenticate adds the headers that a NameNode needs.
func (c *Client) authenticate(req *http.Request, fresh bool) error {
	req.Header.Set(forgeryHeader, "nyala")
	if c.options.Kerberos == nil {
		return nil
	}
	token, err := c.options.Kerberos.token(req.Context(), req.URL.Hostname(), fresh)
	req.Header.Set("Authorization", "Negotiate "+token)
	return err
}

// forgeryHeader is required by servers with dfs.webhdfs.rest-csrf.enabled.
const forgeryHeader = "X-XSRF-HEADER"

func (c *Client) urlOf(nameNode string, r request) *url.URL {
	params := url.Values{"op": {r.op}}
	for name, values := range r.params {
		params[name] = values
	}
	if c.options.Kerberos == nil {
		params.Set("user.name", c.options.User)
	}

	// Hadoop gives a meaning to some characters that a URL's path may have, such as ; and +.
	const prefix = "/webhdfs/v1"
	escaped := strings.NewReplacer("+", "%20", "%2F", "/").Replace(url.QueryEscape(r.path))
	u := &url.URL{Scheme: "http", Host: nameNode, Path: prefix + r.path, RawPath: prefix + escaped, RawQuery: params.Encode()}
	if c.options.TLS {
		u.Scheme = "https"
	}
	return u
}

// redirectOf returns the URL to which a NameNode sends the client.
func (c *Client) redirectOf(server string, response *http.Response) (*url.URL, error) {
	to, err := url.Parse(response.Header.Get("Location"))
	switch {
	case err != nil || to.Host == "":
		return nil, fmt.Errorf("%s redirects to an invalid URL", server)
	case c.options.TLS && to.Scheme != "https":
		return nil, fmt.Errorf("%s redirects to %s without TLS: set dfs.http.policy to HTTPS_ONLY on the DataNodes", server, to.Host)
	}
	return to, nil
}
