package registry

// Requests to the registry, and words for their failures.

import (
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/twmb/franz-go/pkg/sr"
)

// newHTTPClient makes a client that speaks to the configured address alone: it follows no redirect.
func newHTTPClient(o Options) *http.Client {
	return &http.Client{
		Timeout: answerLimit,
		Transport: boundedTransport{&http.Transport{
			DialContext: o.Dial, TLSClientConfig: o.TLS, TLSHandshakeTimeout: answerLimit, DisableKeepAlives: true,
		}},
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}
}

// boundedTransport bounds answers, which package sr reads whole.
type boundedTransport struct{ *http.Transport }

// RoundTrip implements http.RoundTripper.
func (t boundedTransport) RoundTrip(r *http.Request) (*http.Response, error) {
	answer, err := t.Transport.RoundTrip(r)
	if err == nil {
		answer.Body = http.MaxBytesReader(nil, answer.Body, schemaBytesMax)
	}
	return answer, err
}

// explain names the registry, what went wrong and what to check. It leaves the answer's body out,
// which may be a page of HTML, or repeat the request with its password.
func (c *Client) explain(err error) error {
	if e, ok := errors.AsType[*sr.ResponseError](err); ok {
		return fmt.Errorf("schema registry %s answers %d %s%s", c.url, e.StatusCode, http.StatusText(e.StatusCode), advice(e))
	}
	if e, ok := errors.AsType[x509.UnknownAuthorityError](err); ok {
		return fmt.Errorf("schema registry %s: %w: check kafka.schema_registry.ca_file", c.url, e)
	}
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return fmt.Errorf("schema registry %s: its answer has more than %d MiB", c.url, schemaBytesMax>>20)
	}
	if e, ok := errors.AsType[*url.Error](err); ok {
		return fmt.Errorf("schema registry %s does not answer: %w", c.url, e.Err)
	}
	return fmt.Errorf("schema registry %s: %w", c.url, err)
}

func advice(e *sr.ResponseError) string {
	switch {
	case e.StatusCode == http.StatusUnauthorized || e.StatusCode == http.StatusForbidden:
		return ": check username and password in kafka.schema_registry, and that the user may read schemas"
	case e.ErrorCode >= 10000: // the registry's own codes have five digits
		return fmt.Sprintf(" (error %d)", e.ErrorCode)
	case e.StatusCode <= http.StatusNotFound:
		return ": check that kafka.schema_registry.url leads to its Confluent-compatible API"
	}
	return ""
}
