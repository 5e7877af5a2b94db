package registry

// HTTP requests to the registry, and their error messages.

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/twmb/franz-go/pkg/sr"
)

// newHTTPClient creates a client that connects only to the configured address: it does not follow
// redirects.
func newHTTPClient(o Options) *http.Client {
	return &http.Client{
		Timeout:       requestTimeout,
		Transport:     transport{o},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// transport opens a connection for each request, with the current credentials. It limits the size of
// responses, which package sr reads into memory.
type transport struct{ options Options }

// loginError is an error of Options.Login.
type loginError struct{ error }

// RoundTrip implements http.RoundTripper.
func (t transport) RoundTrip(r *http.Request) (_ *http.Response, err error) {
	o := t.options
	if o.Login != nil {
		r = r.Clone(r.Context())
		if o.TLS, err = o.Login(r); err != nil {
			return nil, loginError{err}
		}
	}
	once := &http.Transport{DialContext: o.Dial, TLSClientConfig: o.TLS, TLSHandshakeTimeout: requestTimeout, DisableKeepAlives: true}
	response, err := once.RoundTrip(r)
	if err == nil {
		response.Body = http.MaxBytesReader(nil, response.Body, schemaBytesMax)
	}
	return response, err
}

// explain names the registry, the failure and what to check. It omits the response body, which may
// be an HTML page, or echo the request with its password.
func (c *Client) explain(err error) error {
	if e, ok := errors.AsType[*sr.ResponseError](err); ok {
		return fmt.Errorf("schema registry %s answers %d %s%s", c.url, e.StatusCode, http.StatusText(e.StatusCode), c.advice(e))
	}
	if e, ok := errors.AsType[loginError](err); ok {
		return fmt.Errorf("schema registry %s: %w", c.url, e.error)
	}
	if e, ok := errors.AsType[x509.HostnameError](err); ok {
		return fmt.Errorf("schema registry %s: %w: set server_name or verify_name in %s", c.url, e, c.section)
	}
	if e, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("schema registry %s: %w: check %s.ca_file", c.url, e, c.section)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return fmt.Errorf("schema registry %s: its response exceeds %d MiB", c.url, schemaBytesMax>>20)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("schema registry %s is unreachable: %w", c.url, e.Err)
	}
	return fmt.Errorf("schema registry %s: %w", c.url, err)
}

func (c *Client) advice(e *sr.ResponseError) string {
	switch {
	case e.StatusCode == http.StatusUnauthorized || e.StatusCode == http.StatusForbidden:
		return ": check username and password in " + c.section + ", or its token settings, and that the user may read schemas"
	case e.ErrorCode >= 10000: // the registry's own codes have five digits
		return fmt.Sprintf(" (error %d)", e.ErrorCode)
	case e.StatusCode <= http.StatusNotFound:
		return ": check that " + c.section + ".url points to its Confluent-compatible API"
	}
	return ""
}
